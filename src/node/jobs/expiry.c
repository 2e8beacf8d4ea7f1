/*
 * Destroys kept expunged messages (expiry.h).
 *
 * For each group that is due: FIND a batch on a worker -> EXPUNGE it -> FIND
 * ...
 *
 * The leader handles expiry, the bound of each owner, and a lack of space that
 * blocks the group. UIDs are never reused, so a batch from a stale replica does
 * no harm. After a failure the next round tries again.
 */
#include "node/jobs/expiry.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/timer_repeat.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/resource/resource.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/jobs/kept_excess.h"

#define EXPIRY_SPACE_MS 2000        /* between checks for a lack of space */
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
	struct node *node;
	shortage_counts *counts;
	struct executor *home;
	struct timer timer;
	struct task task;
	struct proposal proposal;
	bool busy;
	bool stopped;
	uint64_t next_round_ms; /* monotonic */
	uint64_t paced_ms; /* the round's start, plus the time of its mailboxes
			    */
	uint64_t next_weighing_ms; /* paced likewise */

	/* this pass over the groups */
	bool expires;
	bool weighs;      /* the kept mail of each owner */
	bool blocked;     /* some group lacks space */
	bool was_blocked; /* in the previous pass */
	uint64_t now_ms;  /* wall clock */
	unsigned place;   /* of the next group in node->groups */

	/* this group */
	struct node_group *group;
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

static void next_group(struct expiry *expiry);
static void find_batch(struct expiry *expiry);

/* ---- FIND ---- */

/* The longer period wins, so that a node that lacks the setting destroys none.
 */
static uint64_t period_ms(const struct expiry *expiry, struct store_txn *txn)
{
	uint64_t own = expiry->node->settings->keep_expunged_ms;
	uint64_t latest = mailgroup_kept_period(txn);

	return own > latest ? own : latest;
}

/* No message that follows a younger one than this is expected to be over. */
static uint64_t shortest_period_ms(const struct expiry *expiry,
				   uint64_t clients_ms)
{
	uint64_t own_ms = expiry->node->settings->keep_removed_ms;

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
			keep_ms = expiry->node->settings->keep_deleted_ms;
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
		if (expiry->ended || mailgroup_is_blocked(txn, expiry->mailbox))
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

static void find_any(struct expiry *expiry, struct store_env *env,
		     struct store_txn *txn)
{
	if (expiry->unweighed)
		expiry->next_weighing_ms +=
			EXPIRY_MAILBOX_MS * kept_excess_find(expiry->node, env,
							     txn,
							     &expiry->excess);
	expiry->unweighed = false;
	if (expiry->excess.len > 0) {
		find_excess(expiry, txn);
	} else if (expiry->full || expiry->expires) {
		find_in_group(expiry, txn);
		expiry->batch_mailbox = expiry->mailbox;
	}
}

static void found(struct task *task);

/* On a worker. */
static void find(struct task *task)
{
	struct expiry *expiry = container_of(task, struct expiry, task);
	struct store_env *env = replica_env(expiry->group->replica);
	struct store_txn *txn;

	uidset_clear(&expiry->batch);
	expiry->ended = true;
	if (env && !store_read_begin(env, &txn)) {
		find_any(expiry, env, txn);
		expiry->ended |= store_txn_error(txn) != ERR_NONE;
		store_end(&txn);
	}
	task_post(expiry->home, task, found);
}

static void find_batch(struct expiry *expiry)
{
	task_post(io_pool_executor(expiry->node->pool), &expiry->task, find);
}

/* ---- EXPUNGE ---- */

static void end_group(struct expiry *expiry)
{
	if (expiry->full && expiry->destroyed > 0)
		LOG_WARN("group %u: destroyed %llu expunged messages before "
			 "their time was over, because the group has "
			 "no space left",
			 expiry->group->number,
			 (unsigned long long)expiry->destroyed);
	next_group(expiry);
}

static void expunged(struct proposal *proposal)
{
	struct expiry *expiry = proposal->owner;
	struct mailgroup_expunge_result result = { 0 };

	if (!proposal->err &&
	    !mailgroup_expunge_result(buf_slice(&proposal->result), &result))
		expiry->destroyed += uidset_size(&result.expunged);
	uidset_fini(&result.expunged);
	/* A refusal concerns one mailbox; other failures, the whole group. */
	if (expiry->stopped || (proposal->err && !proposal->recorded))
		end_group(expiry);
	else
		find_batch(expiry);
}

static void found(struct task *task)
{
	struct expiry *expiry = container_of(task, struct expiry, task);
	struct mailgroup_expunge command = { .mailbox = expiry->batch_mailbox,
					     .uids = expiry->batch };
	enum err err;

	if (expiry->ended || expiry->stopped) {
		end_group(expiry);
		return;
	}
	if (expiry->batch.count == 0) {
		find_batch(expiry);
		return;
	}
	proposal_fini(&expiry->proposal);
	proposal_init(&expiry->proposal, expiry->home, expiry);
	err = mailgroup_expunge_encode(&command, &expiry->proposal.body);
	MUST(!err);
	expiry->proposal.kind = MAILGROUP_EXPUNGE;
	expiry->proposal.version = MAILGROUP_COMMAND_VERSION;
	replica_propose(expiry->group->replica, &expiry->proposal, expunged);
}

/* ---- groups ---- */

/* Spares an idle node the work for its pool. */
static bool has_kept_mail(const struct node *node, uint32_t group)
{
	struct mailgroup_usage usage;
	struct store_txn *txn;

	if (!node_read_begin(node, group, &txn))
		return false;
	mailgroup_usage_get(txn, MAILGROUP_KEPT_ROOT, &usage);
	return node_read_end(&txn) && usage.messages > 0;
}

static bool begin_group(struct expiry *expiry, struct node_group *group)
{
	struct replica_status status;
	bool blocked;

	/* The settings of a witness need not be those of the site. */
	if (!group->replica || !replica_is_whole(group->replica) ||
	    expiry->node->is_witness)
		return false;
	replica_get_status(group->replica, &status);
	/* The retained log and the sweep get the time of one pass first. */
	blocked = shortage_blocks_group(expiry->node, group->replica,
					expiry->counts);
	expiry->blocked |= blocked;
	expiry->full = blocked && expiry->was_blocked;
	expiry->group = group;
	expiry->mailbox = MAILGROUP_KEPT_BIT;
	expiry->uid = 0;
	expiry->destroyed = 0;
	expiry->unweighed = expiry->weighs && !expiry->full && status.leader &&
			    has_kept_mail(expiry->node, group->number);
	expiry->excess_uid = 0;
	buf_clear(&expiry->excess);
	return expiry->full || expiry->unweighed ||
	       (expiry->expires && status.leader);
}

static void next_group(struct expiry *expiry)
{
	struct node *node = expiry->node;

	while (!expiry->stopped && expiry->place < node->group_count) {
		if (begin_group(expiry, node_group(node, expiry->place++))) {
			find_batch(expiry);
			return;
		}
	}
	expiry->busy = false;
	if (!expiry->stopped)
		timer_repeat(io_loop_timers(node->main), &expiry->timer,
			     EXPIRY_SPACE_MS);
}

static void fired(struct timer *timer)
{
	struct expiry *expiry = container_of(timer, struct expiry, timer);
	struct clock *clock = io_loop_clock(expiry->node->main);
	uint64_t mono_ms = clock_mono_ms(clock);

	expiry->busy = true;
	expiry->was_blocked = expiry->blocked;
	expiry->blocked = false;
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
	expiry->now_ms = node_expiry_time_ms(expiry->node);
	expiry->place = 1; /* after the directory */
	next_group(expiry);
}

/* ---- life ---- */

struct expiry *expiry_new(struct node *node, shortage_counts *counts)
{
	struct expiry *expiry = mem_zalloc(1, sizeof(*expiry));

	expiry->node = node;
	expiry->counts = counts;
	expiry->home = io_loop_executor(node->main);
	proposal_init(&expiry->proposal, expiry->home, expiry);
	timer_init(&expiry->timer, fired);
	timer_set(io_loop_timers(node->main), &expiry->timer, EXPIRY_SPACE_MS);
	return expiry;
}

void expiry_stop(struct expiry *expiry)
{
	expiry->stopped = true;
	timer_stop(io_loop_timers(expiry->node->main), &expiry->timer);
}

bool expiry_is_busy(const struct expiry *expiry)
{
	return expiry->busy;
}

void expiry_free(struct expiry **expiryp)
{
	struct expiry *expiry = *expiryp;

	*expiryp = NULL;
	expiry_stop(expiry);
	proposal_fini(&expiry->proposal);
	uidset_fini(&expiry->batch);
	buf_fini(&expiry->excess);
	mem_free(expiry);
}
