/*
 * A walk first reads the record of every mailbox, and lists the ranges of the
 * table FIXED that it has to cover. Then it reads those ranges.
 */
#include "node/jobs/upkeep/body_order.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "node/core/node.h"
#include "store/bodies/body_filter.h"

#define STEP_ROWS 512

/* Each walk must leave out the same bodies. */
#define FILTER_SEED 1

struct uidnext {
	uint64_t mailbox;
	uint32_t group; /* its number */
	uint32_t uid;
};

struct range {
	struct mailgroup_body_position next;
	uint32_t group; /* its place in the node */
	uint32_t
		end_uid; /* 0: the range ends with the group, not the mailbox */
};

struct ordered_body {
	struct sha256 hash;
	bool starts_mailbox;
};

struct body_order {
	struct node *node;
	const struct buf *since;
	unsigned changes; /* of the node's groups, at the beginning */

	/* The mailboxes. */
	unsigned group;      /* its place in the node; the directory has 0 */
	uint64_t after;      /* the last mailbox that was read there */
	struct buf uidnexts; /* struct uidnext */
	struct buf ranges;   /* struct range */
	uint64_t expected;   /* UIDs in those ranges */

	/* The messages. */
	struct body_filter *given; /* NULL until all mailboxes are read */
	size_t ranges_done;
	struct range range; /* the current one, as of this transaction */
	uint64_t mailbox;   /* of the last body; 0: none in this range */
	uint64_t rows;
	struct ordered_body bodies[STEP_ROWS];
	unsigned count;
};

typedef void group_reader(struct body_order *order, struct store_txn *txn);

struct body_order *body_order_new(struct node *node, const struct buf *since)
{
	struct body_order *order = mem_zalloc(1, sizeof(*order));

	order->node = node;
	order->since = since;
	order->changes = atomic_load(&node->group_changes);
	order->group = 1;
	return order;
}

void body_order_free(struct body_order **orderp)
{
	struct body_order *order = *orderp;

	*orderp = NULL;
	if (!order)
		return;
	if (order->given)
		body_filter_free(&order->given);
	buf_fini(&order->uidnexts);
	buf_fini(&order->ranges);
	mem_free(order);
}

static enum err read_group(struct body_order *order, unsigned place,
			   group_reader *read)
{
	const struct node_group *group = node_group(order->node, place);
	struct store_env *env = replica_env(group->replica);
	struct store_txn *txn;
	enum err err;

	if (!env || store_read_begin(env, &txn))
		return ERR_UNAVAILABLE;
	read(order, txn);
	err = store_txn_error(txn);
	store_end(&txn);
	return err ? ERR_UNAVAILABLE : ERR_NONE;
}

/* ---- the mailboxes ---- */

static int uidnext_order(const void *left, const void *right)
{
	const struct uidnext *a = left;
	const struct uidnext *b = right;

	if (a->group != b->group)
		return a->group < b->group ? -1 : 1;
	return compare_u64(&a->mailbox, &b->mailbox);
}

static void list_new_mail(struct body_order *order, const struct uidnext *now)
{
	size_t count = order->since->len / sizeof(*now);
	const struct uidnext *then =
		count > 0 ? bsearch(now, order->since->data, count,
				    sizeof(*now), uidnext_order)
			  : NULL;
	const struct range range = { { now->mailbox, then ? then->uid : 1 },
				     order->group,
				     now->uid };

	if (range.next.uid >= range.end_uid)
		return;
	buf_add(&order->ranges, &range, sizeof(range));
	order->expected += range.end_uid - range.next.uid;
}

static void read_mailboxes(struct body_order *order, struct store_txn *txn)
{
	const struct range whole = { .group = order->group };
	struct uidnext now = {
		.group = node_group(order->node, order->group)->number,
	};

	for (unsigned i = 0; i < STEP_ROWS; i++) {
		struct mailgroup_status status;

		order->after = mailgroup_mailbox_next(txn, order->after);
		if (order->after == 0)
			break;
		mailgroup_status_get(txn, order->after, 0, &status);
		now.mailbox = order->after;
		now.uid = status.uidnext;
		buf_add(&order->uidnexts, &now, sizeof(now));
		if (order->since)
			list_new_mail(order, &now);
	}
	if (order->after != 0)
		return;
	if (!order->since)
		buf_add(&order->ranges, &whole, sizeof(whole));
	order->group++;
}

/* ---- the messages ---- */

static void begin_messages(struct body_order *order)
{
	struct body_stats stats;

	body_store_get_stats(order->node->bodies, &stats);
	if (!order->since || order->expected > stats.bodies)
		order->expected = stats.bodies;
	order->given = body_filter_new(order->expected, FILTER_SEED);
}

/* NULL after the last. */
static struct range *current_range(const struct body_order *order)
{
	struct range *ranges = (void *)order->ranges.data;

	return order->ranges_done < order->ranges.len / sizeof(*ranges)
		       ? &ranges[order->ranges_done]
		       : NULL;
}

static bool range_reaches(const struct range *range, uint64_t mailbox,
			  uint32_t uid)
{
	return range->end_uid == 0 ||
	       (mailbox == range->next.mailbox && uid < range->end_uid);
}

static void add_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		    uint32_t uid)
{
	struct body_order *order = arg;

	order->rows++;
	if (!range_reaches(&order->range, mailbox, uid) ||
	    body_filter_has(order->given, body_prefix(hash)))
		return;
	body_filter_add(order->given, body_prefix(hash));
	order->bodies[order->count++] =
		(struct ordered_body){ *hash, mailbox != order->mailbox };
	order->mailbox = mailbox;
}

/* Most ranges are short, so one transaction reads several. */
static void read_messages(struct body_order *order, struct store_txn *txn)
{
	struct range *range = current_range(order);
	unsigned left = STEP_ROWS;
	uint32_t group;

	MUST(range);
	group = range->group;
	while (range && range->group == group && left > 0) {
		struct mailgroup_body_position *next = &range->next;
		unsigned rows = left;

		if (range->end_uid != 0 && range->end_uid - next->uid < rows)
			rows = range->end_uid - next->uid;
		left -= rows;
		order->range = *range;
		if (mailgroup_local_bodies(txn, next, rows, add_row, order) &&
		    range_reaches(&order->range, next->mailbox, next->uid))
			continue;
		order->ranges_done++;
		order->mailbox = 0;
		range = current_range(order);
	}
}

enum err body_order_step(struct body_order *order, body_order_each *each,
			 void *arg, bool *more_r)
{
	struct node *node = order->node;
	enum err err = ERR_NONE;

	order->count = 0;
	*more_r = true;
	if (atomic_load(&node->group_changes) != order->changes)
		err = ERR_UNAVAILABLE;
	else if (!order->given &&
		 order->group < atomic_load(&node->group_count))
		err = read_group(order, order->group, read_mailboxes);
	else if (!order->given)
		begin_messages(order);
	else if (current_range(order))
		err = read_group(order, current_range(order)->group,
				 read_messages);
	else
		*more_r = false;
	for (unsigned i = 0; !err && i < order->count; i++)
		each(arg, &order->bodies[i].hash,
		     order->bodies[i].starts_mailbox);
	return err;
}

uint64_t body_order_rows(const struct body_order *order)
{
	return order->rows;
}

void body_order_uidnexts(struct body_order *order, struct buf *out)
{
	buf_fini(out);
	*out = order->uidnexts;
	order->uidnexts = (struct buf){ 0 };
	if (out->len > 0)
		qsort(out->data, out->len / sizeof(struct uidnext),
		      sizeof(struct uidnext), uidnext_order);
}
