/*
 * Orders: each one a request to the replica, which tests what must be safe
 * (replica_member.h). How it ended is logged; who gave it sees the effect in
 * the reports.
 */
#include "node/control/orders.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "cluster/plan/report.h"
#include "raft/replica/replica_member.h"
#include "raft/apply/slots.h"
#include "node/core/node.h"
#include "node/core/node_peers.h"
#include "node/control/reports.h"

/* Carried out at a time: one of each group that a node may lead. */
#define ORDERS_MAX NODE_GROUPS_MAX

/* A transfer waits for its target to acknowledge the last entry. */
#define TRANSFER_RETRY_MS 20
#define TRANSFER_TRIES 10

/*
 * The demotion of a swap waits for the voters to confirm the promotion. If they
 * take longer than this, the planner finishes the move.
 */
#define SWAP_RETRY_MS 5
#define SWAP_TRIES 400

struct orders {
	struct node *node;
	unsigned count;
};

struct order_run {
	struct orders *orders;
	uint32_t group;
	enum order_kind kind;
	uint64_t raft_id;
	uint64_t replaces;
	char address[ORDER_ADDRESS_MAX + 1];
	struct replica *replica;
	struct replica_change change;
	struct proposal proposal;
	struct task task;
	struct timer retry;
	unsigned tries;
	enum err err;
};

static const char *const kind_texts[] = {
	[ORDER_ADD] = "adding replica",
	[ORDER_ASSIGN] = "changing the vote of replica",
	[ORDER_REMOVE] = "removing replica",
	[ORDER_TRANSFER] = "transferring leadership to replica",
	[ORDER_LEVEL] = "raising the feature level",
	[ORDER_SWAP] = "passing a vote to replica",
};

static void log_result(const struct order_run *run, enum err err,
		       const char *why)
{
	struct buf step = { 0 };

	buf_printf(&step, "group %u: %s", run->group, kind_texts[run->kind]);
	if (run->kind != ORDER_LEVEL)
		buf_printf(&step, " %llx", (unsigned long long)run->raft_id);
	if (err)
		LOG_INFO("%s did not complete: %s", buf_cstr(&step),
			 why ? why : err_text(err));
	else
		LOG_INFO("%s completed", buf_cstr(&step));
	buf_fini(&step);
}

static void run_end(struct order_run *run, enum err err, const char *why)
{
	struct node *node = run->orders->node;

	log_result(run, err, why);
	run->orders->count--;
	reports_hurry(node->reports);
	mem_free(run);
}

/* ---- changes of the configuration ---- */

static void changed(struct replica_change *change)
{
	run_end(change->owner, change->err, change->why);
}

static void demoted(struct replica_change *change)
{
	struct order_run *run = change->owner;

	if (change->err != ERR_MISSING_BODY || ++run->tries == SWAP_TRIES)
		changed(change);
	else
		timer_set(io_loop_timers(run->orders->node->main), &run->retry,
			  SWAP_RETRY_MS);
}

static void demote(struct timer *timer)
{
	struct order_run *run = container_of(timer, struct order_run, retry);

	replica_change(run->replica, &run->change, demoted);
}

/* Any other change after the promotion makes the demotion stale. */
static void promoted(struct replica_change *change)
{
	struct order_run *run = change->owner;

	if (change->err) {
		changed(change);
		return;
	}
	change->conf_index = change->index;
	change->raft_id = run->replaces;
	change->role = REPLICA_STANDBY;
	timer_init(&run->retry, demote);
	demote(&run->retry);
}

static enum replica_role role_of(unsigned vote)
{
	if (vote == REPORT_VOTE_VOTER)
		return REPLICA_VOTER;
	return vote == REPORT_VOTE_STANDBY ? REPLICA_STANDBY : REPLICA_SPARE;
}

static void change(struct order_run *run, const struct order *order)
{
	struct node *node = run->orders->node;
	bool swaps = order->kind == ORDER_SWAP;

	run->change = (struct replica_change){
		.home = io_loop_executor(node->main),
		.owner = run,
		.kind = order->kind == ORDER_ADD      ? REPLICA_ADD
			: order->kind == ORDER_REMOVE ? REPLICA_REMOVE
						      : REPLICA_ASSIGN,
		.conf_index = order->config_index,
		.raft_id = order->raft_id,
		.address = run->address,
		.role = swaps ? REPLICA_VOTER : role_of(order->vote),
	};
	replica_change(run->replica, &run->change, swaps ? promoted : changed);
}

/* ---- transfer ---- */

static void transfer(struct task *task);

static void transfer_again(struct timer *timer)
{
	struct order_run *run = container_of(timer, struct order_run, retry);
	struct node *node = run->orders->node;

	if (node_replica(node, run->group) == run->replica)
		task_post(io_loop_executor(node->log), &run->task, transfer);
	else
		run_end(run, ERR_NOT_LEADER, NULL);
}

static void transferred(struct task *task)
{
	struct order_run *run = container_of(task, struct order_run, task);

	if (run->err != ERR_BUSY || ++run->tries == TRANSFER_TRIES) {
		run_end(run, run->err, NULL);
		return;
	}
	timer_init(&run->retry, transfer_again);
	timer_set(io_loop_timers(run->orders->node->main), &run->retry,
		  TRANSFER_RETRY_MS);
}

static void transfer(struct task *task)
{
	struct order_run *run = container_of(task, struct order_run, task);

	run->err = replica_transfer(run->replica, run->raft_id);
	task_post(io_loop_executor(run->orders->node->main), &run->task,
		  transferred);
}

/* ---- feature level ---- */

static void raised(struct proposal *proposal)
{
	struct order_run *run = proposal->owner;
	enum err err = proposal->err;

	proposal_fini(&run->proposal);
	run_end(run, err, NULL);
}

static void raise_level(struct order_run *run, uint32_t level)
{
	proposal_init(&run->proposal, io_loop_executor(run->orders->node->main),
		      run);
	slots_feature_level_body(level, &run->proposal.body);
	run->proposal.kind = COMMAND_FEATURE_LEVEL;
	replica_propose(run->replica, &run->proposal, raised);
}

/* ---- all ---- */

void orders_take(struct orders *orders, const struct order *order)
{
	struct replica *replica = node_replica(orders->node, order->group);
	struct order_run *run;

	if (!replica || orders->count == ORDERS_MAX)
		return;
	run = mem_zalloc(1, sizeof(*run));
	orders->count++;
	run->orders = orders;
	run->group = order->group;
	run->kind = order->kind;
	run->raft_id = order->raft_id;
	run->replaces = order->replaces;
	run->replica = replica;
	if (order->address.len)
		memcpy(run->address, order->address.data, order->address.len);
	if (order->kind == ORDER_TRANSFER)
		task_post(io_loop_executor(orders->node->log), &run->task,
			  transfer);
	else if (order->kind == ORDER_LEVEL)
		raise_level(run, order->level);
	else
		change(run, order);
}

void orders_send(struct orders *orders, uint32_t node,
		 const struct order *order)
{
	struct buf octets = { 0 };
	enum err err = order_encode(order, &octets);

	if (err)
		LOG_ERROR("cannot encode a planner request: %s", err_text(err));
	else
		node_peers_tell(orders->node, node, TOLD_ORDER,
				buf_slice(&octets));
	buf_fini(&octets);
}

bool orders_are_busy(const struct orders *orders)
{
	return orders->count > 0;
}

struct orders *orders_new(struct node *node)
{
	struct orders *orders = mem_zalloc(1, sizeof(*orders));

	orders->node = node;
	return orders;
}

void orders_free(struct orders **ordersp)
{
	mem_free(*ordersp);
	*ordersp = NULL;
}
