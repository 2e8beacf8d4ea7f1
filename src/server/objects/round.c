/*
 * The flow of round.h. A group that fails does not stop the others.
 */
#include "server/objects/round.h"

#include "base/fault.h"
#include "base/mem.h"
#include "node/control/reports.h"
#include "server/core/json/json_fields.h"
#include "server/objects/identity.h"
#include "server/objects/packer.h"
#include "server/objects/repacker.h"
#include "server/objects/wiped.h"

#define KEY_POLL_MS 100
#define IDENTITY_POLL_MS 500

struct group_memory {
	uint32_t group;
	struct buf marks;
	uint64_t full_scan_at_ms;
};

struct round {
	struct bucket_job job;
	struct round_options options;
	uint64_t began_ms;
	struct upload_permit permit;
	struct group_numbers groups; /* all */
	struct group_memory *own;
	size_t own_count;
	size_t at; /* in `own` */
	struct bucket_identity identity;
	enum err identity_err;
	struct bucket_check check;
	struct object_upload upload;
	struct packer packer;
	struct repacker repacker;
	struct wiped_pass pass;
	uint64_t problems; /* of the report, when the repacker began */
};

static bool can_work(const struct node *node, struct store_txn *directory,
		     const struct directory_replica *replica)
{
	struct directory_member member;

	return replica->state == DIRECTORY_REPLICA_SERVING &&
	       directory_member_find(directory, replica->node, &member) &&
	       standing_needs_keys(&member) &&
	       (replica->node == node->identity.node ||
		reports_age_ms(node->reports, replica->node) <
			REPORTS_BELIEVED_MS);
}

uint32_t round_node(const struct node *node, struct store_txn *directory,
		    uint32_t group)
{
	const uint64_t leader = reports_leader(node->reports, group);
	struct directory_group row;
	uint32_t first = 0;

	if (!directory_group_find(directory, group, &row))
		return 0;
	for (unsigned i = 0; i < row.replica_count; i++) {
		if (!can_work(node, directory, &row.replicas[i]))
			continue;
		if (row.replicas[i].raft_id == leader)
			return row.replicas[i].node;
		if (first == 0)
			first = row.replicas[i].node;
	}
	return first;
}

/* ---- which groups ---- */

static bool is_own(const struct flow *flow, struct store_txn *directory,
		   uint32_t group)
{
	const struct round *round = flow->owner;
	const json_t *number;

	if (!round->options.groups)
		return round_node(flow->node, directory, group) ==
		       flow->node->identity.node;
	FIELD_EACH (round->options.groups, number)
		if (json_integer_value(number) == group)
			return true;
	return false;
}

static void forget_groups(struct round *round)
{
	for (size_t i = 0; i < round->own_count; i++)
		buf_fini(&round->own[i].marks);
	mem_free(round->own);
}

static void choose_groups(struct flow *flow, struct store_txn *directory)
{
	struct round *round = flow->owner;
	struct group_memory *own;
	size_t count = 0;

	group_numbers_read(&round->groups, directory);
	own = mem_zalloc(round->groups.count, sizeof(*own));
	for (size_t i = 0; i < round->groups.count; i++) {
		if (!is_own(flow, directory, round->groups.at[i]))
			continue;
		own[count].group = round->groups.at[i];
		for (size_t n = 0; n < round->own_count; n++)
			if (round->own[n].group == own[count].group) {
				own[count] = round->own[n];
				round->own[n].marks = (struct buf){ 0 };
			}
		count++;
	}
	forget_groups(round);
	round->own = own;
	round->own_count = count;
	round->at = 0;
}

/* ---- steps ---- */

enum {
	IDENTIFY,
	IDENTIFIED,
	BEGIN,
	CHECK,
	CHECKED,
	PACK,
	REPACK,
	REPACKED,
	END_GROUP
};

static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct round *round = flow->owner;

	buf_clear(&round->job.why);
	choose_groups(flow, txn);
	return upload_permit_read(flow->node, txn, &round->permit,
				  &round->job.why);
}

static struct flow_next give_up(struct flow *flow, const char *why)
{
	const struct round *round = flow->owner;

	if (!flow->node->stopping)
		bucket_report_problem(round->options.report, "%s", why);
	return flow_end(flow, ERR_NONE);
}

static struct flow_next identify(struct flow *flow)
{
	struct round *round = flow->owner;

	round->identity.accepts_empty_bucket =
		round->options.accepts_empty_bucket;
	return bucket_identity_run(flow, &round->identity, IDENTIFIED);
}

/* A refusal of the permit, as in a copy, is the better reason. */
static struct flow_next identified(struct flow *flow)
{
	struct round *round = flow->owner;

	round->identity_err = flow->err;
	return flow_go(flow, BEGIN);
}

static struct flow_next begin(struct flow *flow)
{
	return flow_read_directory(flow, read_directory, CHECK);
}

static bool may_wait(const struct flow *flow)
{
	const struct round *round = flow->owner;

	return round->options.groups && !flow->node->stopping &&
	       bucket_job_now_ms(flow->node) <
		       round->began_ms + ROUND_KEY_WAIT_MS;
}

static struct flow_next check(struct flow *flow)
{
	struct round *round = flow->owner;
	const bool is_flush = round->options.groups != NULL;
	const bool is_refused = flow->err && round->job.why.len > 0;
	/* Just after a reload, the reports may still have the old order. */
	const bool awaits_keys = flow->err ? flow->err == ERR_BUSY
					   : !round->permit.is_first_everywhere;
	/* The collector's node may be about to give the bucket an identity. */
	const bool lacks_identity = round->identity_err == ERR_BUSY ||
				    round->identity_err == ERR_NOTFOUND;

	if (lacks_identity && flow->err != ERR_DENIED && may_wait(flow))
		return flow_delay(flow, IDENTITY_POLL_MS, IDENTIFY);
	if (awaits_keys && !round->identity_err && may_wait(flow))
		return flow_delay(flow, KEY_POLL_MS, BEGIN);
	if (round->identity_err && flow->err != ERR_DENIED &&
	    (is_flush || !lacks_identity))
		return give_up(flow, bucket_job_why(&round->identity.job));
	/* A refusal is intended, or has a trouble of its own. */
	if ((is_refused || round->identity_err) && !is_flush)
		return flow_end(flow, ERR_NONE);
	if (flow->err)
		return give_up(flow, is_refused
					     ? bucket_job_why(&round->job)
					     : "the directory cannot be read");
	if (round->own_count == 0 || round->options.accepts_empty_bucket)
		return flow_go(flow, PACK);
	return bucket_check_run(flow, &round->check, CHECKED);
}

static struct flow_next checked(struct flow *flow)
{
	struct round *round = flow->owner;

	if (!flow->err)
		return flow_go(flow, PACK);
	buf_printf(&round->job.why, "%s%s",
		   flow->err == ERR_NOTFOUND ? "" : "cannot check the bucket: ",
		   bucket_job_why(&round->check.job));
	return give_up(flow, buf_cstr(&round->job.why));
}

static struct flow_next pack(struct flow *flow)
{
	struct round *round = flow->owner;
	const struct round_options *options = &round->options;
	const uint64_t now_ms = bucket_job_now_ms(flow->node);
	struct group_memory *own;

	if (round->at == round->own_count || flow->node->stopping ||
	    (options->yields && *options->yields))
		return flow_end(flow, ERR_NONE);
	own = &round->own[round->at];
	if (options->groups || now_ms >= own->full_scan_at_ms) {
		buf_fini(&own->marks);
		own->full_scan_at_ms =
			now_ms + TUNED(objects_full_ms, ROUND_FULL_SCAN_MS);
	}
	round->upload = (struct object_upload){
		.report = options->report,
		.group = own->group,
		.draft = { .node = flow->node, .cipher = round->permit.cipher },
	};
	round->packer = (struct packer){ .upload = &round->upload,
					 .marks = &own->marks,
					 .yields = options->yields };
	round->repacker = (struct repacker){
		.upload = &round->upload,
		.groups = &round->groups,
		.yields = options->yields,
		.replaces_keys = round->permit.is_first_everywhere,
	};
	return packer_run(flow, &round->packer, REPACK);
}

static enum err read_wipe(struct flow *flow, struct store_txn *txn)
{
	struct round *round = flow->owner;

	round->repacker.wipes =
		wiped_pass_is_due(txn, round->upload.group, &round->pass);
	return ERR_NONE;
}

static struct flow_next repack(struct flow *flow)
{
	struct round *round = flow->owner;
	enum err err = flow->err ? flow->err : flow_read(flow, 0, read_wipe);

	if (err)
		return flow_check(flow, err, END_GROUP);
	round->problems = round->options.report->problem_count;
	return repacker_run(flow, &round->repacker, REPACKED);
}

static struct flow_next repacked(struct flow *flow)
{
	const struct round *round = flow->owner;

	if (flow->err || !round->repacker.wipes || flow->node->stopping ||
	    round->options.report->problem_count != round->problems)
		return flow_check(flow, flow->err, END_GROUP);
	CRASH_POINT("objects_wiped");
	return wiped_pass_put(flow, round->upload.group, round->pass,
			      END_GROUP);
}

static struct flow_next end_group(struct flow *flow)
{
	struct round *round = flow->owner;

	if (flow->err && flow->err != ERR_CANCELLED && !flow->node->stopping)
		bucket_report_problem(round->options.report,
				      "group %u: cannot move its mail: %s",
				      round->upload.group, err_text(flow->err));
	packer_fini(&round->packer);
	repacker_fini(&round->repacker);
	object_upload_fini(&round->upload);
	round->at++;
	return flow_go(flow, PACK);
}

static const struct flow_step steps[] = {
	[IDENTIFY] = { "read the bucket's identity", identify, THEN(IDENTIFIED),
		       WAITS_LONG },
	[IDENTIFIED] = { "note the result", identified, THEN(BEGIN),
			 TAKES_ERRORS },
	[BEGIN] = { "read the directory", begin, THEN(CHECK) },
	[CHECK] = { "check the bucket", check,
		    THEN(IDENTIFY, BEGIN, CHECKED, PACK), TAKES_ERRORS,
		    WAITS_LONG },
	[CHECKED] = { "judge it", checked, THEN(PACK), TAKES_ERRORS },
	[PACK] = { "move a group's mail", pack, THEN(REPACK), WAITS_LONG },
	[REPACK] = { "repack its objects", repack, THEN(REPACKED, END_GROUP),
		     TAKES_ERRORS, WAITS_LONG },
	[REPACKED] = { "record a wipe", repacked, THEN(END_GROUP),
		       TAKES_ERRORS },
	[END_GROUP] = { "go on", end_group, THEN(PACK), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a round of uploads", steps);

struct flow_next round_run(struct flow *parent, struct round *round,
			   const struct round_options *options, unsigned next)
{
	round->options = *options;
	round->began_ms = bucket_job_now_ms(parent->node);
	return bucket_job_run(parent, &round->job, round, &table, next);
}

struct round *round_new(void)
{
	return mem_zalloc(1, sizeof(struct round));
}

void round_free(struct round **roundp)
{
	struct round *round = *roundp;

	*roundp = NULL;
	if (!round)
		return;
	forget_groups(round);
	group_numbers_fini(&round->groups);
	bucket_identity_fini(&round->identity);
	bucket_check_fini(&round->check);
	bucket_job_fini(&round->job);
	mem_free(round);
}
