/*
 * A job that expires uploads, finishes email indexes and deletes those that are
 * of no use, in each mail group that this node leads. It finds a task, does it,
 * and looks for the next. A task that fails waits for a later round.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/backoff.h"
#include "base/fault.h"
#include "base/log.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/cluster_clock.h"
#include "node/flow/job.h"
#include "server/mail/emails/sync.h"

#define ROUND_MS 5000
/* Between rounds that read every index. */
#define SWEEP_MS TUNED(emails_sweep_ms, UINT64_C(3600) * 1000)
#define SWEEP_INDEXES 256  /* that one transaction reads */
#define BUILD_IDLE_MS 3000 /* until then a request may be building it */

/* Of a group's builds, after failures. */
#define PAUSE_MAX_MS (UINT64_C(10) * 60 * 1000)

#define SHARED_UNUSED_MS (90ull * 24 * 3600 * 1000)

/* In the order of a round. */
enum task_kind {
	TASK_EXPIRE,
	TASK_RELEASE, /* a root that waits for the indexes of a move */
	TASK_BUILD,
	TASK_DROP,
	TASK_MEND,
	TASK_NONE,
};

struct emails_upkeep {
	struct job job;
	uint32_t group;
	bool sweeps;   /* in this round */
	bool has_rows; /* likewise: some group has, so time can make a task */
	uint64_t sweep_at_ms;
	uint64_t intents_after; /* for directory_moves */
	/* The search goes on after this task. */
	enum task_kind kind;
	struct emails_key key;
	bool found;
	uint64_t number; /* as in struct mailgroup_emails_step */
	uint32_t indexed;
	struct emails_sync sync;
	bool is_empty; /* the group has none of JMAP's rows */
	/* Each round in which a build fails doubles the group's pause. */
	struct build_pause {
		unsigned failures;
		bool has_failed; /* in the last round with builds */
		uint64_t until_ms;
	} pauses[NODE_GROUPS_MAX];
	bool builds; /* in this group */
};

enum {
	VISIT,
	FIND,
	BEGIN,
	PROPOSE,
	PROPOSED,
	BUILT,
	MENDED
};

/* ---- finding a task; on a worker ---- */

static bool has_live_folder(struct store_txn *txn, struct emails_key key)
{
	struct mailgroup_sealed sealed;
	struct emails_folder folder;
	struct emails_walk walk;
	bool found = false;

	emails_folder_walk(&walk, txn, key);
	while (!found && emails_folder_next(&walk, &folder))
		found = (folder.traits & EMAILS_LISTED) &&
			!mailgroup_is_absent(txn, folder.mailbox) &&
			!mailgroup_sealed_get(txn, folder.mailbox, &sealed);
	emails_walk_end(&walk);
	return found;
}

static bool find_expired(struct emails_upkeep *upkeep, struct store_txn *txn)
{
	upkeep->number = node_expiry_time_ms(upkeep->job.node);
	return emails_next_expiry_ms(txn) <= upkeep->number;
}

static bool find_waiting(struct emails_upkeep *upkeep, struct store_txn *txn)
{
	if (!emails_incoming_next(txn, &upkeep->key.root))
		return false;
	upkeep->number = emails_incoming(txn, upkeep->key.root);
	return true;
}

/* A thin index waits for its common one, which only its reader can choose. */
static bool must_wait(struct store_txn *txn, struct emails_key key)
{
	struct emails_header common;
	struct emails_choice choice;

	emails_choose(txn, key, &(struct emails_poll){ .common = 0 }, &choice);
	if (choice.step != EMAILS_USE)
		return choice.step != EMAILS_KEEP_OWN &&
		       choice.step != EMAILS_OUTGROWN;
	key.reader = choice.join.common;
	return emails_header_get(txn, key, &common) && common.building;
}

static bool find_unfinished(struct emails_upkeep *upkeep, struct store_txn *txn)
{
	uint64_t time_ms = node_time_ms(upkeep->job.node);
	struct emails_header header;
	struct emails_folder all;

	while (emails_building_next(txn, &upkeep->key)) {
		/* A time in the future counts as long ago. */
		if (!emails_header_get(txn, upkeep->key, &header) ||
		    time_ms - header.used_ms < BUILD_IDLE_MS ||
		    !has_live_folder(txn, upkeep->key) ||
		    must_wait(txn, upkeep->key))
			continue;
		(void)emails_folder_get(txn, upkeep->key, EMAILS_ALL, &all);
		upkeep->indexed = all.counts.emails;
		return true;
	}
	return false;
}

static bool is_useless(struct emails_upkeep *upkeep, struct store_txn *txn)
{
	struct emails_key key = upkeep->key;
	struct emails_header header;
	bool exists = emails_header_get(txn, key, &header);

	upkeep->number = header.version;
	if (emails_is_common(key))
		return !exists || emails_is_surplus(txn, key);
	return !exists || !has_live_folder(txn, key) ||
	       (key.reader != key.root &&
		header.used_ms + SHARED_UNUSED_MS <=
			node_expiry_time_ms(upkeep->job.node));
}

static bool needs_mending(struct emails_upkeep *upkeep, struct store_txn *txn)
{
	struct emails_header header;
	struct slice after;

	return emails_header_get(txn, upkeep->key, &header) &&
	       !header.building &&
	       !emails_mended_up_to(txn, upkeep->key, &after);
}

/* False: there are no more of this kind. True without `found`: call again. */
static bool search(struct emails_upkeep *upkeep, struct store_txn *txn)
{
	upkeep->found = false;
	switch (upkeep->kind) {
	case TASK_EXPIRE:
		upkeep->found = find_expired(upkeep, txn);
		break;
	case TASK_RELEASE:
		upkeep->found = find_waiting(upkeep, txn);
		break;
	case TASK_BUILD:
		upkeep->found = upkeep->builds && find_unfinished(upkeep, txn);
		break;
	case TASK_DROP:
	case TASK_MEND:
		for (unsigned i = 0; i < SWEEP_INDEXES && !upkeep->found; i++) {
			if (!upkeep->sweeps ||
			    !emails_key_next(txn, &upkeep->key))
				return false;
			upkeep->found = upkeep->kind == TASK_DROP
						? is_useless(upkeep, txn)
						: needs_mending(upkeep, txn);
		}
		return true;
	case TASK_NONE:
		return true;
	}
	return upkeep->found;
}

static bool has_no_rows(struct store_txn *txn)
{
	struct emails_key key = { 0, 0 };
	uint64_t root = 0;

	return !emails_key_next(txn, &key) &&
	       !emails_incoming_next(txn, &root) &&
	       emails_next_expiry_ms(txn) == UINT64_MAX;
}

static enum err read_task(struct flow *flow, struct store_txn *txn)
{
	struct emails_upkeep *upkeep = flow->owner;

	upkeep->is_empty = has_no_rows(txn);
	if (upkeep->is_empty)
		upkeep->kind = TASK_NONE;
	while (!search(upkeep, txn)) {
		upkeep->kind++;
		upkeep->key = (struct emails_key){ 0, 0 };
	}
	return ERR_NONE;
}

/* ---- doing it ---- */

struct label {
	char text[64];
};

static struct label label_of(struct emails_key key)
{
	struct label label;

	if (emails_is_common(key))
		(void)snprintf(label.text, sizeof(label.text),
			       "root %" PRIu64 " for several readers",
			       key.root);
	else
		(void)snprintf(label.text, sizeof(label.text),
			       "root %" PRIu64 " for user %" PRIu64, key.root,
			       key.reader);
	return label;
}

static struct build_pause *pause_of(struct emails_upkeep *upkeep)
{
	return &upkeep->pauses[upkeep->group % NODE_GROUPS_MAX];
}

static struct flow_next visit(struct flow *flow)
{
	struct emails_upkeep *upkeep = flow->owner;
	struct build_pause *pause;

	upkeep->group = upkeep->job.group->number;
	upkeep->kind = TASK_EXPIRE;
	pause = pause_of(upkeep);
	upkeep->builds = job_now_ms(&upkeep->job) >= pause->until_ms;
	if (upkeep->builds)
		*pause = (struct build_pause){
			pause->has_failed ? pause->failures : 0, false, 0
		};
	return flow_go(flow, FIND);
}

static struct flow_next find(struct flow *flow)
{
	struct emails_upkeep *upkeep = flow->owner;

	if (upkeep->job.is_stopped || !node_leads(flow->node, upkeep->group))
		return flow_end(flow, ERR_NONE);
	return flow_read_on_pool(flow, upkeep->group, read_task, BEGIN);
}

/* The runner of a move looks after the indexes of its root. */
static enum err skip_if_moving(struct flow *flow, struct store_txn *txn)
{
	struct emails_upkeep *upkeep = flow->owner;
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	unsigned count = directory_moves(txn, &upkeep->intents_after, moves);

	for (unsigned i = 0; i < count; i++)
		if (upkeep->kind == TASK_RELEASE
			    ? moves[i].id == upkeep->number
			    : moves[i].user_id == upkeep->key.root &&
				      !directory_move_is_partial(&moves[i]))
			upkeep->found = false;
	return ERR_NONE;
}

static struct flow_next begin(struct flow *flow)
{
	struct emails_upkeep *upkeep = flow->owner;

	upkeep->has_rows |= !upkeep->is_empty;
	if (upkeep->kind == TASK_NONE || upkeep->job.is_stopped)
		return flow_end(flow, ERR_NONE);
	if (!upkeep->found)
		return flow_go(flow, FIND);
	if (upkeep->kind == TASK_EXPIRE)
		return flow_go(flow, PROPOSE);
	if (upkeep->kind == TASK_MEND) {
		upkeep->sync = (struct emails_sync){ .reader.key = upkeep->key,
						     .group = upkeep->group,
						     .mends = true };
		return emails_sync_await(flow, &upkeep->sync, MENDED);
	}
	if (upkeep->kind != TASK_BUILD)
		return flow_read_directory(flow, skip_if_moving, PROPOSE);
	LOG_INFO("group %u: building the email index of %s: %" PRIu32
		 " emails so far",
		 upkeep->group, label_of(upkeep->key).text, upkeep->indexed);
	upkeep->sync = (struct emails_sync){ .reader.key = upkeep->key,
					     .group = upkeep->group };
	return emails_sync_await(flow, &upkeep->sync, BUILT);
}

static struct flow_next propose(struct flow *flow)
{
	const struct emails_upkeep *upkeep = flow->owner;
	const struct mailgroup_emails_step command = {
		.action = upkeep->kind == TASK_EXPIRE    ? EMAILS_EXPIRE
			  : upkeep->kind == TASK_RELEASE ? EMAILS_RECEIVED
							 : EMAILS_DROP,
		.key = upkeep->key,
		.number = upkeep->number,
	};

	if (!upkeep->found || upkeep->job.is_stopped)
		return flow_go(flow, FIND);
	return flow_propose(
		flow, upkeep->group, MAILGROUP_EMAILS_STEP,
		mailgroup_emails_step_encode(&command, flow_command(flow)),
		PROPOSED);
}

static struct flow_next proposed(struct flow *flow)
{
	const struct emails_upkeep *upkeep = flow->owner;
	struct mailgroup_more_result result;

	if (flow->err == ERR_STALE && upkeep->kind == TASK_DROP)
		return flow_go(flow, FIND); /* it has been used since */
	if (flow->err || mailgroup_more_result(flow_result(flow), &result))
		return flow_end(flow, flow->err);
	if (result.more)
		return flow_go(flow, PROPOSE);
	if (upkeep->kind == TASK_DROP)
		LOG_INFO("group %u: deleted the unused email index of %s",
			 upkeep->group, label_of(upkeep->key).text);
	return flow_go(flow, FIND);
}

static void pause_builds(struct emails_upkeep *upkeep)
{
	struct build_pause *pause = pause_of(upkeep);

	pause->failures += !pause->has_failed;
	pause->has_failed = true;
	pause->until_ms =
		job_now_ms(&upkeep->job) +
		backoff_ms(pause->failures,
			   2 * TUNED(emails_upkeep_ms, ROUND_MS), PAUSE_MAX_MS);
}

static struct flow_next built(struct flow *flow)
{
	struct emails_upkeep *upkeep = flow->owner;
	/* BUSY: its time is up, and the next round continues it. */
	bool has_failed =
		flow->err && flow->err != ERR_BUSY && !upkeep->job.is_stopped;

	if (has_failed)
		pause_builds(upkeep);
	if (has_failed)
		LOG_WARN("group %u: cannot build the email index of %s: %s",
			 upkeep->group, label_of(upkeep->key).text,
			 err_text(flow->err));
	if (!flow->err)
		LOG_INFO("group %u: the email index of %s is complete",
			 upkeep->group, label_of(upkeep->key).text);
	/* The thin indexes that have waited for it come before it. */
	if (!flow->err && emails_is_common(upkeep->key))
		upkeep->key.reader = 0;
	return flow_go(flow, FIND);
}

/* BUSY: its time is up. After a failure, the next sweep goes on. */
static struct flow_next mended(struct flow *flow)
{
	const struct emails_upkeep *upkeep = flow->owner;

	if (flow->err == ERR_BUSY)
		return flow_go(flow, BEGIN);
	if (flow->err == ERR_NOTFOUND)
		return flow_go(flow, FIND);
	if (flow->err)
		LOG_WARN("group %u: cannot mend the threads of %s: %s",
			 upkeep->group, label_of(upkeep->key).text,
			 err_text(flow->err));
	else
		LOG_INFO("group %u: mended the threads of %s", upkeep->group,
			 label_of(upkeep->key).text);
	return flow_go(flow, FIND);
}

static const struct flow_step steps[] = {
	[VISIT] = { "begin with a group", visit, THEN(FIND) },
	[FIND] = { "find a task", find, THEN(BEGIN) },
	[BEGIN] = { "begin it", begin, THEN(FIND, PROPOSE, BUILT, MENDED),
		    WAITS_LONG },
	[PROPOSE] = { "propose a step", propose, THEN(FIND, PROPOSED) },
	[PROPOSED] = { "read the result", proposed, THEN(FIND, PROPOSE),
		       TAKES_ERRORS },
	[BUILT] = { "report the index", built, THEN(FIND), TAKES_ERRORS },
	[MENDED] = { "report the threads", mended, THEN(FIND, BEGIN),
		     TAKES_ERRORS },
};

static const struct flow_table table =
	FLOW_TABLE("the upkeep of email indexes", steps);

/* ---- rounds ---- */

static void begin_round(struct job *job)
{
	struct emails_upkeep *upkeep = job->state;

	if (upkeep->sweep_at_ms == 0)
		upkeep->sweep_at_ms = job->began_ms + SWEEP_MS;
	upkeep->sweeps = job->began_ms >= upkeep->sweep_at_ms;
	upkeep->has_rows = false;
}

static void end_round(struct job *job)
{
	struct emails_upkeep *upkeep = job->state;

	if (upkeep->sweeps)
		upkeep->sweep_at_ms = job_now_ms(job) + SWEEP_MS;
	if (upkeep->has_rows)
		job_run_within(job, TUNED(emails_upkeep_ms, ROUND_MS));
}

static void stop(struct job *job)
{
	struct emails_upkeep *upkeep = job->state;

	upkeep->sync.is_abandoned = true;
}

const struct job_type emails_upkeep_job = {
	.name = "jmap-indexes",
	JOB_STATE(struct emails_upkeep),
	.table = &table,
	.scope = JOB_FOR_LED_MAIL_GROUPS,
	.wakes = JOB_ON(MAIL_ADVANCED),
	.gather_ms = ROUND_MS,
	.knob = "emails_upkeep_ms",
	.retry_ms = ROUND_MS,
	.finishes_run = true,
	.begin = begin_round,
	.end = end_round,
	.stop = stop,
};
