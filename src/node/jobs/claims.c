/*
 * The job that carries out claims that are left open (claims.h). It begins with
 * a read index, because after a start the log is still being replayed.
 *
 * A claim whose target does not answer is left open, and with it, for this run,
 * all others towards that group: a message is appended there once or never, so
 * there is no other way to find out.
 */
#include "node/jobs/claims.h"

#include "base/backoff.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "node/core/cluster_clock.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "raft/apply/slots.h"
#include "node/jobs/claim_run.h"
#include "node/core/id_set.h"
#include "node/core/node_peers.h"

#define CLAIMS_SOON_MS 500
#define CLAIMS_AGAIN_MS 10000
#define CLAIMS_OLD_MS 30000 /* its own runner had time enough */

extern const struct job_type claims_job;

struct claims {
	struct job job;
	struct id_set callers; /* nodes that wait for a claim of theirs */
	unsigned waiting_runs; /* in a row, that have left young claims */

	/* this run */
	uint64_t now_ms;
	bool waits;           /* there are claims that are not due yet */
	struct id_set called; /* `callers`, as of its beginning */
	uint32_t next_target; /* where the look goes on */
	uint32_t next_slot;
	struct mailgroup_open_claim claim; /* without its set */
	struct claim_run run;
};

enum {
	CATCH_UP,
	FIND,
	RUN
};

/* ---- which are due ---- */

/* Its client's node has no copy of the group. */
static bool is_from_afar(const struct node *node, uint32_t group,
			 uint32_t proposer)
{
	struct directory_group *row;
	struct store_txn *txn;
	bool has = false;

	if (!node_read_begin(node, 0, &txn))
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
	const struct node *node = claims->job.node;
	const struct node_group *group = claims->job.group;

	/* An earlier life of this node; it may not be registered anew yet. */
	if (proposer_node(proposer) == node->identity.node &&
	    proposer_incarnation(proposer) <
		    replica_incarnation(group->replica))
		return true;
	if (slots_registered(txn, proposer_node(proposer)) >
		    proposer_incarnation(proposer) ||
	    id_set_has(&claims->called, proposer_node(proposer)) ||
	    is_from_afar(node, group->number, proposer_node(proposer)))
		return true;
	return is_old(claims->now_ms, claim->since_ms);
}

static enum err find_due(struct flow *flow, struct store_txn *txn)
{
	struct claims *claims = flow->owner;

	while (mailgroup_claim_next(txn, &claims->next_target,
				    &claims->next_slot, &claims->claim)) {
		uidset_fini(&claims->claim.uids);
		if (is_due(claims, txn, &claims->claim))
			return ERR_NONE;
		claims->waits = true;
	}
	return ERR_END;
}

/* ---- the job ---- */

static struct flow_next catch_up(struct flow *flow)
{
	struct claims *claims = flow->owner;

	claims->next_target = 0;
	claims->next_slot = 0;
	return flow_read_index_of(flow, claims->job.group->replica, FIND);
}

static struct flow_next find(struct flow *flow)
{
	return flow_read_on_pool(flow, job_of(flow)->group->number, find_due,
				 RUN);
}

static void ran(struct claim_run *run)
{
	struct claims *claims = run->owner;

	if (run->err) {
		job_fail(&claims->job, run->err,
			 "cannot complete a MOVE to group %u: %s", run->group,
			 err_text(run->err));
		claims->next_target = run->group + 1;
		claims->next_slot = 0;
	}
	flow_resume(&claims->job.flow, ERR_NONE);
}

static struct flow_next run(struct flow *flow)
{
	struct claims *claims = flow->owner;

	claims->run = (struct claim_run){
		.node = flow->node,
		.home = flow->home,
		.owner = claims,
		.source_group = claims->job.group->number,
		.group = claims->claim.group,
		.slot = claims->claim.slot,
		.turn = claims->claim.turn,
	};
	LOG_INFO("group %u: completing an interrupted MOVE to group %u (slot "
		 "%u, turn %llu)",
		 claims->run.source_group, claims->run.group, claims->run.slot,
		 (unsigned long long)claims->run.turn);
	claim_run_start(&claims->run, ran);
	return flow_wait(FIND);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", catch_up, THEN(FIND) },
	[FIND] = { "find a claim", find, THEN(RUN) },
	[RUN] = { "carry it out", run, THEN(FIND), WAITS_LONG },
};

static const struct flow_table table = FLOW_TABLE("an open claim", steps);

static void begin(struct job *job)
{
	struct claims *claims = job->state;

	claims->waits = false;
	id_set_fini(&claims->called);
	claims->called = claims->callers;
	claims->callers = (struct id_set){ 0 };
	claims->now_ms = node_time_ms(job->node);
}

/* The proposer of a young claim may die at any moment. */
static void end(struct job *job)
{
	struct claims *claims = job->state;

	claims->waiting_runs = claims->waits ? claims->waiting_runs + 1 : 0;
	if (claims->waits && !job->err)
		job_run_within(job, backoff_ms(claims->waiting_runs,
					       CLAIMS_SOON_MS, JOB_LONGEST_MS));
}

static void fini(struct job *job)
{
	struct claims *claims = job->state;

	id_set_fini(&claims->callers);
	id_set_fini(&claims->called);
}

const struct job_type claims_job = {
	.name = "interrupted-moves",
	JOB_STATE(struct claims),
	.table = &table,
	.scope = JOB_FOR_LED_MAIL_GROUPS,
	.first_ms = CLAIMS_SOON_MS,
	.every_ms = CLAIMS_AGAIN_MS,
	.knob = "claims_again_ms",
	.wakes = JOB_ON(LEADING),
	.retry_ms = CLAIMS_SOON_MS,
	.begin = begin,
	.end = end,
	.fini = fini,
};

/* ---- calling others ---- */

void claims_called(struct node *node, uint32_t caller)
{
	struct claims *claims = job_state(node, &claims_job);

	if (!claims)
		return;
	id_set_add(&claims->callers, caller);
	job_wake(&claims->job);
}

struct call {
	struct task task;
	struct node *node;
};

/* Who leads may be this very node: its copy was not there a moment ago. */
static void call_own(struct task *task)
{
	struct call *call = container_of(task, struct call, task);
	struct node *node = call->node;

	if (!node->stopping)
		claims_called(node, node->identity.node);
	mem_free(call);
}

void claims_call(struct node *node)
{
	struct call *call = mem_zalloc(1, sizeof(*call));

	call->node = node;
	node_peers_tell(node, 0, TOLD_CLAIM, SLICE_NONE);
	task_post(io_loop_executor(node->main), &call->task, call_own);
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
