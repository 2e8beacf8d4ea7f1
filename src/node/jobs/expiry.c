/*
 * A job that destroys kept expunged messages (mailgroup_kept.h): those whose
 * time is over, and all of a group's when it has no space left.
 *
 * The leader handles expiry, the bound of each owner, and a lack of space that
 * blocks the group. UIDs are never reused, so a batch from a stale replica does
 * no harm. After a failure the next round tries again.
 */
#include "base/fault.h"
#include "base/log.h"
#include "base/timer_repeat.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/resource/resource.h"
#include "node/core/cluster_clock.h"
#include "node/flow/job.h"
#include "node/jobs/kept_excess.h"
#include "node/jobs/shortage.h"

#define EXPIRY_SPACE_MS 2000        /* between passes while mail is kept */
#define EXPIRY_ROUND_MS (60 * 1000) /* between searches for expired mail */
#define EXPIRY_VISITS_MAX 5000      /* mailboxes or rows of one transaction */

/* Rounds begin further apart on a node that keeps mail of many mailboxes. */
#define EXPIRY_MAILBOX_MS 1
#define EXPIRY_PASSED_PER_MS                             \
	10 /* the same for messages that are passed over \
	    */

/* A later time comes from a wrong clock, and must not hold up other messages.
 */
#define EXPIRY_SKEW_MS (3600 * 1000)

struct expiry {
	struct job job;
	uint64_t next_round_ms; /* monotonic */
	uint64_t paced_ms; /* the round's start, plus the time of its mailboxes
			    */
	uint64_t next_weighing_ms; /* paced likewise */

	/* this pass over the groups */
	bool expires;
	bool weighs;      /* the kept mail of each owner */
	bool blocked;     /* some group lacks space */
	bool was_blocked; /* in the previous pass */
	bool has_kept;    /* some group may have kept mail */
	uint64_t now_ms;  /* wall clock */

	/* this group */
	bool full;
	bool unweighed;
	struct buf excess;   /* struct kept_excess, taken from the end */
	uint32_t excess_uid; /* the last one taken from that mailbox */
	uint64_t batch_mailbox;
	bool ended;
	uint64_t mailbox;
	uint32_t uid; /* the first one not yet seen; 0: the mailbox is done */
	struct uidset batch;
	uint64_t destroyed;
};

enum {
	CHOOSE,
	FIND,
	EXPUNGE,
	EXPUNGED
};

/* ---- finding a batch, on a worker ---- */

/* The longer period wins, so that a node that lacks the setting destroys none.
 */
static uint64_t period_ms(const struct expiry *expiry, struct store_txn *txn)
{
	uint64_t own = expiry->job.node->settings->keep_expunged_ms;
	uint64_t latest = mailgroup_kept_period(txn);

	return own > latest ? own : latest;
}

/* No message that follows a younger one than this is expected to be over. */
static uint64_t shortest_period_ms(const struct expiry *expiry,
				   uint64_t clients_ms)
{
	uint64_t own_ms = expiry->job.node->settings->keep_removed_ms;

	if (clients_ms == 0)
		return own_ms > 0 ? own_ms : UINT64_MAX;
	return own_ms > 0 && own_ms < clients_ms ? own_ms : clients_ms;
}

/*
 * Messages are in the order of their expunges. Returns how many it has passed
 * over, because they are kept for longer than those after them may be.
 */
static unsigned find_in_mailbox(struct expiry *expiry, struct store_txn *txn)
{
	uint64_t clients_ms = period_ms(expiry, txn);
	uint64_t shortest_ms = shortest_period_ms(expiry, clients_ms);
	uint64_t now_ms = expiry->now_ms;
	struct resource_record record;
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	unsigned passed = 0;
	unsigned rows = 0;

	mailgroup_walk_begin(&walk, txn, expiry->mailbox, 0, expiry->uid,
			     UINT32_MAX, MAILGROUP_FIXED);
	expiry->uid = 0;
	while (mailgroup_walk_next(&walk, &row)) {
		bool has_own = row.removal.cause != MAILGROUP_BY_CLIENT;
		uint64_t keep_ms = has_own ? row.removal.keep_ms : clients_ms;
		uint64_t age_ms = now_ms - row.saved_ms;

		if (rows++ == MAILGROUP_ROWS_MAX) {
			expiry->uid = row.uid;
			break;
		}
		if (resource_record_decode(row.structure, &record))
			keep_ms = expiry->job.node->settings->keep_deleted_ms;
		if (expiry->full ||
		    (row.saved_ms <= now_ms && age_ms >= keep_ms))
			uidset_add(&expiry->batch, row.uid, row.uid);
		else if (has_own && row.saved_ms <= now_ms &&
			 age_ms >= shortest_ms)
			passed++;
		else if (row.saved_ms < now_ms + EXPIRY_SKEW_MS)
			break;
	}
	mailgroup_walk_end(&walk);
	expiry->paced_ms += passed / EXPIRY_PASSED_PER_MS;
	return passed;
}

static void find_in_group(struct expiry *expiry, struct store_txn *txn)
{
	struct mailgroup_usage usage;

	mailgroup_usage_get(txn, MAILGROUP_KEPT_ROOT, &usage);
	expiry->ended = usage.messages == 0;
	for (unsigned i = 0; i < EXPIRY_VISITS_MAX && !expiry->ended; i++) {
		if (expiry->uid == 0) {
			expiry->mailbox =
				mailgroup_mailbox_next(txn, expiry->mailbox);
			expiry->uid = 1;
			if (expiry->expires)
				expiry->paced_ms += EXPIRY_MAILBOX_MS;
		}
		expiry->ended = !mailgroup_is_kept_id(expiry->mailbox);
		if (expiry->ended ||
		    mailgroup_is_blocked(txn, expiry->mailbox) ||
		    mailgroup_held_root(txn, expiry->mailbox) != 0)
			expiry->uid = 0;
		else
			i += find_in_mailbox(expiry, txn);
		if (expiry->batch.count > 0)
			break;
	}
}

static void find_excess(struct expiry *expiry, struct store_txn *txn)
{
	struct kept_excess *all = (void *)expiry->excess.data;
	struct kept_excess *last = &all[expiry->excess.len / sizeof(*all) - 1];
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	unsigned rows = 0;

	expiry->ended = false;
	expiry->batch_mailbox = last->mailbox;
	mailgroup_walk_begin(&walk, txn, last->mailbox, 0,
			     expiry->excess_uid + 1, UINT32_MAX,
			     MAILGROUP_FIXED);
	for (; rows < MAILGROUP_ROWS_MAX && mailgroup_walk_next(&walk, &row) &&
	       kept_excess_take(last, row.size);
	     rows++) {
		uidset_add(&expiry->batch, row.uid, row.uid);
		expiry->excess_uid = row.uid;
	}
	mailgroup_walk_end(&walk);
	if (rows == MAILGROUP_ROWS_MAX)
		return;
	expiry->excess.len -= sizeof(*last);
	expiry->excess_uid = 0;
}

static enum err find_batch(struct flow *flow, struct store_txn *txn)
{
	struct expiry *expiry = flow->owner;
	struct store_env *env = replica_env(expiry->job.group->replica);

	uidset_clear(&expiry->batch);
	expiry->ended = true;
	if (!env)
		return ERR_UNAVAILABLE;
	if (expiry->unweighed)
		expiry->next_weighing_ms +=
			EXPIRY_MAILBOX_MS *
			kept_excess_find(flow->node, env, txn, &expiry->excess);
	expiry->unweighed = false;
	if (expiry->excess.len > 0) {
		find_excess(expiry, txn);
	} else if (expiry->full || expiry->expires) {
		find_in_group(expiry, txn);
		expiry->batch_mailbox = expiry->mailbox;
	}
	return ERR_NONE;
}

/* ---- the job ---- */

static enum err require_kept_mail(struct flow *flow unused_arg,
				  struct store_txn *txn)
{
	struct mailgroup_usage usage;

	mailgroup_usage_get(txn, MAILGROUP_KEPT_ROOT, &usage);
	return usage.messages > 0 ? ERR_NONE : ERR_END;
}

static struct flow_next choose(struct flow *flow)
{
	struct expiry *expiry = flow->owner;
	const struct node_group *group = expiry->job.group;
	bool blocked;

	/* The settings of a witness need not be those of the site. */
	if (flow->node->is_witness)
		return flow_end(flow, ERR_NONE);
	if (flow_read(flow, group->number, require_kept_mail) == ERR_END)
		return flow_end(flow, ERR_NONE);
	expiry->has_kept = true;
	if (!replica_is_whole(group->replica))
		return flow_end(flow, ERR_NONE);
	/* The retained log and the sweep get the time of one pass first. */
	blocked = shortage_blocks_group(flow->node, group->replica);
	expiry->blocked |= blocked;
	expiry->full = blocked && expiry->was_blocked;
	expiry->mailbox = MAILGROUP_KEPT_BIT;
	expiry->uid = 0;
	expiry->destroyed = 0;
	expiry->unweighed = expiry->weighs && !expiry->full;
	expiry->excess_uid = 0;
	buf_clear(&expiry->excess);
	if (!expiry->full && !expiry->unweighed && !expiry->expires)
		return flow_end(flow, ERR_NONE);
	return flow_go(flow, FIND);
}

static struct flow_next end_group(struct flow *flow, enum err err)
{
	const struct expiry *expiry = flow->owner;

	if (expiry->full && expiry->destroyed > 0)
		LOG_WARN("group %u: destroyed %llu expunged messages before "
			 "their time was over, because the group has "
			 "no space left",
			 expiry->job.group->number,
			 (unsigned long long)expiry->destroyed);
	return flow_end(flow, err);
}

static struct flow_next find(struct flow *flow)
{
	return flow_read_on_pool(flow, job_of(flow)->group->number, find_batch,
				 EXPUNGE);
}

static struct flow_next expunge(struct flow *flow)
{
	const struct expiry *expiry = flow->owner;
	const struct mailgroup_expunge command = {
		.mailbox = expiry->batch_mailbox,
		.uids = expiry->batch,
	};

	if (flow->err || expiry->ended || expiry->job.is_stopped)
		return end_group(flow, flow->err);
	if (expiry->batch.count == 0)
		return flow_go(flow, FIND);
	return flow_propose_at(
		flow, expiry->job.group->replica, MAILGROUP_EXPUNGE,
		mailgroup_expunge_encode(&command, flow_command(flow)),
		EXPUNGED);
}

/* A refusal concerns one mailbox; other failures, the whole group. */
static struct flow_next expunged(struct flow *flow)
{
	struct expiry *expiry = flow->owner;
	struct mailgroup_expunge_result result = { 0 };

	if (!flow->err && !mailgroup_expunge_result(flow_result(flow), &result))
		expiry->destroyed += uidset_size(&result.expunged);
	uidset_fini(&result.expunged);
	if (expiry->job.is_stopped || (flow->err && !flow->proposal.recorded))
		return end_group(flow, flow->err);
	return flow_go(flow, FIND);
}

static const struct flow_step steps[] = {
	[CHOOSE] = { "choose the work", choose, THEN(FIND) },
	[FIND] = { "find a batch", find, THEN(EXPUNGE), WAITS_LONG },
	[EXPUNGE] = { "destroy it", expunge, THEN(FIND, EXPUNGED),
		      TAKES_ERRORS },
	[EXPUNGED] = { "destroy a batch", expunged, THEN(FIND), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("kept mail", steps);

static void begin(struct job *job)
{
	struct expiry *expiry = job->state;
	uint64_t mono_ms = job->began_ms;

	/* The job may have slept since its last pass. */
	expiry->was_blocked = expiry->blocked &&
			      mono_ms - job->ended_ms < 5 * EXPIRY_SPACE_MS;
	expiry->blocked = false;
	expiry->has_kept = false;
	expiry->expires =
		mono_ms >= expiry->next_round_ms && mono_ms >= expiry->paced_ms;
	if (expiry->expires) {
		expiry->paced_ms = mono_ms;
		expiry->next_round_ms =
			mono_ms + TUNED(expiry_round_ms, EXPIRY_ROUND_MS);
	}
	expiry->weighs = mono_ms >= expiry->next_weighing_ms;
	if (expiry->weighs)
		expiry->next_weighing_ms = mono_ms;
	expiry->now_ms = node_expiry_time_ms(job->node);
}

static void end(struct job *job)
{
	const struct expiry *expiry = job->state;

	if (expiry->has_kept)
		job_run_within(
			job, timer_repeat_ms(job_now_ms(job), EXPIRY_SPACE_MS));
}

static void fini(struct job *job)
{
	struct expiry *expiry = job->state;

	uidset_fini(&expiry->batch);
	buf_fini(&expiry->excess);
}

const struct job_type expiry_job = {
	.name = "kept-mail",
	JOB_STATE(struct expiry),
	.table = &table,
	.scope = JOB_FOR_LED_MAIL_GROUPS,
	.first_ms = EXPIRY_SPACE_MS,
	.wakes = JOB_ON(MAIL_ADVANCED) | JOB_ON(OWN_ROW),
	.gather_ms = EXPIRY_SPACE_MS,
	.retry_ms = EXPIRY_SPACE_MS,
	.begin = begin,
	.end = end,
	.fini = fini,
};
