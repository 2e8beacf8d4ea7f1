/*
 * The job that drops abandoned copies (copies.h). It begins with a read index,
 * because after a start the log is still being replayed.
 */
#include "node/jobs/copies.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/time_units.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/flow/job.h"

#define COPIES_SOON_MS 1000         /* after the start, or a first failure */
#define COPIES_OLD_MS (3600 * 1000) /* no COPY takes so long */
#define COPIES_SLICE 10000          /* mailboxes of one transaction */

struct copies {
	struct job job;
	struct copies_seen seen;
	uint64_t mailbox;  /* the last that was looked at */
	struct op_id copy; /* what was found there; turn 0: nothing */
};

enum {
	CATCH_UP,
	FIND,
	FOUND,
	DROP,
	DROPPED
};

/* ---- which are abandoned ---- */

static struct copies_one *find(struct copies_seen *seen, uint32_t group,
			       const struct op_id *copy)
{
	for (unsigned i = 0; i < seen->count; i++)
		if (seen->ones[i].group == group &&
		    command_op_eq(&seen->ones[i].copy, copy))
			return &seen->ones[i];
	return NULL;
}

bool copies_see(struct copies_seen *seen, uint32_t group,
		const struct op_id *copy, uint64_t now_ms)
{
	struct copies_one *one = find(seen, group, copy);

	if (!one && seen->count == COPIES_SEEN_MAX)
		return false;
	if (!one) {
		one = &seen->ones[seen->count++];
		*one = (struct copies_one){
			.group = group,
			.copy = *copy,
			.since_ms = now_ms,
		};
	}
	one->stays = true;
	return now_ms - one->since_ms > COPIES_OLD_MS;
}

void copies_seen_all(struct copies_seen *seen, uint32_t group)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < seen->count; i++) {
		struct copies_one one = seen->ones[i];

		if (one.group == group && !one.stays)
			continue;
		one.stays &= one.group != group;
		seen->ones[kept++] = one;
	}
	seen->count = kept;
}

/* Nobody goes on with what this node began before its last start. */
static bool is_of_earlier_life(const struct job *job, const struct op_id *copy)
{
	return copy->proposer >> 32 == job->node->identity.node &&
	       (uint32_t)copy->proposer <
		       replica_incarnation(job->group->replica);
}

/* Up to the next abandoned copy, or the end of a slice of the mailboxes. */
static enum err find_abandoned(struct flow *flow, struct store_txn *txn)
{
	struct copies *copies = flow->owner;
	const struct job *job = &copies->job;
	uint64_t since_ms; /* by its maker's clock: not to be relied on */
	struct op_id copy;

	copies->copy = (struct op_id){ 0 };
	for (unsigned i = 0; i < COPIES_SLICE && copies->copy.turn == 0; i++) {
		copies->mailbox = mailgroup_mailbox_next(txn, copies->mailbox);
		if (!copies->mailbox)
			break;
		if (mailgroup_copying(txn, copies->mailbox, &copy, &since_ms) &&
		    (is_of_earlier_life(job, &copy) ||
		     copies_see(&copies->seen, job->group->number, &copy,
				job->began_ms)))
			copies->copy = copy;
	}
	return ERR_NONE;
}

/* ---- the job ---- */

static struct flow_next catch_up(struct flow *flow)
{
	struct copies *copies = flow->owner;

	copies->mailbox = 0;
	return flow_read_index_of(flow, copies->job.group->replica, FIND);
}

static struct flow_next find_next(struct flow *flow)
{
	return flow_read_on_pool(flow, job_of(flow)->group->number,
				 find_abandoned, FOUND);
}

static struct flow_next found(struct flow *flow)
{
	struct copies *copies = flow->owner;
	uint32_t group = copies->job.group->number;

	if (copies->mailbox == 0) {
		copies_seen_all(&copies->seen, group);
		return flow_end(flow, ERR_NONE);
	}
	if (copies->copy.turn == 0)
		return flow_go(flow, FIND);
	LOG_INFO("group %u: discarding an interrupted large COPY into mailbox "
		 "%llx",
		 group, (unsigned long long)copies->mailbox);
	return flow_go(flow, DROP);
}

static struct flow_next drop(struct flow *flow)
{
	const struct copies *copies = flow->owner;
	const struct mailgroup_copy_drop command = {
		.copy = copies->copy,
		.mailbox = copies->mailbox,
	};

	return flow_propose_at(
		flow, copies->job.group->replica, MAILGROUP_COPY_DROP,
		mailgroup_copy_drop_encode(&command, flow_command(flow)),
		DROPPED);
}

/* A refusal concerns one mailbox. */
static struct flow_next dropped(struct flow *flow)
{
	struct mailgroup_more_result result = { 0 };
	enum err err = flow->err;

	if (job_of(flow)->is_stopped)
		return flow_end(flow, ERR_CANCELLED);
	if (!err)
		err = mailgroup_more_result(flow_result(flow), &result);
	job_fail(job_of(flow), err, "cannot discard a COPY: %s", err_text(err));
	return flow_go(flow, !err && result.more ? DROP : FIND);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", catch_up, THEN(FIND) },
	[FIND] = { "read the mailboxes", find_next, THEN(FOUND), WAITS_LONG },
	[FOUND] = { "choose a copy", found, THEN(FIND, DROP) },
	[DROP] = { "discard it", drop, THEN(DROPPED) },
	[DROPPED] = { "read the result", dropped, THEN(DROP, FIND),
		      TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("an abandoned copy", steps);

static void init(struct job *job)
{
	job_run_within(job, TUNED(copies_first_ms, COPIES_SOON_MS));
}

const struct job_type copies_job = {
	.name = "interrupted-copies",
	JOB_STATE(struct copies),
	.table = &table,
	.scope = JOB_FOR_MAIL_GROUPS,
	.first_ms = JOB_NEVER,
	.every_ms = HOUR_MS / 6,
	.retry_ms = COPIES_SOON_MS,
	.init = init,
};
