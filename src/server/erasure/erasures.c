/*
 * The job of erasures.h. A run takes each open erasure as far as it can go:
 *
 *   COUNTING  wait for a move -> ERASE_ROOT everywhere -> count shared bodies
 *   DELETING  USER_REMOVE -> PURGE -> wait for the intents -> ERASE_ROOT again
 *             -> SCRUB the directory -> request a wipe
 *   WIPING    wait for each node's report
 *   EXPIRING  wait for each group's pass, and then for the collector
 *
 * All of it may be repeated, and two runners do no harm.
 */
#include "server/erasure/erasures.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/time_units.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/undo/erasure_traces.h"
#include "cluster/mailgroup/erase/erase_root.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/flow/user_removal.h"
#include "node/jobs/upkeep/wipe_state.h"
#include "server/erasure/shared_bodies.h"
#include "server/objects/wiped.h"
#include "server/wipe/wipe.h"

#define GATHER_MS 100
#define REMIND_MS 60000         /* a node may have missed the call to wipe */
#define STUCK_MS (48 * HOUR_MS) /* the bucket's jobs may be a day apart */

struct erasures {
	struct job job;
	uint64_t told_index; /* the nodes were called to serve this request */
	uint64_t told_ms;
	struct group_numbers groups;
	size_t group_at;
	struct slice unsent; /* of `names`, to that group */
	struct buf from;     /* of its next ERASE_ROOT */
	struct buf traces;
	struct shared_bodies shared;
	struct wiped_check bucket;

	/* The erasure in hand, and what the directory has of its user */
	struct erasure erasure; /* of its slices, only the name */
	struct buf name;
	struct buf names; /* that the user has had */
	bool has_account;
	bool is_moving;
	bool has_intents;
	struct buf kept; /* uint64_t ids of intents whose retention runs */
	bool has_bucket;
	bool has_written;
	uint64_t collected_ms;
};

bool erasure_owns(struct store_txn *txn, const struct erasure *erasure,
		  const struct directory_intent *intent)
{
	struct directory_user user;

	if (intent->kind != DIRECTORY_INTENT_PURGE)
		return false;
	if (intent->root != 0)
		return intent->root == erasure->id;
	/* Staged mailboxes, and those that early releases have deleted. */
	return names_is_owner(intent->name, erasure->name) &&
	       (!directory_user_find(txn, erasure->name, &user) ||
		user.id == erasure->id ||
		undo_ownership_of(txn, intent, &user) == UNDO_NOT_OWNED);
}

/* ---- the directory's rows ---- */

static void read_intents(struct erasures *erasures, struct store_txn *txn)
{
	const struct erasure *erasure = &erasures->erasure;
	struct directory_intent intent;
	struct directory_walk walk;
	struct directory_move move;

	directory_intent_walk(&walk, txn, 0);
	while (directory_intent_next(&walk, &intent)) {
		bool is_own = erasure_owns(txn, erasure, &intent);

		if (is_own && intent.not_before_ms != 0 &&
		    intent.step != DIRECTORY_PURGE_BEGUN)
			buf_add(&erasures->kept, &intent.id, sizeof(intent.id));
		erasures->has_intents |= is_own || intent.root == erasure->id;
		erasures->is_moving |=
			intent.kind == DIRECTORY_INTENT_MOVE &&
			directory_move_find(txn, intent.id, &move) &&
			(move.user_id == erasure->id ||
			 (directory_move_is_partial(&move) &&
			  move.part.root == erasure->id));
	}
	directory_walk_end(&walk);
}

static void read_names(struct erasures *erasures, struct store_txn *txn)
{
	struct buf own = { 0 };

	erasure_list_own_addresses(txn, &erasures->erasure, &own);
	buf_clear(&erasures->names);
	erasure_list_names(txn, buf_slice(&own), &erasures->names);
	buf_fini(&own);
}

/* ERR_END: no open erasure follows the one in hand. */
static enum err read_next(struct flow *flow, struct store_txn *txn)
{
	struct erasures *erasures = flow->owner;
	struct erasure *erasure = &erasures->erasure;

	if (!erasure_next(txn, erasure->id, true, erasure))
		return ERR_END;
	buf_set(&erasures->name, erasure->name);
	erasure->name = buf_slice(&erasures->name);
	erasures->has_account = !undo_user_is_removed(txn, erasure->id);
	erasures->is_moving = erasures->has_intents = false;
	buf_clear(&erasures->kept);
	if (erasure->step <= ERASURE_DELETING) {
		group_numbers_read(&erasures->groups, txn);
		read_intents(erasures, txn);
		read_names(erasures, txn);
	}
	erasure->identities = erasure->addresses = SLICE_NONE;
	erasures->has_bucket = wiped_has_bucket(txn);
	erasures->has_written = wiped_has_written(txn);
	erasures->collected_ms = wiped_collection_get(txn).began_ms;
	return ERR_NONE;
}

/* ---- one erasure ---- */

enum {
	BEGIN,
	ERASE_ROOT,
	ERASED,
	COUNTED,
	REMOVED,
	PURGE,
	FIND_TRACES,
	SCRUB,
	REQUESTED,
	CHECKED,
	ADVANCED
};

static struct flow_next advance(struct flow *flow, enum erasure_step to)
{
	const struct erasures *erasures = flow->owner;
	struct directory_user_erase command = {
		.action = ERASURE_STEP,
		.from = erasures->erasure.step,
		.erasure = erasures->erasure,
	};

	command.erasure.step = to;
	return flow_propose(
		flow, 0, DIRECTORY_USER_ERASE,
		directory_user_erase_encode(&command, flow_command(flow)),
		ADVANCED);
}

static struct flow_next remove_user(struct flow *flow)
{
	const struct erasures *erasures = flow->owner;
	const struct directory_user_remove command = {
		.name = erasures->erasure.name,
		.in_steps = true,
		.id = erasures->erasure.id,
	};

	return flow_propose(
		flow, 0, DIRECTORY_USER_REMOVE,
		directory_user_remove_encode(&command, flow_command(flow)),
		REMOVED);
}

/* ERR_BUSY: a node has yet to wipe. Those that have not tried are called. */
static enum err read_wipes(struct flow *flow, struct store_txn *txn)
{
	struct erasures *erasures = flow->owner;
	const uint64_t index = erasures->erasure.wipe_index;
	const bool is_new = index > erasures->told_index;
	const bool reminds = flow_now_ms(flow) >= erasures->told_ms + REMIND_MS;
	struct directory_member member;
	struct directory_walk walk;
	enum err err = ERR_NONE;
	struct slice reason;

	directory_member_walk(&walk, txn);
	while (wipe_next_unserved(&walk, index, &member, &reason)) {
		err = ERR_BUSY;
		if (!is_new && !(reminds && reason.len == 0))
			continue;
		erasures->told_ms = flow_now_ms(flow);
		if (member.node == flow->node->identity.node)
			(void)wipe_soon(flow->node);
		else
			node_peers_tell(flow->node, member.node, TOLD_SWEEP,
					SLICE_NONE);
	}
	directory_walk_end(&walk);
	if (is_new)
		erasures->told_index = index;
	return err;
}

static struct flow_next await_wipes(struct flow *flow)
{
	const struct erasures *erasures = flow->owner;
	enum err err = flow_read(flow, 0, read_wipes);

	if (err)
		return flow_end(flow, err == ERR_BUSY ? ERR_NONE : err);
	CRASH_POINT("erasure_wiped");
	return advance(flow, erasures->has_bucket || erasures->has_written
				     ? ERASURE_EXPIRING
				     : ERASURE_DONE);
}

static struct flow_next await_bucket(struct flow *flow)
{
	struct erasures *erasures = flow->owner;
	const struct erasure *erasure = &erasures->erasure;

	erasures->bucket.index = erasure->wipe_index;
	if (erasure->bucket_due_ms == 0)
		return wiped_check_run(flow, &erasures->bucket, CHECKED);
	if (erasures->collected_ms < erasure->bucket_due_ms)
		return flow_end(flow, ERR_NONE);
	CRASH_POINT("erasure_collected");
	return advance(flow, ERASURE_DONE);
}

static struct flow_next begin(struct flow *flow)
{
	struct erasures *erasures = flow->owner;
	const enum erasure_step step = erasures->erasure.step;

	if (step == ERASURE_WIPING)
		return await_wipes(flow);
	if (step == ERASURE_EXPIRING)
		return await_bucket(flow);
	if (erasures->is_moving)
		return flow_end(flow, ERR_NONE);
	if (step == ERASURE_DELETING && erasures->has_account)
		return remove_user(flow);
	if (step == ERASURE_DELETING && erasures->has_intents)
		return flow_go(flow, PURGE);
	erasures->group_at = 0;
	erasures->unsent = buf_slice(&erasures->names);
	buf_clear(&erasures->from);
	return flow_go(flow, ERASE_ROOT);
}

/* As many whole names as one ERASE_ROOT takes. */
static struct slice first_names(struct slice names)
{
	names = slice_first(names, ERASE_ROOT_NAMES_BYTES);
	while (names.len > 0 && names.data[names.len - 1] != 0)
		names.len--;
	return names;
}

/* Outgoing mail and uploads stay behind when a user moves. */
static struct flow_next erase_root(struct flow *flow)
{
	struct erasures *erasures = flow->owner;
	const struct mailgroup_erase_root command = {
		erasures->erasure.id, first_names(erasures->unsent),
		buf_slice(&erasures->from)
	};

	if (erasures->group_at < erasures->groups.count)
		return flow_propose(flow,
				    erasures->groups.at[erasures->group_at],
				    MAILGROUP_ERASE_ROOT,
				    mailgroup_erase_root_encode(
					    &command, flow_command(flow)),
				    ERASED);
	if (erasures->erasure.step == ERASURE_DELETING)
		return flow_go(flow, FIND_TRACES);
	erasures->shared.root = command.root;
	erasures->shared.groups = &erasures->groups;
	return shared_bodies_count(flow, &erasures->shared, COUNTED);
}

static struct flow_next erased(struct flow *flow)
{
	struct erasures *erasures = flow->owner;
	struct slice *unsent = &erasures->unsent;

	buf_set(&erasures->from, flow_result(flow));
	if (erasures->from.len == 0)
		*unsent = slice_from(*unsent, first_names(*unsent).len);
	if (erasures->from.len == 0 && unsent->len == 0) {
		erasures->group_at++;
		*unsent = buf_slice(&erasures->names);
	}
	return flow_go(flow, ERASE_ROOT);
}

static struct flow_next counted(struct flow *flow)
{
	struct erasures *erasures = flow->owner;

	CRASH_POINT("erasure_counted");
	erasures->erasure.shared = erasures->shared.count;
	return advance(flow, ERASURE_DELETING);
}

static struct flow_next removed(struct flow *flow)
{
	if (user_removal_has_more(flow))
		return user_removal_continue(flow, REMOVED);
	CRASH_POINT("erasure_removed");
	return flow_end(flow, ERR_NONE);
}

/* ERR_NOTFOUND: the last one has ended by itself. */
static struct flow_next purge(struct flow *flow)
{
	struct erasures *erasures = flow->owner;
	struct directory_purge command;
	enum err err = flow->err == ERR_NOTFOUND ? ERR_NONE : flow->err;

	if (err || erasures->kept.len == 0 || erasures->job.is_stopped)
		return flow_end(flow, err);
	CRASH_POINT("erasure_purge");
	erasures->kept.len -= sizeof(command.intent);
	memcpy(&command.intent, erasures->kept.data + erasures->kept.len,
	       sizeof(command.intent));
	return flow_propose(
		flow, 0, DIRECTORY_PURGE,
		directory_purge_encode(&command, flow_command(flow)), PURGE);
}

static enum err read_traces(struct flow *flow, struct store_txn *txn)
{
	struct erasures *erasures = flow->owner;
	struct slice rest = buf_slice(&erasures->names);
	struct slice_set names = { 0 };
	struct slice name;

	while (people_list_next(&rest, &name))
		(void)slice_set_add(&names, name);
	buf_clear(&erasures->traces);
	erasure_traces_find(txn, &names, mailgroup_deleter_erase,
			    &erasures->traces);
	slice_set_fini(&names);
	return ERR_NONE;
}

static struct flow_next find_traces(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_traces, SCRUB);
}

static struct flow_next scrub(struct flow *flow)
{
	const struct erasures *erasures = flow->owner;
	const struct directory_user_erase command = {
		.action = ERASURE_SCRUB,
		.erasure.id = erasures->erasure.id,
		.traces = buf_slice(&erasures->traces),
	};

	if (command.traces.len == 0) {
		CRASH_POINT("erasure_deleted");
		return wipe_request(flow, REQUESTED);
	}
	CRASH_POINT("erasure_scrub");
	return flow_propose(
		flow, 0, DIRECTORY_USER_ERASE,
		directory_user_erase_encode(&command, flow_command(flow)),
		FIND_TRACES);
}

static struct flow_next requested(struct flow *flow)
{
	struct erasures *erasures = flow->owner;

	CRASH_POINT("erasure_requested");
	erasures->erasure.wipe_index = flow->proposal.index;
	return advance(flow, ERASURE_WIPING);
}

/* The date is stored, so that later wipes cannot postpone it. */
static struct flow_next checked(struct flow *flow)
{
	struct erasures *erasures = flow->owner;

	if (erasures->bucket.due_ms == 0)
		return flow_end(flow, ERR_NONE);
	CRASH_POINT("erasure_rewritten");
	erasures->erasure.bucket_due_ms = erasures->bucket.due_ms;
	return advance(flow, erasures->has_bucket && erasures->has_written
				     ? ERASURE_EXPIRING
				     : ERASURE_DONE);
}

/* ERR_STALE: another node has done the step. */
static struct flow_next advanced(struct flow *flow)
{
	return flow_end(flow, flow->err == ERR_STALE ? ERR_NONE : flow->err);
}

static const struct flow_step erasure_steps[] = {
	[BEGIN] = { "begin", begin,
		    THEN(ERASE_ROOT, REMOVED, PURGE, CHECKED, ADVANCED),
		    WAITS_LONG },
	[ERASE_ROOT] = { "delete rows in a group", erase_root,
			 THEN(ERASED, COUNTED, FIND_TRACES), WAITS_LONG },
	[ERASED] = { "read the result", erased, THEN(ERASE_ROOT) },
	[COUNTED] = { "store the count", counted, THEN(ADVANCED) },
	[REMOVED] = { "remove the user", removed, THEN(REMOVED) },
	[PURGE] = { "purge a deleted mailbox", purge, THEN(PURGE),
		    TAKES_ERRORS },
	[FIND_TRACES] = { "find the user's traces", find_traces, THEN(SCRUB),
			  WAITS_LONG },
	[SCRUB] = { "remove them", scrub, THEN(FIND_TRACES, REQUESTED) },
	[REQUESTED] = { "store the request", requested, THEN(ADVANCED) },
	[CHECKED] = { "store the date", checked, THEN(ADVANCED) },
	[ADVANCED] = { "read the result", advanced, THEN_END, TAKES_ERRORS },
};

static const struct flow_table erasure_table =
	FLOW_TABLE("an erasure", erasure_steps);

/* ---- the job ---- */

enum {
	CATCH_UP,
	FIND,
	WORK,
	ENDED
};

static struct flow_next catch_up(struct flow *flow)
{
	struct erasures *erasures = flow->owner;

	erasures->erasure.id = 0;
	return flow_read_index(flow, 0, FIND);
}

static struct flow_next find(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_next, WORK);
}

static struct flow_next work(struct flow *flow)
{
	return flow_call(flow, &erasure_table, ENDED);
}

/* Each command that it has proposed wakes the job again. */
static struct flow_next ended(struct flow *flow)
{
	struct erasures *erasures = flow->owner;

	flow->unknown = ERR_NONE;
	if (flow->err)
		job_fail(&erasures->job, flow->err,
			 "cannot go on erasing the user with the id %" PRIu64
			 ": %s",
			 erasures->erasure.id, err_text(flow->err));
	return flow_go(flow, FIND);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", catch_up, THEN(FIND) },
	[FIND] = { "read the next erasure", find, THEN(WORK) },
	[WORK] = { "go on with it", work, THEN(ENDED), WAITS_LONG },
	[ENDED] = { "note the result", ended, THEN(FIND), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("erasures", steps);

static bool has_work(struct job *job)
{
	struct erasure erasure;
	struct store_txn *txn;
	bool found;

	if (!node_read_begin(job->node, 0, &txn))
		return false;
	found = erasure_next(txn, 0, true, &erasure);
	store_end(&txn);
	return found;
}

static void init(struct job *job)
{
	wipe_set_forget(job->node, erasure_forget_await);
}

static void fini(struct job *job)
{
	struct erasures *erasures = job->state;

	group_numbers_fini(&erasures->groups);
	shared_bodies_fini(&erasures->shared);
	wiped_check_fini(&erasures->bucket);
	buf_fini(&erasures->from);
	buf_fini(&erasures->traces);
	buf_fini(&erasures->name);
	buf_fini(&erasures->names);
	buf_fini(&erasures->kept);
}

const struct job_type erasures_job = {
	.name = "erasures",
	JOB_STATE(struct erasures),
	.table = &table,
	.scope = JOB_ON_DIRECTORY_LEADER,
	.is_wanted = has_work,
	.first_ms = GATHER_MS,
	.every_ms = REMIND_MS,
	.wakes = JOB_ON(DIRECTORY_APPLIED) | JOB_ON(LEADING),
	.gather_ms = GATHER_MS,
	.retry_ms = JOB_RETRY_MS,
	.init = init,
	.fini = fini,
};

void erasures_describe_stuck(const struct node *node, struct buf *out)
{
	const uint64_t now_ms = node_time_ms(node);
	struct erasure erasure = { .id = 0 };
	struct store_txn *txn;
	unsigned count = 0;

	if (!node_read_begin(node, 0, &txn))
		return;
	while (erasure_next(txn, erasure.id, true, &erasure))
		count += now_ms > (erasure.bucket_due_ms ? erasure.bucket_due_ms
							 : erasure.time_ms) +
					  TUNED(erasure_stuck_ms, STUCK_MS);
	store_end(&txn);
	if (count > 0)
		buf_printf(out, "data of %u erased user(s) is still stored",
			   count);
}
