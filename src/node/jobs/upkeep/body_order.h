/*
 * The order in which a node keeps bodies side by side: by group, mailbox and
 * UID. A body that several messages share belongs to the first of them.
 *
 * A walk covers all mail, or only what has arrived since an earlier walk. That
 * one left a snapshot of each mailbox's UIDNEXT, so apply records nothing.
 *
 * The walk takes short transactions, and may miss mail that moves meanwhile.
 * It also leaves out the few bodies that its Bloom filter mistakes for repeats.
 */
#ifndef NODE_JOBS_BODY_ORDER_H
#define NODE_JOBS_BODY_ORDER_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/digest.h"
#include "base/err.h"

struct body_order;
struct node;

typedef void body_order_each(void *arg, const struct sha256 *hash,
			     bool starts_mailbox);

/* `since` is a borrowed result of body_order_uidnexts, or NULL for all mail. */
struct body_order *body_order_new(struct node *node, const struct buf *since);

/* `*orderp` may be NULL. */
void body_order_free(struct body_order **orderp);

/*
 * Gives the next few bodies, outside any transaction. Blocks.
 * ERR_UNAVAILABLE: a group is parked, or the node's groups have changed.
 */
must_use enum err body_order_step(struct body_order *order,
				  body_order_each *each, void *arg,
				  bool *more_r);

/* The messages that it has read so far. */
uint64_t body_order_rows(const struct body_order *order);

/* After the last step: replaces `out`, which may be `since`. Blocks. */
void body_order_uidnexts(struct body_order *order, struct buf *out);

#endif
