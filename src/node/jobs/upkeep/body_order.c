/*
 * The order is that of the table FIXED, one group after another.
 */
#include "node/jobs/upkeep/body_order.h"

#include "base/mem.h"
#include "cluster/mailgroup/mailgroup.h"
#include "node/core/node.h"
#include "store/bodies/body_filter.h"

#define STEP_ROWS 512

/* Each walk must leave out the same bodies. */
#define FILTER_SEED 1

struct ordered_body {
	struct sha256 hash;
	bool starts_mailbox;
};

struct body_order {
	struct node *node;
	unsigned changes; /* of the node's groups, at the beginning */
	unsigned group;   /* its place in the node; the directory has 0 */
	struct mailgroup_body_position position;
	uint64_t mailbox; /* of the last body; 0: none in this group */
	struct body_filter *given;
	struct ordered_body bodies[STEP_ROWS];
	unsigned count;
};

struct body_order *body_order_new(struct node *node)
{
	struct body_order *order = mem_zalloc(1, sizeof(*order));
	struct body_stats stats;

	body_store_get_stats(node->bodies, &stats);
	order->node = node;
	order->changes = atomic_load(&node->group_changes);
	order->group = 1;
	order->given = body_filter_new(stats.bodies, FILTER_SEED);
	return order;
}

void body_order_free(struct body_order **orderp)
{
	if (*orderp)
		body_filter_free(&(*orderp)->given);
	mem_free(*orderp);
	*orderp = NULL;
}

static void add_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		    uint32_t uid unused_arg)
{
	struct body_order *order = arg;

	if (body_filter_has(order->given, body_prefix(hash)))
		return;
	body_filter_add(order->given, body_prefix(hash));
	order->bodies[order->count++] =
		(struct ordered_body){ *hash, mailbox != order->mailbox };
	order->mailbox = mailbox;
}

static enum err read_rows(struct body_order *order)
{
	const struct node_group *group = node_group(order->node, order->group);
	struct store_env *env = replica_env(group->replica);
	struct store_txn *txn;
	enum err err;

	if (!env || store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	if (!mailgroup_bodies(txn, &order->position, STEP_ROWS, add_row,
			      order)) {
		order->group++;
		order->position = (struct mailgroup_body_position){ 0 };
		order->mailbox = 0;
	}
	err = store_txn_error(txn);
	store_end(&txn);
	return err ? ERR_UNAVAILABLE : ERR_NONE;
}

enum err body_order_step(struct body_order *order, body_order_each *each,
			 void *arg, bool *more_r)
{
	struct node *node = order->node;
	enum err err = ERR_NONE;

	order->count = 0;
	*more_r = order->group < atomic_load(&node->group_count);
	if (atomic_load(&node->group_changes) != order->changes)
		err = ERR_UNAVAILABLE;
	else if (*more_r)
		err = read_rows(order);
	for (unsigned i = 0; !err && i < order->count; i++)
		each(arg, &order->bodies[i].hash,
		     order->bodies[i].starts_mailbox);
	return err;
}
