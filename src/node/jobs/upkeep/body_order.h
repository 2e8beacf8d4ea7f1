/*
 * The order in which a node keeps bodies side by side: by group, mailbox and
 * UID. A body that several messages share belongs to the first of them.
 *
 * The walk takes short transactions, and may miss mail that moves meanwhile.
 * It also leaves out the few bodies that its Bloom filter mistakes for repeats.
 */
#ifndef NODE_JOBS_BODY_ORDER_H
#define NODE_JOBS_BODY_ORDER_H

#include <stdbool.h>

#include "base/digest.h"
#include "base/err.h"

struct body_order;
struct node;

typedef void body_order_each(void *arg, const struct sha256 *hash,
			     bool starts_mailbox);

/* Blocks. */
struct body_order *body_order_new(struct node *node);

/* `*orderp` may be NULL. */
void body_order_free(struct body_order **orderp);

/*
 * Gives the next few bodies, outside any transaction. Blocks.
 * ERR_UNAVAILABLE: a group is parked, or the node's groups have changed.
 */
must_use enum err body_order_step(struct body_order *order,
				  body_order_each *each, void *arg,
				  bool *more_r);

#endif
