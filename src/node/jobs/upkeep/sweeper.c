/*
 * One sweep, full or partial (sweeper.h).
 *
 * The kind decides only which bodies are examined. Whether one of them is
 * dropped depends on its holds and on the marks.
 */
#include "node/jobs/upkeep/sweeper.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/marks.h"
#include "node/jobs/upkeep/unnamed.h"
#include "node/jobs/witness.h"
#include "raft/apply/slots.h"
#include "raft/replica/replica_checkpoint.h"
#include "store/bodies/body_watch.h"

#define FULL_MS (30ull * 24 * 3600 * 1000) /* at most between full sweeps */
#define PROGRESS_MS 60000
#define CONFIRM_POLL_MS 100
#define BACKLOG TUNED(sweep_backlog, BODY_WATCH_QUEUE_MAX / 2)

/* The user moves, as of an index of the directory. */
struct known_moves {
	uint64_t applied;
	uint64_t intents_after;
	struct directory_move list[DIRECTORY_MOVES_MAX];
	unsigned count;
};

struct sweeper {
	struct node *node;

	/* from one sweep to the next */
	uint64_t full_at_ms;
	unsigned group_changes;
	uint64_t new_segments;
	uint64_t holds_left;
	uint64_t trusts_until_ms;     /* in the bucket */
	_Atomic bool has_kept_placed; /* for lack of that trust */
	struct body_watch *deferred;  /* only its queue is used */

	/* this sweep */
	struct buf candidates; /* prefixes, if it is partial */
	struct marks *marks;
	bool more;
	bool releases; /* bodies that a witness need not keep */
	bool keeps_placed;
	uint64_t progress_at_ms;
	unsigned next_group; /* to be checkpointed */
	struct replica_checkpoint checkpoint;
	struct known_moves moves;
	struct body_sweep sweep;
};

enum {
	MARK,
	MARKED,
	SAVE_PLACES,
	CONFIRM,
	FORGET,
	DROP
};

static uint64_t now_ms(const struct sweeper *sweeper)
{
	return clock_mono_ms(io_loop_clock(sweeper->node->main));
}

static struct body_stats stats_of(const struct sweeper *sweeper)
{
	struct body_stats stats;

	body_store_get_stats(sweeper->node->bodies, &stats);
	return stats;
}

/* ---- callbacks of the store: on other threads, one at a time ---- */

/*
 * Both groups of a move refuse writes for a while. Such a write is resolved,
 * but is repeated with the same body. True also if it cannot be known.
 */
static bool user_moves(struct sweeper *sweeper, uint32_t group)
{
	uint64_t applied = replica_applied(node_directory(sweeper->node));
	struct known_moves *moves = &sweeper->moves;

	if (applied != moves->applied) {
		struct store_txn *txn;

		if (!node_read_begin(sweeper->node, 0, &txn))
			return true;
		moves->count = directory_moves(txn, &moves->intents_after,
					       moves->list);
		if (!node_read_end(&txn))
			return true;
		moves->applied = applied;
	}
	for (unsigned i = 0; i < moves->count; i++)
		if (moves->list[i].source == group ||
		    moves->list[i].target == group)
			return true;
	return false;
}

/*
 * Of a group that has no replica here any more: its voters count their own
 * bodies. Only what this node itself is bringing to them is still needed, and
 * it brings nothing without a slot.
 */
static bool is_over_elsewhere(const struct node *node,
			      const struct body_hold *hold)
{
	struct proposer *proposer = node_proposer(node, hold->group);

	return proposer &&
	       (atomic_load(&proposer->slots_taken) == 0 ||
		hold->proposer !=
			proposer_of(node->identity.node,
				    atomic_load(&proposer->incarnation)));
}

static bool is_resolved(void *arg, const struct body_hold *hold)
{
	struct sweeper *sweeper = arg;
	struct replica *replica = node_replica(sweeper->node, hold->group);
	struct op_id op = { hold->proposer, hold->slot, hold->turn };
	struct store_txn *txn;
	bool resolved;

	if (!replica)
		return is_over_elsewhere(sweeper->node, hold);
	if (!node_read_replica(replica, &txn))
		return false;
	resolved = replica_op_resolved(replica, txn, &op) &&
		   store_txn_error(txn) == ERR_NONE;
	store_end(&txn);
	/* Each majority of holders has a full replica, which keeps its hold. */
	return resolved &&
	       (sweeper->node->is_witness || !user_moves(sweeper, hold->group));
}

/* True also if it cannot be known. */
static bool is_placed(const struct node *node, const struct sha256 *hash)
{
	bool found = false;

	for (unsigned i = 1; !found && i < node->group_count; i++) {
		struct store_txn *txn;

		if (!node_read_replica(node_group(node, i)->replica, &txn))
			return true;
		found = mailgroup_is_placed(txn, hash) || store_txn_error(txn);
		store_end(&txn);
	}
	return found;
}

static bool is_named(void *arg, const struct sha256 *hash)
{
	struct sweeper *sweeper = arg;

	if (marks_has(sweeper->marks, hash))
		return true;
	if (!sweeper->keeps_placed || !is_placed(sweeper->node, hash))
		return false;
	sweeper->has_kept_placed = true;
	return true;
}

static void defer(void *arg, const struct sha256 *hash)
{
	struct sweeper *sweeper = arg;

	body_watch_release(sweeper->deferred, hash);
	body_watch_end(sweeper->deferred);
}

/* ---- the steps ---- */

/* Empties all queues. False: they may not list all new garbage. */
static bool take_candidates(struct sweeper *sweeper)
{
	struct node *node = sweeper->node;
	struct buf *list = &sweeper->candidates;
	bool complete = body_watch_take(sweeper->deferred, list);

	for (unsigned i = 1; i < node->group_count; i++)
		complete &= body_watch_take(node_group(node, i)->fsm.mail.watch,
					    list);
	complete &= sweeper->group_changes == node->group_changes;
	sweeper->group_changes = node->group_changes;
	return complete;
}

bool sweeper_begin(struct sweeper *sweeper)
{
	uint64_t now = now_ms(sweeper);
	bool partial = take_candidates(sweeper) && now < sweeper->full_at_ms;
	struct marks_options options = { .seed = now };

	sweeper->releases = witness_release_begin(sweeper->node->witness);
	if (sweeper->releases) {
		options.witness = sweeper->node->witness;
		partial = false;
	}
	if (partial) {
		PROBE("sweep: a partial one");
		options.candidates = &sweeper->candidates;
	} else {
		buf_fini(&sweeper->candidates);
		options.expected = stats_of(sweeper).bodies;
		sweeper->full_at_ms = now + FULL_MS;
	}
	sweeper->marks = marks_new(sweeper->node, &options);
	sweeper->progress_at_ms = now + PROGRESS_MS;
	sweeper->next_group = 1;
	sweeper->keeps_placed = false;
	sweeper->moves = (struct known_moves){ 0 };
	sweeper->sweep = (struct body_sweep){
		.home = io_loop_executor(sweeper->node->main),
		.is_resolved = is_resolved,
		.is_named = is_named,
		.defer = defer,
		.arg = sweeper,
		.partial = partial,
		.new_segments = sweeper->new_segments,
	};
	return !partial;
}

static enum err mark_some(struct flow *flow)
{
	struct sweeper *sweeper = flow->owner;

	return marks_step(sweeper->marks, &sweeper->more);
}

static struct flow_next mark(struct flow *flow)
{
	return flow_on_pool(flow, mark_some, MARKED);
}

static struct flow_next marked(struct flow *flow)
{
	struct sweeper *sweeper = flow->owner;
	struct marks_status status = marks_status(sweeper->marks);

	if (job_of(flow)->is_stopped)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (now_ms(sweeper) >= sweeper->progress_at_ms) {
		sweeper->progress_at_ms = now_ms(sweeper) + PROGRESS_MS;
		LOG_INFO("sweep: read %" PRIu64 " of about %" PRIu64 " rows",
			 status.read, status.total);
	}
	return flow_go(flow, sweeper->more ? MARK : SAVE_PLACES);
}

/* A full disk needs the sweep, and the log still has the places. */
static void places_saved(struct task *task)
{
	struct sweeper *sweeper =
		container_of(task, struct sweeper, checkpoint.task);
	enum err err = sweeper->checkpoint.err;

	flow_resume(sweeper->sweep.owner, err == ERR_FULL ? ERR_NONE : err);
}

static enum err want_no_places(struct flow *flow unused_arg,
			       struct store_txn *txn)
{
	return mailgroup_object_totals(txn).objects > 0 ? ERR_EXISTS : ERR_NONE;
}

/*
 * A crash takes the tables back to their checkpoint. Without the log, as in a
 * salvage, they must still lead to each body whose copy is dropped.
 */
static struct flow_next save_places(struct flow *flow)
{
	struct sweeper *sweeper = flow->owner;
	const struct node_group *group;

	if (job_of(flow)->is_stopped)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (sweeper->next_group >= flow->node->group_count ||
	    flow->node->is_witness)
		return flow_go(flow, CONFIRM);
	group = node_group(flow->node, sweeper->next_group++);
	if (!flow_read(flow, group->number, want_no_places))
		return flow_go(flow, SAVE_PLACES);
	sweeper->keeps_placed = node_has(flow->node, FEATURE_BUCKET_CHECKS) &&
				now_ms(sweeper) >= sweeper->trusts_until_ms;
	sweeper->checkpoint.home = flow->home;
	replica_checkpoint_request(group->replica, &sweeper->checkpoint,
				   places_saved);
	return flow_wait(SAVE_PLACES);
}

static struct flow_next confirm(struct flow *flow)
{
	struct sweeper *sweeper = flow->owner;
	enum witness_verdict verdict = WITNESS_CONFIRMED;

	if (job_of(flow)->is_stopped)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (sweeper->releases)
		verdict = witness_release_confirm(flow->node->witness);
	if (verdict == WITNESS_WAIT)
		return flow_delay(flow, CONFIRM_POLL_MS, CONFIRM);
	return verdict == WITNESS_FAILED ? flow_end(flow, ERR_STALE)
					 : flow_go(flow, FORGET);
}

static enum err forget_unmarked(struct flow *flow)
{
	struct sweeper *sweeper = flow->owner;

	unnamed_forget(flow->node, sweeper->marks);
	return ERR_NONE;
}

static struct flow_next forget(struct flow *flow)
{
	return flow_on_pool(flow, forget_unmarked, DROP);
}

static void dropped(struct body_sweep *sweep)
{
	flow_resume(sweep->owner, sweep->err);
}

static struct flow_next drop(struct flow *flow)
{
	struct sweeper *sweeper = flow->owner;

	sweeper->sweep.prefixes = (const void *)sweeper->candidates.data;
	sweeper->sweep.prefix_count =
		sweeper->candidates.len / sizeof(uint64_t);
	body_sweep(flow->node->bodies, &sweeper->sweep, dropped);
	return flow_wait(FLOW_DONE);
}

static const struct flow_step steps[] = {
	[MARK] = { "mark", mark, THEN(MARKED), WAITS_LONG },
	[MARKED] = { "report progress", marked, THEN(MARK, SAVE_PLACES) },
	[SAVE_PLACES] = { "checkpoint the places", save_places,
			  THEN(SAVE_PLACES, CONFIRM), WAITS_LONG },
	[CONFIRM] = { "wait for the full replicas", confirm,
		      THEN(CONFIRM, FORGET) },
	[FORGET] = { "forget missing bodies", forget, THEN(DROP), WAITS_LONG },
	[DROP] = { "drop and compact", drop, THEN_END, WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("the sweep", steps);

struct flow_next sweeper_run(struct flow *flow, struct sweeper *sweeper,
			     unsigned next)
{
	sweeper->sweep.owner = flow;
	return flow_call_for(flow, &table, sweeper, next);
}

void sweeper_end(struct sweeper *sweeper, enum err err,
		 struct upkeep_result *result)
{
	const struct body_sweep *sweep = &sweeper->sweep;
	struct marks_status status = marks_status(sweeper->marks);
	bool stale = status.spoiled ||
		     sweeper->group_changes != sweeper->node->group_changes;

	result->err = stale ? ERR_STALE : err;
	result->bodies += sweep->bodies;
	result->holds += sweep->holds;
	result->octets += sweep->octets;
	marks_free(&sweeper->marks);
	witness_release_end(sweeper->node->witness, !result->err);
	buf_fini(&sweeper->candidates);
	sweeper->new_segments = sweep->new_segments;
	sweeper->holds_left = stats_of(sweeper).holds;
	/* Deleting a quarantined replica queues nothing. */
	if (result->err || status.quarantine || !status.any_index)
		sweeper_want_full(sweeper);
	if (sweep->bodies > 0 && sweep->partial)
		PROBE("sweep: a partial one drops a body");
	if (sweep->bodies > 0 && sweeper->releases)
		PROBE("sweep: a witness releases a body");
	else if (sweep->bodies > 0)
		LOG_INFO("sweep: %" PRIu64 " bodies dropped, %" PRIu64
			 " bytes freed (%s, %" PRIu64 " rows read)",
			 sweep->bodies, sweep->octets,
			 sweep->partial ? "partial" : "full", status.read);
}

/* ---- between sweeps ---- */

void sweeper_want_full(struct sweeper *sweeper)
{
	sweeper->full_at_ms = 0;
}

bool sweeper_trust_bucket(struct sweeper *sweeper, uint64_t ms)
{
	sweeper->trusts_until_ms = now_ms(sweeper) + ms;
	return ms > 0 && atomic_exchange(&sweeper->has_kept_placed, false);
}

bool sweeper_left_uploads(const struct sweeper *sweeper)
{
	return sweeper->sweep.partial && sweeper->sweep.holds > 0;
}

/* Holds count as well, because each one that ends is deferred. */
bool sweeper_has_backlog(struct sweeper *sweeper)
{
	struct node *node = sweeper->node;
	size_t queued = body_watch_queued(sweeper->deferred);

	for (unsigned i = 1; i < node->group_count; i++)
		queued +=
			body_watch_queued(node_group(node, i)->fsm.mail.watch);
	return now_ms(sweeper) < sweeper->full_at_ms &&
	       (queued >= BACKLOG ||
		stats_of(sweeper).holds >= sweeper->holds_left + BACKLOG);
}

struct sweeper *sweeper_new(struct node *node)
{
	struct sweeper *sweeper = mem_zalloc(1, sizeof(*sweeper));

	sweeper->node = node;
	sweeper->deferred = body_watch_new();
	return sweeper;
}

void sweeper_free(struct sweeper **sweeperp)
{
	body_watch_free(&(*sweeperp)->deferred);
	mem_free(*sweeperp);
	*sweeperp = NULL;
}
