/*
 * The limit on a user's recipients in each hour (docs/design/mail/sending.md).
 * `txn` is a read transaction of the directory. Any thread.
 */
#ifndef SERVER_RECIPIENT_SENDING_LIMIT_H
#define SERVER_RECIPIENT_SENDING_LIMIT_H

#include "cluster/directory/accounts/sending.h"
#include "node/flow/flow.h"

#define SENDING_LIMIT_DEFAULT 500 /* recipients of each class in an hour */

/* What a profile's `send_limit` means: a number, or SENDING_UNLIMITED. */
uint32_t sending_limit_meant(uint32_t stored);

/* `name` is the stored spelling, if there is such an account. */
uint32_t sending_limit_of(struct store_txn *txn, struct slice name);
uint32_t sending_this_hour(const struct node *node, struct store_txn *txn,
			   struct slice name, enum sending_class class);

/* One recipient that is to be counted. It borrows the name. */
struct sending_count {
	struct slice name; /* empty: nothing is counted */
	enum sending_class class;
	uint32_t limit;
};

/* Fills `count_r`. ERR_LIMIT: the user has reached the limit. */
must_use enum err sending_check(const struct node *node, struct store_txn *txn,
				struct slice name, enum sending_class class,
				struct sending_count *count_r);

/* Commits the count. The wait ends with ERR_LIMIT if others were faster. */
must_use struct flow_next sending_count_await(struct flow *flow,
					      struct sending_count *count,
					      unsigned next);

/* Appends who has reached the limit in this hour or the last, or nothing. */
void sending_describe(const struct node *node, struct store_txn *txn,
		      struct buf *out);

#endif
