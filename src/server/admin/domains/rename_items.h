/*
 * What is left of a domain's rename: all that still has the old name, in any
 * spelling. Nothing else records the progress. A search reads whole tables, so
 * it belongs on a worker.
 */
#ifndef SERVER_ADMIN_DOMAINS_RENAME_ITEMS_H
#define SERVER_ADMIN_DOMAINS_RENAME_ITEMS_H

#include "cluster/directory/accounts/former_domain.h"

struct node;

/* In the order in which they are renamed. */
enum rename_kind {
	/* ACL entries that mean a user only by the default domain */
	RENAME_SPELLING,
	RENAME_USER,
	RENAME_TREE, /* a top-level shared folder */
	RENAME_SUBSCRIPTIONS,
	RENAME_DELETED,
	RENAME_ALIAS,
	RENAME_GROUP,
	RENAME_LINK,
	RENAME_IDENTIFIER, /* of a group, or of a user without an account */
	RENAME_KINDS
};

struct rename_item {
	struct slice name;
	struct slice new_name; /* as in struct directory_domain_rename */
	uint64_t id;           /* of a user or an intent */
	const char *obstacle;  /* static; it lasts until an operator acts */
	bool is_early;         /* the name of a removed user is still in ACLs */
	bool is_of_source;     /* an account source judges this user */
	uint64_t identity;     /* to which that account is bound, or 0 */
};

/* Zeroed at first. */
struct rename_items {
	const struct rename_item *at;
	size_t count;

	/* private */
	struct buf rows;
	struct arena arena;
};

/* Replaces the items by those of this kind. */
void rename_items_find(struct rename_items *items, const struct node *node,
		       struct store_txn *txn, struct domain_rename rename,
		       enum rename_kind kind);

/* Leaves it zeroed. */
void rename_items_fini(struct rename_items *items);

#endif
