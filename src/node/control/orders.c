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
#include "node/flow/flow.h"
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
	struct flow flow;
	struct orders *orders;
	struct order order; /* without its address */
	char address[ORDER_ADDRESS_MAX + 1];
	struct replica *replica;
	struct replica_change change;
	unsigned tries;
};

enum {
	BEGIN,
	PROMOTED,
	DEMOTE,
	DEMOTED,
	TRANSFER,
	TRANSFERRED
};

static const char *const kind_texts[] = {
	[ORDER_ADD] = "adding replica",
	[ORDER_ASSIGN] = "changing the vote of replica",
	[ORDER_REMOVE] = "removing replica",
	[ORDER_TRANSFER] = "transferring leadership to replica",
	[ORDER_LEVEL] = "raising the feature level",
	[ORDER_SWAP] = "passing a vote to replica",
};

/* ---- changes of the configuration ---- */

static enum replica_role role_of(unsigned vote)
{
	if (vote == REPORT_VOTE_VOTER)
		return REPLICA_VOTER;
	return vote == REPORT_VOTE_STANDBY ? REPLICA_STANDBY : REPLICA_SPARE;
}

static void changed(struct replica_change *change)
{
	flow_resume(change->owner, change->err);
}

static struct flow_next change(struct flow *flow)
{
	struct order_run *run = flow->owner;
	const struct order *order = &run->order;
	bool swaps = order->kind == ORDER_SWAP;

	run->change = (struct replica_change){
		.home = flow->home,
		.owner = flow,
		.kind = order->kind == ORDER_ADD      ? REPLICA_ADD
			: order->kind == ORDER_REMOVE ? REPLICA_REMOVE
						      : REPLICA_ASSIGN,
		.conf_index = order->config_index,
		.raft_id = order->raft_id,
		.address = run->address,
		.role = swaps ? REPLICA_VOTER : role_of(order->vote),
	};
	replica_change(run->replica, &run->change, changed);
	return flow_wait(swaps ? PROMOTED : FLOW_DONE);
}

/* Any other change after the promotion makes the demotion stale. */
static struct flow_next promoted(struct flow *flow)
{
	struct order_run *run = flow->owner;

	run->change.conf_index = run->change.index;
	run->change.raft_id = run->order.replaces;
	run->change.role = REPLICA_STANDBY;
	return flow_go(flow, DEMOTE);
}

static struct flow_next demote(struct flow *flow)
{
	struct order_run *run = flow->owner;

	replica_change(run->replica, &run->change, changed);
	return flow_wait(DEMOTED);
}

static struct flow_next demoted(struct flow *flow)
{
	struct order_run *run = flow->owner;

	if (flow->err != ERR_MISSING_BODY || ++run->tries == SWAP_TRIES)
		return flow_end(flow, flow->err);
	return flow_delay(flow, SWAP_RETRY_MS, DEMOTE);
}

/* ---- transfer ---- */

static enum err hand_over(struct flow *flow)
{
	const struct order_run *run = flow->owner;

	return replica_transfer(run->replica, run->order.raft_id);
}

static struct flow_next transfer(struct flow *flow)
{
	const struct order_run *run = flow->owner;

	if (node_replica(flow->node, run->order.group) != run->replica)
		return flow_end(flow, ERR_NOT_LEADER);
	return flow_on(flow, io_loop_executor(flow->node->log), hand_over,
		       TRANSFERRED);
}

static struct flow_next transferred(struct flow *flow)
{
	struct order_run *run = flow->owner;

	if (flow->err != ERR_BUSY || ++run->tries == TRANSFER_TRIES)
		return flow_end(flow, flow->err);
	return flow_delay(flow, TRANSFER_RETRY_MS, TRANSFER);
}

/* ---- all ---- */

static struct flow_next begin(struct flow *flow)
{
	const struct order_run *run = flow->owner;

	if (run->order.kind == ORDER_TRANSFER)
		return flow_go(flow, TRANSFER);
	if (run->order.kind != ORDER_LEVEL)
		return change(flow);
	slots_feature_level_body(run->order.level, flow_command(flow));
	return flow_propose_at(flow, run->replica, COMMAND_FEATURE_LEVEL,
			       ERR_NONE, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "change the group", begin, THEN(PROMOTED, TRANSFER),
		    WAITS_LONG },
	[PROMOTED] = { "choose the old voter", promoted, THEN(DEMOTE) },
	[DEMOTE] = { "demote it", demote, THEN(DEMOTED), WAITS_LONG },
	[DEMOTED] = { "wait", demoted, THEN(DEMOTE), TAKES_ERRORS },
	[TRANSFER] = { "transfer leadership", transfer, THEN(TRANSFERRED) },
	[TRANSFERRED] = { "wait", transferred, THEN(TRANSFER), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a planner request", steps);

static void ended(struct flow *flow)
{
	struct order_run *run = flow->owner;
	const struct order *order = &run->order;
	const char *why = run->change.why;
	struct buf step = { 0 };

	buf_printf(&step, "group %u: %s", order->group,
		   kind_texts[order->kind]);
	if (order->kind != ORDER_LEVEL)
		buf_printf(&step, " %llx", (unsigned long long)order->raft_id);
	if (flow->err)
		LOG_INFO("%s did not complete: %s", buf_cstr(&step),
			 why ? why : err_text(flow->err));
	else
		LOG_INFO("%s completed", buf_cstr(&step));
	buf_fini(&step);
	run->orders->count--;
	reports_hurry(flow->node->reports);
	mem_free(run);
}

void orders_take(struct orders *orders, const struct order *order)
{
	struct node *node = orders->node;
	struct replica *replica = node_replica(node, order->group);
	struct order_run *run;

	if (!replica || orders->count == ORDERS_MAX)
		return;
	run = mem_zalloc(1, sizeof(*run));
	orders->count++;
	run->orders = orders;
	run->order = *order;
	run->replica = replica;
	if (order->address.len)
		memcpy(run->address, order->address.data, order->address.len);
	flow_init(&run->flow, node, node->main, run);
	flow_start(&run->flow, &table, ended);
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
