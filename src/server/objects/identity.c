/*
 * The flow of identity.h:
 *
 *   the directory -> GET -> found --------------------------------> report
 *                        '- look for objects -> PUT -> GET -> commit -'
 *
 * A copy of the bucket has the file too. So a node whose URL has changed makes
 * a new identity, which the others find only if they use the same bucket.
 */
#include "server/objects/identity.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/upkeep.h"
#include "server/objects/bucket_watch.h"
#include "server/objects/mover.h"

#define CONTENT SLICE_LIT("This bucket has old mail of a Murder cluster.\n")

enum {
	BEGIN,
	READ,
	JUDGE,
	WRITE,
	READ_BACK,
	COMPARE,
	COMMIT,
	REPORT,
	END
};

uint64_t bucket_identity_token(struct store_txn *directory)
{
	struct standing_list list;

	standing_list_read(directory, STANDING_IDENTITY, &list);
	return list.count > 0 ? list.at[0] : 0;
}

void bucket_identity_doubters(const struct node *node,
			      struct store_txn *directory, struct buf *out)
{
	const uint64_t token = bucket_identity_token(directory);

	if (node_has(node, FEATURE_BUCKET_CHECKS)) /* without one, all doubt */
		(void)standing_check_reports(directory, STANDING_REPORT_BUCKET,
					     token, token ? 1 : 0, out);
}

static uint64_t url_hash(const struct node *node)
{
	return xxh3(slice_str(node->settings->objects.bucket.url));
}

static struct flow_next request(struct bucket_identity *identity,
				enum s3_method method, uint64_t token,
				unsigned next)
{
	char key[sizeof("identity/") + 2 * sizeof(token)];
	struct s3_request request = { .method = method, .key = key };

	(void)snprintf(key, sizeof(key), "identity/%016" PRIx64, token);
	if (method == S3_PUT)
		request.body = CONTENT;
	return bucket_job_request(&identity->job, &request, next);
}

static bool has_content(const struct bucket_identity *identity)
{
	return slice_eq(buf_slice(&identity->job.call.result.body), CONTENT);
}

static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct bucket_identity *identity = flow->owner;
	const uint32_t self = flow->node->identity.node;
	struct standing_list *report = &identity->report;
	struct directory_member member;
	struct standing standing;

	standing_read(flow->node, txn, &standing);
	standing_report(txn, STANDING_REPORT_BUCKET, self, report);
	if (report->count != 2)
		*report = (struct standing_list){ { 0, url_hash(flow->node) },
						  2 };
	identity->token = bucket_identity_token(txn);
	identity->has_moved = report->at[1] != url_hash(flow->node);
	identity->may_name = !standing_refusal(&standing) &&
			     directory_member_find(txn, self, &member) &&
			     standing_needs_keys(&member) &&
			     (identity->has_moved ||
			      mover_collecting_node(flow->node, txn) == self);
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	if (!node_has(flow->node, FEATURE_BUCKET_CHECKS))
		return flow_end(flow, ERR_NONE);
	return flow_read_directory(flow, read_directory, READ);
}

static struct flow_next read_file(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;

	return identity->token
		       ? request(identity, S3_GET, identity->token, JUDGE)
		       : flow_check(flow, ERR_NOTFOUND, JUDGE);
}

static struct flow_next judge(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;

	if (flow->err && flow->err != ERR_NOTFOUND &&
	    !identity->job.call.result.is_archived)
		return flow_end(flow, flow->err);
	identity->is_found = !flow->err && has_content(identity);
	buf_clear(&identity->job.why);
	if (!identity->is_found)
		upkeep_trust_bucket(flow->node->upkeep, 0);
	if (!identity->may_name || (identity->is_found && !identity->has_moved))
		return flow_go(flow, REPORT);
	if (identity->is_found || identity->accepts_empty_bucket)
		return flow_go(flow, WRITE);
	return bucket_check_run(flow, &identity->check, WRITE);
}

static struct flow_next write_file(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;

	if (flow->err) {
		buf_add_str(&identity->job.why,
			    bucket_job_why(&identity->check.job));
		return flow->err == ERR_NOTFOUND ? flow_go(flow, REPORT)
						 : flow_end(flow, flow->err);
	}
	identity->new_token = random_u64(flow->node->random) | 1;
	return request(identity, S3_PUT, identity->new_token, READ_BACK);
}

static struct flow_next read_back(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;

	return request(identity, S3_GET, identity->new_token, COMPARE);
}

static enum err check_token(struct flow *flow, struct store_txn *txn)
{
	const struct bucket_identity *identity = flow->owner;

	return bucket_identity_token(txn) == identity->token ? ERR_NONE
							     : ERR_STALE;
}

static struct flow_next compare(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;

	if (flow->err && flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	if (flow->err || !has_content(identity))
		return bucket_job_fail(&identity->job, ERR_CORRUPT,
				       "the store does not return a file that "
				       "it has confirmed");
	return flow_read_directory(flow, check_token, COMMIT);
}

static struct flow_next commit(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;
	const struct standing_list token = { { identity->new_token }, 1 };

	if (flow->err)
		return flow->err == ERR_STALE ? flow_go(flow, BEGIN)
					      : flow_end(flow, flow->err);
	if (identity->token && !identity->is_found && !identity->has_moved)
		LOG_WARN("objects: identity/%016" PRIx64 " is missing or "
			 "damaged, so the bucket gets a new identity",
			 identity->token);
	identity->token = identity->new_token;
	identity->is_found = true;
	identity->report.at[1] = url_hash(flow->node);
	return standing_propose(flow, STANDING_IDENTITY, &token, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;
	const uint64_t found = identity->is_found ? identity->token : 0;
	const struct standing_name name = standing_report_name(
		STANDING_REPORT_BUCKET, flow->node->identity.node);

	flow->node->objects->is_other_bucket = identity->token && !found;
	if (identity->report.at[0] == found)
		return flow_go(flow, END);
	identity->report.at[0] = found;
	return standing_propose(flow, name.text, &identity->report, END);
}

static struct flow_next end(struct flow *flow)
{
	struct bucket_identity *identity = flow->owner;

	if (identity->is_found) {
		upkeep_trust_bucket(flow->node->upkeep, 2 * IDENTITY_PERIOD_MS);
		return flow_end(flow, ERR_NONE);
	}
	if (identity->job.why.len > 0)
		return flow_end(flow, ERR_NOTFOUND);
	if (!identity->token)
		return bucket_job_fail(&identity->job, ERR_BUSY,
				       "the bucket has no identity yet");
	return bucket_job_fail(
		&identity->job, ERR_NOTFOUND,
		"objects.url on %s leads to another bucket or prefix than on "
		"other nodes (it lacks identity/%016" PRIx64 "), so no mail "
		"moves there",
		flow->node->identity.name, identity->token);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "read the directory", begin, THEN(READ) },
	[READ] = { "read the file", read_file, THEN(JUDGE), WAITS_LONG },
	[JUDGE] = { "look for objects", judge, THEN(WRITE, REPORT),
		    TAKES_ERRORS, WAITS_LONG },
	[WRITE] = { "write a new one", write_file, THEN(READ_BACK, REPORT),
		    TAKES_ERRORS, WAITS_LONG },
	[READ_BACK] = { "read it back", read_back, THEN(COMPARE), WAITS_LONG },
	[COMPARE] = { "compare it", compare, THEN(COMMIT), TAKES_ERRORS },
	[COMMIT] = { "commit it", commit, THEN(BEGIN, REPORT), TAKES_ERRORS },
	[REPORT] = { "report", report, THEN(END) },
	[END] = { "end", end, THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("the bucket's identity", steps);

struct flow_next bucket_identity_run(struct flow *parent,
				     struct bucket_identity *identity,
				     unsigned next)
{
	identity->job.spares_health = true;
	return bucket_job_run(parent, &identity->job, identity, &table, next);
}

void bucket_identity_fini(struct bucket_identity *identity)
{
	bucket_check_fini(&identity->check);
	bucket_job_fini(&identity->job);
}

/* ---- the regular job ---- */

struct identity_watch {
	struct job job;
	struct bucket_identity identity;
	uint64_t tried_token; /* at the last attempt */
	bool tried_collecting;
	struct buf problem;
};

static struct flow_next identify(struct flow *flow)
{
	struct identity_watch *watch = flow->owner;

	watch->tried_token = bucket_view(flow->node)->token;
	watch->tried_collecting = bucket_view(flow->node)->collects;
	return bucket_identity_run(flow, &watch->identity, FLOW_DONE);
}

static const struct flow_step watch_steps[] = {
	{ "read the bucket's identity", identify, THEN_END, WAITS_LONG },
};

static const struct flow_table watch_table =
	FLOW_TABLE("watching the bucket's identity", watch_steps);

static bool is_wanted(struct job *job)
{
	return job->node->objects && bucket_view(job->node)->needs_bucket &&
	       node_has(job->node, FEATURE_BUCKET_CHECKS);
}

static void note_problem(struct job *job)
{
	struct identity_watch *watch = job->state;
	struct bucket_job *reading = &watch->identity.job;

	buf_clear(&watch->problem);
	/* Without a reason, the directory has failed and not the bucket. */
	if (job->err && job->err != ERR_BUSY && reading->why.len > 0)
		buf_printf(&watch->problem, "%s%s",
			   job->err == ERR_NOTFOUND
				   ? ""
				   : "cannot check the bucket's identity: ",
			   bucket_job_why(reading));
}

static uint64_t pause_ms(struct job *job)
{
	return job->err ? BUCKET_UNWELL_MS
			: TUNED(objects_identity_ms, IDENTITY_PERIOD_MS);
}

static void watch_fini(struct job *job)
{
	struct identity_watch *watch = job->state;

	bucket_identity_fini(&watch->identity);
	buf_fini(&watch->problem);
}

const struct job_type bucket_identity_job = {
	.name = "bucket-identity",
	JOB_STATE(struct identity_watch),
	.table = &watch_table,
	.is_wanted = is_wanted,
	.first_ms = JOB_NEVER,
	.period_ms = pause_ms,
	.end = note_problem,
	.fini = watch_fini,
};

void bucket_identity_review(const struct node *node)
{
	struct identity_watch *watch = job_state(node, &bucket_identity_job);
	const struct bucket_view *view = bucket_view(node);

	if (!is_wanted(&watch->job))
		buf_clear(&watch->problem);
	else if (watch->job.phase == JOB_ASLEEP ||
		 view->token != watch->tried_token ||
		 (!view->token && view->collects != watch->tried_collecting))
		job_run_within(&watch->job, 0);
}

struct slice bucket_identity_problem(const struct node *node)
{
	const struct identity_watch *watch =
		job_state(node, &bucket_identity_job);

	return buf_slice(&watch->problem);
}
