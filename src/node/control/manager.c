/*
 * The planner's job (manager.h). A run makes a plan from what is recorded and
 * reported. Each step of that is a command of the directory, or an order to the
 * group's leader, which may be this node.
 *
 * Failures: a command that is refused (somebody was faster) and an order that
 * is lost or refused leave things as they are: the next round sees it. An
 * order is not repeated before its effect could have been reported.
 */
#include "node/control/manager.h"

#include "base/arena.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/accounts/password_index.h"
#include "cluster/plan/order.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/report.h"
#include "cluster/directory/xref.h"
#include "node/control/last_copy.h"
#include "node/flow/job.h"
#include "raft/replica/replica_member.h"
#include "node/control/orders.h"
#include "node/control/reports.h"

#define MANAGER_MS 500 /* between two rounds while nothing happens */

/*
 * The least time between two rounds. A round plans all groups, so each of them
 * adds a millisecond.
 */
#define MANAGER_GAP_MS 10

/* For this long after a step or news, every report starts a round. */
#define MANAGER_ALERT_MS 1000

/* The least time between two transfers of leadership. */
#define TRANSFER_GAP_MS 250

/* An order's effect is reported within this, if it has one. */
#define ORDER_PATIENCE_MS 3000

/* Groups whose orders are remembered. */
#define PENDING_MAX DIRECTORY_GROUPS_MAX

struct pending_order {
	uint32_t group;
	uint64_t config_index; /* that it was decided on */
	uint64_t given_ms;
	enum plan_kind kind;
	uint64_t raft_id;
	uint32_t level;
};

struct manager {
	struct job job;
	bool leads;
	uint64_t leads_since_ms;
	uint64_t term;         /* of the directory, when the round began */
	uint64_t current_term; /* the last in which the tables were confirmed */
	bool hurried;          /* the next round does not wait for MANAGER_MS */
	uint64_t alert_until_ms;

	/* this round */
	struct arena arena;
	struct plan_cluster cluster;
	struct plan plan;
	unsigned next; /* step */
	bool fills;    /* an index of passwords or of users is unfinished */

	struct pending_order *pending;
	size_t pending_count;
	struct orders *orders;
	struct last_copy_replies last_copies;
};

enum {
	CONFIRM,
	LOAD,
	PLAN,
	ACT,
	RECORDED,
	FILLED
};

/* ---- when a round starts ---- */

static void run_after_gap(struct manager *manager, uint64_t rested_ms)
{
	uint64_t gap = MANAGER_GAP_MS + manager->plan.count;

	job_run_within(&manager->job, rested_ms < gap ? gap - rested_ms : 0);
}

static void stay_alert(struct manager *manager)
{
	manager->alert_until_ms = job_now_ms(&manager->job) + MANAGER_ALERT_MS;
}

void manager_notify(struct manager *manager, bool news)
{
	if (news)
		stay_alert(manager);
	if (!manager->leads ||
	    job_now_ms(&manager->job) >= manager->alert_until_ms)
		return;
	if (manager->job.phase == JOB_RUNNING)
		manager->hurried = true;
	else
		run_after_gap(manager, job_now_ms(&manager->job) -
					       manager->job.ended_ms);
}

/* ---- orders that are under way ---- */

static struct pending_order *pending_find(struct manager *manager,
					  uint32_t group)
{
	for (size_t i = 0; i < manager->pending_count; i++)
		if (manager->pending[i].group == group)
			return &manager->pending[i];
	return NULL;
}

static void pending_put(struct manager *manager, const struct plan_step *step)
{
	struct pending_order *pending = pending_find(manager, step->group);

	if (!pending) {
		if (manager->pending_count == PENDING_MAX)
			return;
		manager->pending = mem_realloc(manager->pending,
					       (manager->pending_count + 1) *
						       sizeof(*pending));
		pending = &manager->pending[manager->pending_count++];
	}
	*pending = (struct pending_order){
		.group = step->group,
		.config_index = step->config_index,
		.given_ms = job_now_ms(&manager->job),
		.kind = step->kind,
		.raft_id = step->raft_id,
		.level = step->level,
	};
}

/* Its effect has been reported, or it had none. */
static bool pending_is_over(struct manager *manager,
			    const struct pending_order *pending)
{
	const struct plan_group *group =
		plan_group_find(&manager->cluster, pending->group);
	uint64_t age = job_now_ms(&manager->job) - pending->given_ms;

	if (age >= ORDER_PATIENCE_MS || !group)
		return true;
	if (pending->kind == PLAN_GROUP_LEVEL &&
	    group->feature_level >= pending->level)
		return true;
	if (pending->kind == PLAN_TRANSFER &&
	    group->leader == pending->raft_id && age >= TRANSFER_GAP_MS)
		return true;
	return group->config_index > pending->config_index &&
	       group->config_committed;
}

static void mark_pending(struct manager *manager)
{
	size_t kept = 0;

	for (size_t i = 0; i < manager->pending_count; i++) {
		struct pending_order *pending = &manager->pending[i];

		if (pending_is_over(manager, pending))
			continue;
		plan_group_find(&manager->cluster, pending->group)->busy = true;
		manager->cluster.transferring |= pending->kind == PLAN_TRANSFER;
		manager->pending[kept++] = *pending;
	}
	manager->pending_count = kept;
}

/* ---- commands of the directory ---- */

/* The row as this node has it, changed as the step says. */
static enum err change_row(const struct plan_step *step,
			   struct directory_group *row)
{
	struct directory_replica *replica =
		directory_group_replica(row, step->raft_id);

	if (step->kind == PLAN_RECORD_ADD) {
		if (row->replica_count == DIRECTORY_REPLICAS_MAX)
			return ERR_LIMIT;
		row->replicas[row->replica_count++] =
			(struct directory_replica){
				.node = step->node,
				.role = step->role,
				.state = DIRECTORY_REPLICA_JOINING,
			};
		return ERR_NONE;
	}
	if (!replica)
		return ERR_STALE;
	if (step->kind == PLAN_RECORD_SERVE)
		replica->state = DIRECTORY_REPLICA_SERVING;
	else if (step->kind == PLAN_RECORD_ROLE)
		replica->role = step->role;
	else
		*replica = row->replicas[--row->replica_count];
	return ERR_NONE;
}

static enum err encode_change(struct flow *flow, struct store_txn *txn)
{
	const struct manager *manager = flow->owner;
	const struct plan_step *step = &manager->plan.steps[manager->next];
	struct directory_group_put *command = mem_zalloc(1, sizeof(*command));
	enum err err = ERR_STALE;

	if (directory_group_find(txn, step->group, &command->group) &&
	    command->group.epoch == step->epoch)
		err = change_row(step, &command->group);
	if (!err)
		err = directory_group_put_encode(command, flow_command(flow));
	mem_free(command);
	return err;
}

static enum err encode_new_group(const struct plan_limits *limits,
				 const struct plan_step *step, struct buf *out)
{
	struct directory_group_put *command = mem_zalloc(1, sizeof(*command));
	struct directory_group *group = &command->group;
	enum err err;

	command->add = true;
	group->wanted = limits->wanted;
	group->zone = limits->zone;
	group->weight = limits->weight;
	group->replica_count = 1;
	group->replicas[0] = (struct directory_replica){
		.node = step->node,
		.role = DIRECTORY_REPLICA_VOTER,
		.state = DIRECTORY_REPLICA_JOINING,
	};
	err = directory_group_put_encode(command, out);
	mem_free(command);
	return err;
}

static struct flow_next record(struct flow *flow, const struct plan_step *step)
{
	const struct manager *manager = flow->owner;
	const struct directory_feature_raise raise = { .level = step->level };
	const struct directory_member_set removal = {
		.fields = DIRECTORY_MEMBER_STATE,
		.member.node = step->node,
		.member.epoch = step->epoch,
		.member.state = DIRECTORY_MEMBER_REMOVED,
	};
	uint16_t kind = DIRECTORY_GROUP_PUT;
	enum err err;

	if (step->kind == PLAN_MEMBER_REMOVED) {
		kind = DIRECTORY_MEMBER_SET;
		err = directory_member_set_encode(&removal, flow_command(flow));
	} else if (step->kind == PLAN_FEATURE_RAISE) {
		kind = DIRECTORY_FEATURE_RAISE;
		err = directory_feature_raise_encode(&raise,
						     flow_command(flow));
	} else if (step->kind == PLAN_GROUP_NEW) {
		err = encode_new_group(&manager->cluster.limits, step,
				       flow_command(flow));
	} else {
		err = flow_read(flow, 0, encode_change);
	}
	if (!err)
		return flow_propose_at(flow, node_directory(flow->node), kind,
				       err, RECORDED);
	LOG_INFO("planner: cannot encode a step: %s", err_text(err));
	return flow_end(flow, err);
}

/*
 * Ends the round. A full directory accepts FEATURE_RAISE, so it is here that
 * the fill waits for space.
 */
static struct flow_next fill_indexes(struct flow *flow)
{
	const struct manager *manager = flow->owner;
	const struct directory_feature_raise command = {
		.level = manager->cluster.feature_level
	};
	struct replica *directory = node_directory(flow->node);
	struct replica_status status;

	replica_get_status(directory, &status);
	if (!manager->fills || status.full)
		return flow_end(flow, ERR_NONE);
	return flow_propose_at(
		flow, directory, DIRECTORY_FEATURE_RAISE,
		directory_feature_raise_encode(&command, flow_command(flow)),
		FILLED);
}

/* ---- orders ---- */

/*
 * Raft refuses a second server with one address. A node's name is none: the
 * replica of who had it before may still be in the group.
 */
static struct slice address_of(struct manager *manager,
			       const struct plan_step *step)
{
	const struct plan_member *member =
		plan_member_find(&manager->cluster, step->node);
	struct slice name = member ? member->name : SLICE_NONE;

	return slice_str(arena_printf(&manager->arena, "%.*s/%llx",
				      SLICE_FMT(name),
				      (unsigned long long)step->raft_id));
}

static struct order order_of(struct manager *manager,
			     const struct plan_step *step)
{
	struct order order = {
		.group = step->group,
		.raft_id = step->raft_id,
		.config_index = step->config_index,
		.level = step->level,
	};

	switch ((int)step->kind) {
	case PLAN_RAFT_ADD:
		order.kind = ORDER_ADD;
		order.address = address_of(manager, step);
		break;
	case PLAN_RAFT_ASSIGN:
		order.kind = step->replaces ? ORDER_SWAP : ORDER_ASSIGN;
		order.replaces = step->replaces;
		order.vote = step->vote == PLAN_VOTE_VOTER ? REPORT_VOTE_VOTER
			     : step->vote == PLAN_VOTE_STANDBY
				     ? REPORT_VOTE_STANDBY
				     : REPORT_VOTE_SPARE;
		break;
	case PLAN_RAFT_REMOVE:
		order.kind = ORDER_REMOVE;
		break;
	case PLAN_TRANSFER:
		order.kind = ORDER_TRANSFER;
		break;
	default:
		order.kind = ORDER_LEVEL;
		break;
	}
	return order;
}

static void give_order(struct manager *manager, const struct plan_step *step)
{
	const struct plan_group *group =
		plan_group_find(&manager->cluster, step->group);
	struct order order = order_of(manager, step);
	uint32_t leader = group ? (uint32_t)(group->leader >> 32) : 0;

	pending_put(manager, step);
	stay_alert(manager);
	if (leader == manager->job.node->identity.node)
		orders_take(manager->orders, &order);
	else if (leader)
		orders_send(manager->orders, leader, &order);
}

/* ---- a round ---- */

static void hold_last_copies(struct manager *manager)
{
	for (unsigned i = 0; i < manager->plan.count; i++)
		if (!last_copy_allows(manager->job.node, &manager->last_copies,
				      &manager->cluster,
				      &manager->plan.steps[i]))
			manager->plan.steps[i].kind = PLAN_NOTHING;
	last_copy_forget(&manager->last_copies);
}

void manager_on_last_copy(struct node *node, uint32_t from,
			  struct slice payload)
{
	last_copy_take_reply(&node->manager->last_copies, from, payload);
}

/*
 * A new leader may not have applied the entries of earlier terms yet. After a
 * crash its tables can be as old as the last checkpoint.
 */
static struct flow_next confirm(struct flow *flow)
{
	const struct manager *manager = flow->owner;

	/* `init` records the first groups one by one: none of them is missing.
	 */
	if (!flow->node->identity.ready)
		return flow_end(flow, ERR_NONE);
	if (manager->current_term == manager->term)
		return flow_go(flow, LOAD);
	return flow_read_index(flow, 0, LOAD);
}

static enum err load_cluster(struct flow *flow, struct store_txn *txn)
{
	struct manager *manager = flow->owner;

	manager->fills =
		password_index_is_filling(txn) || xref_awaits_users(txn);
	return plan_load(&manager->cluster, txn, &manager->arena);
}

static struct flow_next load(struct flow *flow)
{
	struct manager *manager = flow->owner;

	manager->current_term = manager->term;
	arena_clear(&manager->arena);
	return flow_read_on_pool(flow, 0, load_cluster, PLAN);
}

static struct flow_next make_plan(struct flow *flow)
{
	struct manager *manager = flow->owner;

	reports_fill(flow->node->reports, &manager->cluster,
		     manager->leads_since_ms, &manager->arena);
	mark_pending(manager);
	plan_make(&manager->cluster, &manager->plan, &manager->arena);
	hold_last_copies(manager);
	manager->next = 0;
	return flow_go(flow, ACT);
}

static struct flow_next act(struct flow *flow)
{
	struct manager *manager = flow->owner;

	if (manager->job.is_stopped)
		return flow_end(flow, ERR_CANCELLED);
	for (; manager->next < manager->plan.count; manager->next++) {
		const struct plan_step *step =
			&manager->plan.steps[manager->next];

		if (step->kind == PLAN_NOTHING)
			continue;
		LOG_INFO("planner: %s: %s", plan_kind_name(step->kind),
			 step->why);
		if (step->kind < PLAN_RAFT_ADD) /* the others are orders */
			return record(flow, step);
		give_order(manager, step);
	}
	return fill_indexes(flow);
}

static struct flow_next recorded(struct flow *flow)
{
	struct manager *manager = flow->owner;
	const struct plan_step *step = &manager->plan.steps[manager->next++];

	if (flow->err)
		LOG_INFO(
			"planner: %s of group %u, node %u did not complete: %s",
			plan_kind_name(step->kind), step->group, step->node,
			err_text(flow->err));
	else
		manager_notify(manager, true);
	return flow_go(flow, ACT);
}

static struct flow_next filled(struct flow *flow)
{
	manager_notify(flow->owner, true);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[CONFIRM] = { "confirm the lead", confirm, THEN(LOAD) },
	[LOAD] = { "read the directory", load, THEN(PLAN) },
	[PLAN] = { "make a plan", make_plan, THEN(ACT) },
	[ACT] = { "carry out a step", act, THEN(RECORDED, FILLED), WAITS_LONG },
	[RECORDED] = { "read the result", recorded, THEN(ACT), TAKES_ERRORS },
	[FILLED] = { "go on with the index", filled, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the planner", steps);

/* ---- orders of other nodes ---- */

/* Who has no vote in the directory cannot lead it, so he manages nothing. */
static bool may_order(const struct manager *manager, uint32_t node)
{
	struct replica_conf *conf = mem_zalloc(1, sizeof(*conf));
	bool may = false;

	replica_get_conf(node_directory(manager->job.node), conf);
	for (unsigned i = 0; i < conf->count; i++)
		may |= conf->servers[i].raft_id >> 32 == node &&
		       conf->servers[i].role == REPLICA_VOTER;
	mem_free(conf);
	return may;
}

void manager_order(struct manager *manager, uint32_t node, struct slice octets)
{
	struct order order;

	if (manager->job.is_stopped)
		return;
	if (!may_order(manager, node))
		LOG_WARN("ignoring a planner request from node %u: it is not a "
			 "voter of the directory",
			 node);
	else if (order_decode(octets, &order) == ERR_NONE)
		orders_take(manager->orders, &order);
	else
		LOG_WARN("cannot decode a planner request from node %u", node);
}

/* ---- the job ---- */

/* A witness may lead the directory, and then plans too. */
static bool leads_directory(struct job *job)
{
	struct manager *manager = job->state;
	struct replica_status status;

	replica_get_status(node_directory(job->node), &status);
	if (status.leader && !manager->leads)
		manager->leads_since_ms = job_now_ms(job);
	if (!status.leader)
		manager->pending_count = 0;
	manager->leads = status.leader;
	manager->term = status.term;
	return manager->leads;
}

static void init(struct job *job)
{
	struct manager *manager = job->state;

	job->node->manager = manager;
	manager->orders = orders_new(job->node);
}

static void end(struct job *job)
{
	struct manager *manager = job->state;

	if (manager->hurried)
		run_after_gap(manager, 0);
	manager->hurried = false;
}

static bool has_orders(struct job *job)
{
	const struct manager *manager = job->state;

	return orders_are_busy(manager->orders);
}

static void fini(struct job *job)
{
	struct manager *manager = job->state;

	orders_free(&manager->orders);
	arena_fini(&manager->arena);
	last_copy_forget(&manager->last_copies);
	mem_free(manager->pending);
}

const struct job_type manager_job = {
	.name = "planner",
	JOB_STATE(struct manager),
	.table = &table,
	.is_wanted = leads_directory,
	.first_ms = 1,
	.every_ms = MANAGER_MS,
	.is_basic = true,
	.init = init,
	.end = end,
	.is_busy = has_orders,
	.fini = fini,
};
