/*
 * Walks the users of some domains in the order of their names, without reading
 * the others. If the index (xref.h) cannot serve, it walks all users, so the
 * caller still decides on each. `txn` is a read transaction.
 */
#ifndef CLUSTER_ACCESS_DOMAIN_USERS_H
#define CLUSTER_ACCESS_DOMAIN_USERS_H

#include "cluster/access/access.h"

/* Of domains. Each costs a comparison for each user. */
#define DOMAIN_USERS_SPELLINGS_MAX 16

struct domain_users {
	struct store_txn *txn;
	struct slice after;
	bool walks_all;
	struct directory_walk all;
	struct slice next[DOMAIN_USERS_SPELLINGS_MAX]; /* of each spelling */
	size_t count;
};

/* Those whose name has this domain, in any case. Empty: all users. */
void domain_users_begin(struct domain_users *walk, struct store_txn *txn,
			struct slice domain, struct slice after);

/* Those for whom access_sees is true. */
void domain_users_begin_seen(struct domain_users *walk,
			     const struct access *access, struct slice after);

/* The name is borrowed from the transaction. */
bool domain_users_next(struct domain_users *walk, struct slice *name_r);

/* The user of the last name. Rows that are passed over need no decoding. */
bool domain_users_at(struct domain_users *walk, struct slice name,
		     struct directory_user *user_r);

void domain_users_end(struct domain_users *walk);

#endif
