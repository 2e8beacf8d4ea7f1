/*
 * Carries out claims that are left open, on the main loop.
 *
 * A round: for each mail group that this node leads: READ INDEX (after a start
 * the log is still being replayed) -> LOOK on a worker for the next claim that
 * is due -> RUN (claim_run.c) -> LOOK behind it ...
 *
 * Failures: a claim whose target does not answer is left open, and with it, for
 * this round, all others towards that group: a message is appended there once
 * or never, so there is no other way to find out. A round that left something
 * comes again soon, then less and less often; so does one that found a claim
 * whose proposer may live.
 */
#include "node/jobs/claims.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "node/core/cluster_clock.h"
#include "node/core/trust/trust.h"
#include "raft/apply/slots.h"
#include "node/jobs/claim_run.h"
#include "node/core/id_set.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"

#define CLAIMS_FIRST_MS 500       /* after the start, or a first failure */
#define CLAIMS_AGAIN_MS 10000     /* between rounds */
#define CLAIMS_RETRY_MAX_MS 60000 /* of a target that is gone */
#define CLAIMS_OLD_MS 30000       /* its own runner had time enough */

struct claims {
	struct node *node;
	struct executor *home;
	struct timer timer;
	uint64_t retry_ms; /* to the next round, if this one fails */
	struct task task;
	struct task wake;
	unsigned waking;       /* atomic: the task is posted */
	struct id_set callers; /* nodes that wait for a claim of theirs */
	bool busy;
	bool again; /* woken meanwhile */
	bool stopped;

	/* this round */
	uint64_t now_ms;
	bool failed;
	bool waits;               /* there are claims that are not due yet */
	struct id_set called;     /* `callers`, as of its beginning */
	unsigned place;           /* in node->groups; others may change it */
	struct node_group *group; /* being looked at */
	uint32_t next_target;     /* where the look goes on */
	uint32_t next_slot;
	bool found;
	struct mailgroup_open_claim claim; /* without its set */
	struct read_index read;
	struct claim_run run;
};

static void group_next(struct claims *claims);
static void look_on(struct claims *claims);

/* The end of a round. */
static void round_end(struct claims *claims)
{
	uint64_t wait_ms = TUNED(claims_again_ms, CLAIMS_AGAIN_MS);
	bool left = claims->failed || claims->waits;

	if (claims->failed || (claims->waits && claims->retry_ms < wait_ms))
		wait_ms = claims->retry_ms;
	claims->busy = false;
	claims->retry_ms = left ? 2 * wait_ms : CLAIMS_FIRST_MS;
	if (claims->retry_ms > CLAIMS_RETRY_MAX_MS)
		claims->retry_ms = CLAIMS_RETRY_MAX_MS;
	if (claims->again)
		wait_ms = 0;
	if (!claims->stopped)
		timer_set(io_loop_timers(claims->node->main), &claims->timer,
			  wait_ms);
}

/* ---- RUN ---- */

static void ran(struct claim_run *run)
{
	struct claims *claims = run->owner;

	if (run->err) {
		claims->failed = true;
		claims->next_target = run->group + 1;
		claims->next_slot = 0;
	}
	look_on(claims);
}

static void run(struct claims *claims)
{
	claims->run = (struct claim_run){
		.node = claims->node,
		.home = claims->home,
		.owner = claims,
		.source_group = claims->group->number,
		.group = claims->claim.group,
		.slot = claims->claim.slot,
		.turn = claims->claim.turn,
	};
	LOG_INFO("group %u: completing an interrupted MOVE to group %u (slot "
		 "%u, turn %llu)",
		 claims->run.source_group, claims->run.group, claims->run.slot,
		 (unsigned long long)claims->run.turn);
	claim_run_start(&claims->run, ran);
}

/* ---- LOOK ---- */

/* Its client's node has no copy of the group. */
static bool is_from_afar(const struct node *node, uint32_t group,
			 uint32_t proposer)
{
	struct store_env *env = replica_env(node_directory(node));
	struct directory_group *row;
	struct store_txn *txn;
	bool has = false;

	if (!env || store_read_begin(env, &txn))
		return false;
	row = mem_zalloc(1, sizeof(*row));
	if (directory_group_find(txn, group, row))
		for (unsigned i = 0; i < row->replica_count; i++)
			has |= row->replicas[i].node == proposer;
	store_end(&txn);
	mem_free(row);
	return !has;
}

/*
 * Its proposer has had time enough, or nobody can tell: its clock was wrong,
 * and the claim is of a time that has not come yet. To run one too early is no
 * harm.
 */
static bool is_old(uint64_t now_ms, uint64_t since_ms)
{
	return clock_apart_ms(now_ms, since_ms) >=
	       TUNED(claims_old_ms, CLAIMS_OLD_MS);
}

/* Its proposer is dead, has had time enough, or cannot run it. */
static bool is_due(const struct claims *claims, struct store_txn *txn,
		   const struct mailgroup_open_claim *claim)
{
	uint64_t proposer = claim->op.proposer;
	const struct node *node = claims->node;

	/* An earlier life of this node; it may not be registered anew yet. */
	if (proposer_node(proposer) == node->identity.node &&
	    proposer_incarnation(proposer) <
		    replica_incarnation(claims->group->replica))
		return true;
	if (slots_registered(txn, proposer_node(proposer)) >
		    proposer_incarnation(proposer) ||
	    id_set_has(&claims->called, proposer_node(proposer)) ||
	    is_from_afar(node, claims->group->number, proposer_node(proposer)))
		return true;
	return is_old(claims->now_ms, claim->since_ms);
}

static void look_at_all(struct claims *claims, struct store_txn *txn)
{
	while (!claims->found &&
	       mailgroup_claim_next(txn, &claims->next_target,
				    &claims->next_slot, &claims->claim)) {
		claims->found = is_due(claims, txn, &claims->claim);
		claims->waits |= !claims->found;
		uidset_fini(&claims->claim.uids);
	}
}

static void looked(struct task *task)
{
	struct claims *claims = container_of(task, struct claims, task);

	if (claims->found && !claims->stopped) {
		run(claims);
		return;
	}
	group_next(claims);
}

/* On a worker. */
static void look(struct task *task)
{
	struct claims *claims = container_of(task, struct claims, task);
	struct store_env *env = replica_env(claims->group->replica);
	struct store_txn *txn;

	if (env && store_read_begin(env, &txn) == ERR_NONE) {
		look_at_all(claims, txn);
		claims->failed |= store_txn_error(txn) != ERR_NONE;
		store_end(&txn);
	} else {
		claims->failed = true;
	}
	task_post(claims->home, task, looked);
}

static void look_on(struct claims *claims)
{
	claims->found = false;
	task_post(io_pool_executor(claims->node->pool), &claims->task, look);
}

/* ---- a round ---- */

static void caught_up(struct read_index *read)
{
	struct claims *claims = read->owner;

	if (!read->err) {
		claims->next_target = 0;
		claims->next_slot = 0;
		look_on(claims);
		return;
	}
	claims->failed = true;
	group_next(claims);
}

static bool leads(const struct node_group *group)
{
	struct replica_status status;

	replica_get_status(group->replica, &status);
	return status.leader && !trust_only_votes(group->node);
}

/* The next one that this node leads. */
static bool find_group(struct claims *claims)
{
	while (claims->place < claims->node->group_count) {
		claims->group = node_group(claims->node, claims->place++);
		if (leads(claims->group))
			return true;
	}
	return false;
}

static void group_next(struct claims *claims)
{
	if (claims->stopped || !find_group(claims)) {
		round_end(claims);
		return;
	}
	claims->read = (struct read_index){
		.home = claims->home,
		.owner = claims,
	};
	replica_read_index(claims->group->replica, &claims->read, caught_up);
}

static void round_begin(struct claims *claims)
{
	claims->busy = true;
	claims->again = false;
	claims->failed = false;
	claims->waits = false;
	id_set_fini(&claims->called);
	claims->called = claims->callers;
	claims->callers = (struct id_set){ 0 };
	claims->now_ms = node_time_ms(claims->node);
	claims->place = 1; /* behind the directory */
	group_next(claims);
}

static void fired(struct timer *timer)
{
	struct claims *claims = container_of(timer, struct claims, timer);

	if (!claims->stopped && !claims->busy)
		round_begin(claims);
}

static void woken(struct task *task)
{
	struct claims *claims = container_of(task, struct claims, wake);

	__atomic_store_n(&claims->waking, 0u, __ATOMIC_SEQ_CST);
	claims->again = claims->busy;
	if (claims->stopped || claims->busy)
		return;
	timer_stop(io_loop_timers(claims->node->main), &claims->timer);
	round_begin(claims);
}

void claims_wake(struct claims *claims)
{
	if (__atomic_exchange_n(&claims->waking, 1u, __ATOMIC_SEQ_CST))
		return;
	task_post(claims->home, &claims->wake, woken);
}

void claims_called(struct claims *claims, uint32_t node)
{
	id_set_add(&claims->callers, node);
	claims_wake(claims);
}

/* ---- calling others ---- */

struct call {
	struct task task;
	struct node *node;
};

/* Who leads may be this very node: its copy was not there a moment ago. */
static void call_own(struct task *task)
{
	struct call *call = container_of(task, struct call, task);
	struct node *node = call->node;

	if (!node->stopping && node->claims)
		claims_called(node->claims, node->identity.node);
	mem_free(call);
}

void claims_call(struct node *node)
{
	struct call *call = mem_zalloc(1, sizeof(*call));

	call->node = node;
	node_peers_tell(node, 0, TOLD_CLAIM, SLICE_NONE);
	task_post(io_loop_executor(node->main), &call->task, call_own);
}

/* ---- life ---- */

static void on_leading(void *arg, const struct node_event *event unused_arg)
{
	claims_wake(arg);
}

struct claims *claims_new(struct node *node)
{
	struct claims *claims = mem_zalloc(1, sizeof(*claims));

	claims->node = node;
	claims->home = io_loop_executor(node->main);
	claims->retry_ms = CLAIMS_FIRST_MS;
	timer_init(&claims->timer, fired);
	timer_set(io_loop_timers(node->main), &claims->timer, CLAIMS_FIRST_MS);
	node_subscribe(&node->events, NODE_EVENT_LEADING, on_leading, claims);
	return claims;
}

void claims_stop(struct claims *claims)
{
	claims->stopped = true;
	timer_stop(io_loop_timers(claims->node->main), &claims->timer);
}

bool claims_is_busy(const struct claims *claims)
{
	return claims->busy;
}

void claims_free(struct claims **claimsp)
{
	struct claims *claims = *claimsp;

	*claimsp = NULL;
	claims_stop(claims);
	id_set_fini(&claims->callers);
	id_set_fini(&claims->called);
	mem_free(claims);
}

/* ---- for people ---- */

void claims_count(struct store_txn *txn, uint64_t now_ms,
		  struct claims_count *count_r)
{
	struct mailgroup_open_claim claim;
	uint32_t group = 0;
	uint32_t slot = 0;

	*count_r = (struct claims_count){ 0 };
	while (mailgroup_claim_next(txn, &group, &slot, &claim)) {
		count_r->open++;
		count_r->messages += uidset_size(&claim.uids);
		if (now_ms > claim.since_ms &&
		    now_ms - claim.since_ms >= CLAIMS_LONG_MS)
			count_r->open_long++;
		uidset_fini(&claim.uids);
	}
}
