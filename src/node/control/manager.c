/*
 * From plans to changes, one round after another.
 *
 * LOOK (worker): what is recorded -> what is reported -> the plan -> for each
 * step in turn: RECORD: a command of the directory, or ORDER: a message to the
 * group's leader, which may be this node -> the round ends
 *
 * Failures: a command that is refused (somebody was faster) and an order that
 * is lost or refused leave things as they are: the next round sees it. An
 * order is not repeated before its effect could have been reported.
 */
#include "node/control/manager.h"

#include <string.h>

#include "base/arena.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/accounts/password_index.h"
#include "cluster/plan/order.h"
#include "cluster/plan/plan.h"
#include "cluster/plan/report.h"
#include "node/control/last_copy.h"
#include "raft/replica/replica_member.h"
#include "node/core/node.h"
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
	struct node *node;
	struct executor *home;
	struct timer timer;
	struct task task;
	bool busy;
	bool stopped;
	bool leads;
	uint64_t leads_since_ms;
	uint64_t term;         /* of the directory, when the round began */
	uint64_t current_term; /* the last in which the tables were confirmed */
	struct read_index read;
	bool hurried; /* the next round does not wait for MANAGER_MS */
	uint64_t ended_ms;
	uint64_t alert_until_ms;

	/* this round */
	struct arena arena;
	struct plan_cluster cluster;
	struct plan plan;
	enum err err;
	unsigned next; /* step */
	bool fills;    /* the index of application passwords is unfinished */
	struct proposal proposal;

	struct pending_order *pending;
	size_t pending_count;
	struct orders *orders;
	struct last_copy_replies last_copies;
};

static uint64_t now_ms(const struct manager *manager)
{
	return clock_mono_ms(io_loop_clock(manager->node->main));
}

/* ---- when a round starts ---- */

static void schedule(struct manager *manager)
{
	uint64_t since = now_ms(manager) - manager->ended_ms;
	uint64_t gap = MANAGER_GAP_MS + manager->plan.count;

	if (manager->stopped || manager->busy)
		return;
	if (!manager->hurried || gap > MANAGER_MS)
		gap = timer_repeat_ms(manager->ended_ms, MANAGER_MS);
	timer_set(io_loop_timers(manager->node->main), &manager->timer,
		  since < gap ? gap - since : 0);
}

static void round_end(struct manager *manager)
{
	manager->busy = false;
	manager->ended_ms = now_ms(manager);
	schedule(manager);
}

static void stay_alert(struct manager *manager)
{
	manager->alert_until_ms = now_ms(manager) + MANAGER_ALERT_MS;
}

void manager_notify(struct manager *manager, bool news)
{
	if (news)
		stay_alert(manager);
	if (manager->hurried || now_ms(manager) >= manager->alert_until_ms)
		return;
	manager->hurried = true;
	schedule(manager);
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
		.given_ms = now_ms(manager),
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
	uint64_t age = now_ms(manager) - pending->given_ms;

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

/* ---- steps ---- */

static void step_next(struct manager *manager);

static void recorded(struct proposal *proposal)
{
	struct manager *manager = proposal->owner;
	const struct plan_step *step = &manager->plan.steps[manager->next];

	if (proposal->err)
		LOG_INFO(
			"planner: %s of group %u, node %u did not complete: %s",
			plan_kind_name(step->kind), step->group, step->node,
			err_text(proposal->err));
	else
		manager_notify(manager, true);
	manager->next++;
	step_next(manager);
}

static struct buf *body_of(struct manager *manager)
{
	proposal_fini(&manager->proposal);
	proposal_init(&manager->proposal, manager->home, manager);
	return &manager->proposal.body;
}

static void record(struct manager *manager, uint16_t kind, enum err err)
{
	manager->proposal.kind = kind;
	manager->proposal.version = DIRECTORY_COMMAND_VERSION;
	if (!err) {
		replica_propose(node_directory(manager->node),
				&manager->proposal, recorded);
		return;
	}
	LOG_INFO("planner: cannot encode a step: %s", err_text(err));
	round_end(manager);
}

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

static void record_group(struct manager *manager, const struct plan_step *step)
{
	struct directory_group_put *command = mem_zalloc(1, sizeof(*command));
	struct store_env *env = replica_env(node_directory(manager->node));
	struct store_txn *txn;
	enum err err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;

	if (!err) {
		if (!directory_group_find(txn, step->group, &command->group) ||
		    command->group.epoch != step->epoch)
			err = ERR_STALE;
		if (!err)
			err = change_row(step, &command->group);
		if (!err)
			err = directory_group_put_encode(command,
							 body_of(manager));
		store_end(&txn);
	}
	mem_free(command);
	record(manager, DIRECTORY_GROUP_PUT, err);
}

static void record_new_group(struct manager *manager,
			     const struct plan_step *step)
{
	struct directory_group_put *command = mem_zalloc(1, sizeof(*command));
	struct directory_group *group = &command->group;
	const struct plan_limits *limits = &manager->cluster.limits;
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
	err = directory_group_put_encode(command, body_of(manager));
	mem_free(command);
	record(manager, DIRECTORY_GROUP_PUT, err);
}

static void record_removed(struct manager *manager,
			   const struct plan_step *step)
{
	struct directory_member_set command = {
		.fields = DIRECTORY_MEMBER_STATE,
		.member = {
			.node = step->node,
			.epoch = step->epoch,
			.state = DIRECTORY_MEMBER_REMOVED,
		},
	};

	record(manager, DIRECTORY_MEMBER_SET,
	       directory_member_set_encode(&command, body_of(manager)));
}

static void raise_level(struct manager *manager, const struct plan_step *step)
{
	struct directory_feature_raise command = { .level = step->level };

	record(manager, DIRECTORY_FEATURE_RAISE,
	       directory_feature_raise_encode(&command, body_of(manager)));
}

static void filled(struct proposal *proposal)
{
	struct manager *manager = proposal->owner;

	if (!proposal->err)
		manager_notify(manager, true);
	round_end(manager);
}

/*
 * Ends the round. A full directory accepts FEATURE_RAISE, so it is here that
 * the fill waits for space.
 */
static void fill_password_index(struct manager *manager)
{
	const struct directory_feature_raise command = {
		.level = manager->cluster.feature_level
	};
	struct replica *directory = node_directory(manager->node);
	struct replica_status status;

	replica_get_status(directory, &status);
	if (status.full ||
	    directory_feature_raise_encode(&command, body_of(manager))) {
		round_end(manager);
		return;
	}
	manager->proposal.kind = DIRECTORY_FEATURE_RAISE;
	manager->proposal.version = DIRECTORY_COMMAND_VERSION;
	replica_propose(directory, &manager->proposal, filled);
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
	if (leader == manager->node->identity.node)
		orders_take(manager->orders, &order);
	else if (leader)
		orders_send(manager->orders, leader, &order);
}

static bool is_order(enum plan_kind kind)
{
	return kind >= PLAN_RAFT_ADD;
}

static void step_run(struct manager *manager, const struct plan_step *step)
{
	if (step->kind == PLAN_GROUP_NEW)
		record_new_group(manager, step);
	else if (step->kind == PLAN_MEMBER_REMOVED)
		record_removed(manager, step);
	else if (step->kind == PLAN_FEATURE_RAISE)
		raise_level(manager, step);
	else
		record_group(manager, step);
}

static void step_next(struct manager *manager)
{
	while (manager->next < manager->plan.count && !manager->stopped) {
		const struct plan_step *step =
			&manager->plan.steps[manager->next];

		if (step->kind != PLAN_NOTHING)
			LOG_INFO("planner: %s: %s", plan_kind_name(step->kind),
				 step->why);
		if (step->kind != PLAN_NOTHING && !is_order(step->kind)) {
			step_run(manager, step); /* goes on here */
			return;
		}
		if (step->kind != PLAN_NOTHING)
			give_order(manager, step);
		manager->next++;
	}
	if (manager->fills && !manager->stopped)
		fill_password_index(manager);
	else
		round_end(manager);
}

/* ---- LOOK ---- */

static void hold_last_copies(struct manager *manager)
{
	for (unsigned i = 0; i < manager->plan.count; i++)
		if (!last_copy_allows(manager->node, &manager->last_copies,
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

static void loaded(struct task *task)
{
	struct manager *manager = container_of(task, struct manager, task);

	if (manager->err || manager->stopped) {
		round_end(manager);
		return;
	}
	reports_fill(manager->node->reports, &manager->cluster,
		     manager->leads_since_ms, &manager->arena);
	mark_pending(manager);
	plan_make(&manager->cluster, &manager->plan, &manager->arena);
	hold_last_copies(manager);
	manager->next = 0;
	step_next(manager);
}

static void load(struct task *task)
{
	struct manager *manager = container_of(task, struct manager, task);
	struct store_env *env = replica_env(node_directory(manager->node));
	struct store_txn *txn;

	manager->err = ERR_UNAVAILABLE;
	if (env && store_read_begin(env, &txn) == ERR_NONE) {
		manager->err =
			plan_load(&manager->cluster, txn, &manager->arena);
		manager->fills = password_index_is_filling(txn);
		store_end(&txn);
	}
	task_post(manager->home, task, loaded);
}

/* `init` records the first groups one by one: none of them is missing. */
static bool leads_directory(struct manager *manager)
{
	struct replica_status status;

	if (!manager->node->identity.ready)
		return false;
	replica_get_status(node_directory(manager->node), &status);
	if (status.leader && !manager->leads)
		manager->leads_since_ms = now_ms(manager);
	manager->leads = status.leader;
	manager->term = status.term;
	return manager->leads;
}

static void look(struct manager *manager)
{
	arena_clear(&manager->arena);
	task_post(io_pool_executor(manager->node->pool), &manager->task, load);
}

static void confirmed(struct read_index *read)
{
	struct manager *manager = read->owner;

	if (read->err || manager->stopped) {
		round_end(manager);
		return;
	}
	manager->current_term = manager->term;
	look(manager);
}

/*
 * A new leader may not have applied the entries of earlier terms yet. After a
 * crash its tables can be as old as the last checkpoint.
 */
static void confirm(struct manager *manager)
{
	manager->read =
		(struct read_index){ .home = manager->home, .owner = manager };
	replica_read_index(node_directory(manager->node), &manager->read,
			   confirmed);
}

static void fired(struct timer *timer)
{
	struct manager *manager = container_of(timer, struct manager, timer);

	manager->hurried = false;
	if (!leads_directory(manager)) {
		manager->pending_count = 0;
		round_end(manager);
		return;
	}
	manager->busy = true;
	if (manager->current_term == manager->term)
		look(manager);
	else
		confirm(manager);
}

/* ---- life ---- */

/* Who has no vote in the directory cannot lead it, so he manages nothing. */
static bool may_order(const struct manager *manager, uint32_t node)
{
	struct replica_conf *conf = mem_zalloc(1, sizeof(*conf));
	bool may = false;

	replica_get_conf(node_directory(manager->node), conf);
	for (unsigned i = 0; i < conf->count; i++)
		may |= conf->servers[i].raft_id >> 32 == node &&
		       conf->servers[i].role == REPLICA_VOTER;
	mem_free(conf);
	return may;
}

void manager_order(struct manager *manager, uint32_t node, struct slice octets)
{
	struct order order;

	if (manager->stopped)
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

struct manager *manager_new(struct node *node)
{
	struct manager *manager = mem_zalloc(1, sizeof(*manager));

	manager->node = node;
	manager->home = io_loop_executor(node->main);
	manager->orders = orders_new(node);
	manager->ended_ms = now_ms(manager);
	proposal_init(&manager->proposal, manager->home, manager);
	timer_init(&manager->timer, fired);
	timer_set(io_loop_timers(node->main), &manager->timer, MANAGER_MS);
	return manager;
}

void manager_stop(struct manager *manager)
{
	manager->stopped = true;
	timer_stop(io_loop_timers(manager->node->main), &manager->timer);
}

bool manager_is_busy(const struct manager *manager)
{
	return manager->busy || orders_are_busy(manager->orders);
}

void manager_free(struct manager **managerp)
{
	struct manager *manager = *managerp;

	*managerp = NULL;
	orders_free(&manager->orders);
	proposal_fini(&manager->proposal);
	arena_fini(&manager->arena);
	last_copy_forget(&manager->last_copies);
	mem_free(manager->pending);
	mem_free(manager);
}
