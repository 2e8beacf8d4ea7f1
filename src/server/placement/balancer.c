/*
 * A job of the directory's leader: records the moves of replicas that should
 * begin, and deletes those that have ended (docs/design/placement.md). The
 * planner carries them out, and checks each again before every step.
 */
#include "base/fault.h"
#include "base/log.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/plan/balance/balance.h"
#include "cluster/plan/plan_move.h"
#include "node/control/manager.h"
#include "node/control/reports.h"
#include "node/core/node_peers.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/upkeep.h"
#include "server/placement/placement.h"

#define ROUND_MS 1000
#define BUSY_ROUND_MS 250

/* Operators add or label several nodes in a row. */
#define QUIET_MS 60000

/* After `rebalance`, until the new sizes have arrived. */
#define REQUEST_MS (5 * PLACEMENT_REPORT_MS / 2)

struct balancer {
	struct job job;
	uint64_t term;         /* of the directory, when the round began */
	uint64_t current_term; /* the last in which the tables were confirmed */

	/* When moves may begin. */
	uint64_t members_epoch;
	uint64_t members_quiet_ms;
	uint64_t users_quiet_ms;
	uint64_t retry_ms;
	uint64_t request_ms; /* 0: there is no request */

	/* This round. */
	struct arena arena;
	struct plan_cluster cluster;
	struct placement_switches switches;
	uint64_t intents_after;
	bool users_move;
	bool is_known;
	bool is_settled;
	bool may_begin;
	enum balance_reason least;
	struct balance plan;
	unsigned beginning;
	unsigned recorded; /* moves, with those that end or begin now */
	unsigned at;
};

enum {
	CONFIRM,
	LOAD,
	CHOOSE_VOTERS,
	PLAN,
	END_MOVES,
	BEGIN_MOVES,
	REPORT
};

static uint64_t after_quiet_ms(const struct balancer *b)
{
	return job_now_ms(&b->job) + TUNED(placement_quiet_ms, QUIET_MS);
}

static bool is_on(const struct balancer *b)
{
	return b->switches.automatic || b->switches.requested;
}

static struct flow_next confirm(struct flow *flow)
{
	struct balancer *b = flow->owner;
	struct replica_status status;

	b->recorded = 0;
	replica_get_status(node_directory(flow->node), &status);
	if (!status.leader || !flow->node->identity.ready)
		return flow_end(flow, ERR_NOT_LEADER);
	b->term = status.term;
	return b->term == b->current_term ? flow_go(flow, LOAD)
					  : flow_read_index(flow, 0, LOAD);
}

static enum err read_directory(struct flow *flow, struct store_txn *txn)
{
	struct balancer *b = flow->owner;
	struct directory_move moves[DIRECTORY_MOVES_MAX];

	b->switches = placement_read_switches(txn);
	b->users_move = directory_moves(txn, &b->intents_after, moves) > 0;
	return plan_load(&b->cluster, txn, &b->arena);
}

static struct flow_next load(struct flow *flow)
{
	struct balancer *b = flow->owner;

	if (b->current_term != b->term)
		b->request_ms = 0;
	b->current_term = b->term;
	arena_clear(&b->arena);
	return flow_read_on_pool(flow, 0, read_directory, CHOOSE_VOTERS);
}

static struct flow_next choose_voters(struct flow *flow)
{
	struct balancer *b = flow->owner;
	bool three = plan_wants_three_voters(&b->cluster,
					     is_on(b) && !b->switches.paused);

	if (three == b->cluster.three_voters)
		return flow_go(flow, PLAN);
	b->cluster.three_voters = three;
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT,
			    placement_setting_encode(PLACEMENT_THREE_VOTERS,
						     three ? "yes" : "",
						     flow_command(flow)),
			    PLAN);
}

/* ---- PLAN ---- */

/* While users move, sizes change, so only the urgent moves begin. */
static void check_times(struct balancer *b)
{
	uint64_t now = job_now_ms(&b->job);

	for (unsigned i = 0; i < b->cluster.member_count; i++) {
		if (b->cluster.members[i].epoch <= b->members_epoch)
			continue;
		b->members_epoch = b->cluster.members[i].epoch;
		b->members_quiet_ms = after_quiet_ms(b);
	}
	if (b->users_move)
		b->users_quiet_ms = after_quiet_ms(b);
	if (!b->switches.requested)
		b->request_ms = 0;
	else if (b->request_ms == 0)
		b->request_ms = now + REQUEST_MS;
	b->may_begin =
		is_on(b) && !b->switches.paused && now >= b->retry_ms &&
		now >= (b->request_ms ? b->request_ms : b->members_quiet_ms);
	b->least = b->users_move || (!b->request_ms && now < b->users_quiet_ms)
			   ? BALANCE_LEADER_ZONE
			   : BALANCE_EVEN;
}

static enum err plan_work(struct flow *flow)
{
	struct balancer *b = flow->owner;

	b->is_settled = balance_is_settled(&b->cluster, &b->arena);
	balance_plan(&b->cluster, &b->arena, &b->plan);
	if (b->may_begin && b->is_known && b->is_settled)
		b->beginning = balance_choose(&b->cluster, &b->plan, b->least,
					      &b->arena);
	return ERR_NONE;
}

static struct flow_next plan(struct flow *flow)
{
	struct balancer *b = flow->owner;

	b->is_known = placement_fill(flow->node, &b->cluster, &b->arena) ||
		      b->cluster.member_count == 1;
	b->beginning = 0;
	b->at = 0;
	check_times(b);
	return flow_on_pool(flow, plan_work, END_MOVES);
}

/* ---- END_MOVES and BEGIN_MOVES ---- */

/* True once the source has closed its replica; its node then sweeps. */
static bool source_has_left(struct node *node, const struct plan_group *group)
{
	uint32_t source = (uint32_t)(group->move_from >> 32);
	struct report_group report;

	if (reports_find(node->reports, group->group, group->move_from,
			 &report))
		return false;
	if (source == node->identity.node)
		upkeep_sweep_soon(node->upkeep);
	else
		node_peers_tell(node, source, TOLD_SWEEP, SLICE_NONE);
	return true;
}

static bool move_ends(struct balancer *b, const struct plan_group *group)
{
	if (!plan_recorded_at(group, (uint32_t)(group->move_from >> 32)))
		return source_has_left(b->job.node, group);
	if (!plan_move_source(&b->cluster, group) ||
	    (!is_on(b) && !plan_move_is_decided(group)))
		return true;
	if (plan_move_is_valid(&b->cluster, group))
		return false;
	LOG_WARN("placement: group %u: giving up the move to node %u: a node "
		 "has failed, is full or was changed",
		 group->group, group->move_to);
	b->retry_ms = after_quiet_ms(b);
	return true;
}

static struct flow_next record(struct flow *flow, uint32_t group, uint64_t from,
			       uint32_t to, unsigned next)
{
	struct balancer *b = flow->owner;

	b->recorded++;
	return flow_propose(
		flow, 0, DIRECTORY_SETTING_PUT,
		placement_move_encode(group, from, to, flow_command(flow)),
		next);
}

static struct flow_next end_moves(struct flow *flow)
{
	struct balancer *b = flow->owner;

	while (b->at < b->cluster.group_count) {
		const struct plan_group *group = &b->cluster.groups[b->at++];

		if (group->move_from == 0)
			continue;
		if (move_ends(b, group))
			return record(flow, group->group, 0, 0, END_MOVES);
		b->recorded++;
	}
	b->at = 0;
	return flow_go(flow, BEGIN_MOVES);
}

static struct flow_next begin_moves(struct flow *flow)
{
	struct balancer *b = flow->owner;

	while (b->at < b->plan.count) {
		const struct balance_move *move = &b->plan.moves[b->at++];

		if (!move->begins)
			continue;
		PROBE("placement: a move begins");
		LOG_INFO("placement: group %u: moving a %s off node %u (%s)",
			 move->group, move->vote_only ? "vote" : "replica",
			 move->from, balance_reason_text(move->reason));
		return record(flow, move->group, move->raft_id, move->to,
			      BEGIN_MOVES);
	}
	if (b->beginning > 0)
		manager_notify(flow->node->manager, true);
	return flow_go(flow, REPORT);
}

/* ---- REPORT ---- */

/* Moves under way that wait for a node. */
static unsigned count_stuck(const struct balancer *b)
{
	unsigned count = 0;

	for (unsigned i = 0; i < b->plan.under_way; i++) {
		const struct plan_group *group =
			plan_group_find(&b->cluster, b->plan.moves[i].group);
		bool is_stuck = group->leader == 0 ||
				(group->move_to &&
				 !plan_is_heard(&b->cluster, group->move_to));

		for (unsigned j = 0; j < group->replica_count; j++)
			is_stuck |=
				plan_is_recorded_voter(&group->replicas[j]) &&
				group->replicas[j].raft_id !=
					group->move_from &&
				!plan_is_heard(&b->cluster,
					       group->replicas[j].node);
		count += is_stuck;
	}
	return count;
}

static enum placement_state state_of(const struct balancer *b)
{
	if (b->recorded > count_stuck(b))
		return PLACEMENT_MOVING;
	if (b->plan.count == 0 && b->is_known && b->is_settled)
		return PLACEMENT_AT_REST;
	if (!is_on(b) || b->switches.paused)
		return PLACEMENT_HELD;
	if (job_now_ms(&b->job) < b->retry_ms)
		return PLACEMENT_ABANDONED;
	if (!b->may_begin || !b->is_settled || b->least != BALANCE_EVEN)
		return PLACEMENT_SETTLING;
	return PLACEMENT_BLOCKED;
}

static struct flow_next report(struct flow *flow)
{
	const struct balancer *b = flow->owner;
	const struct placement_progress progress = {
		.state = state_of(b),
		.moves = b->plan.count,
		.under_way = b->plan.under_way + b->beginning,
		.bytes = b->plan.bytes,
	};

	placement_set_progress(flow->node, progress);
	if (progress.state != PLACEMENT_AT_REST || !b->switches.requested ||
	    !b->may_begin)
		return flow_end(flow, ERR_NONE);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT,
			    placement_setting_encode(PLACEMENT_REQUESTED, "",
						     flow_command(flow)),
			    FLOW_DONE);
}

static const struct flow_step steps[] = {
	[CONFIRM] = { "confirm the leadership", confirm, THEN(LOAD) },
	[LOAD] = { "read the directory", load, THEN(CHOOSE_VOTERS) },
	[CHOOSE_VOTERS] = { "record the number of voters", choose_voters,
			    THEN(PLAN) },
	[PLAN] = { "plan the moves", plan, THEN(END_MOVES) },
	[END_MOVES] = { "delete a move", end_moves,
			THEN(END_MOVES, BEGIN_MOVES) },
	[BEGIN_MOVES] = { "record a move", begin_moves,
			  THEN(BEGIN_MOVES, REPORT) },
	[REPORT] = { "report the progress", report, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the balancer", steps);

/* ---- the job ---- */

/* Otherwise another node's balancer reports the progress. */
static bool leads(struct job *job)
{
	if (node_leads(job->node, 0))
		return true;
	placement_set_progress(job->node, (struct placement_progress){ 0 });
	return false;
}

static void end_round(struct job *job)
{
	if (job->err)
		placement_set_progress(job->node,
				       (struct placement_progress){ 0 });
}

static uint64_t round_ms(struct job *job)
{
	const struct balancer *b = job->state;
	bool is_busy = !job->err && (b->recorded > 0 || b->switches.requested);

	return (is_busy ? BUSY_ROUND_MS : ROUND_MS) +
	       b->cluster.group_count / BUSY_ROUND_MS * BUSY_ROUND_MS;
}

static void balancer_fini(struct job *job)
{
	struct balancer *b = job->state;

	arena_fini(&b->arena);
}

const struct job_type balancer_job = {
	.name = "balancer",
	JOB_STATE(struct balancer),
	.table = &table,
	.is_wanted = leads,
	.period_ms = round_ms,
	.gather_ms = ROUND_MS,
	.end = end_round,
	.fini = balancer_fini,
};
