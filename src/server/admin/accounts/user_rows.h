/*
 * Listings with an item for each user, and perhaps the user's usage. They work
 * on any node, with or without mail (usage_read.h).
 *
 * They obey the arguments of admin_list.h; "search" also matches the full name.
 * With the argument "name", only that user is listed.
 */
#ifndef SERVER_ADMIN_ACCOUNTS_USER_ROWS_H
#define SERVER_ADMIN_ACCOUNTS_USER_ROWS_H

#include "cluster/mailgroup/mailgroup.h"
#include "server/admin/admin_call.h"

struct user_row {
	struct directory_user user;
	const struct mailgroup_usage *usage; /* NULL: unknown, or not read */
	uint64_t least;                      /* of the listing */
};

/* Both functions run on a worker, with a transaction of the directory. */
struct user_rows {
	bool (*selects)(const struct admin_call *call, struct store_txn *txn,
			const struct directory_user *user);
	/* A new object. NULL leaves the user out, and needs `drops_items`. */
	json_t *(*item)(const struct admin_call *call, struct store_txn *txn,
			const struct user_row *row);
	bool has_usage; /* one that cannot be read is a shortfall */
	bool drops_items;
	uint64_t least; /* a filter's bound, for `item` */
};

/* Ends the call with {"users": [...]}. `rows` is copied. */
void user_rows_list(struct admin_call *call, const struct user_rows *rows);

#endif
