/*
 * Links: members of an alias that are not users. A link is stored like a user,
 * as ALIAS_LINK_MARK and a name; no user's name has that character.
 *
 *   all@example.org -> !sales@example.org   includes another alias
 *   @example.net    -> !@example.org        is an alias domain
 *
 * The other links (FEATURE_LISTS) begin with text that no alias has. Posters
 * and those who may send as a user can be links too.
 *
 * Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_ALIAS_ALIAS_LINK_H
#define CLUSTER_DIRECTORY_ALIAS_ALIAS_LINK_H

#include "cluster/directory/accounts/roster.h"

#define ALIAS_LINK_MARK '!'

#define ALIAS_LIST_MARK "!*"
#define ALIAS_ANYONE "!>*"

/* With its id in a backup: a folder that a restore has yet to bring back. */
#define ALIAS_FOLDER_AWAITED (1ull << 62)

enum alias_member_kind {
	ALIAS_MEMBER_USER,
	ALIAS_MEMBER_ALIAS,   /* !sales@example.org or !@example.org */
	ALIAS_MEMBER_OUTSIDE, /* !>guest@example.net; a poster: !>@domain, !>*
			       */
	ALIAS_MEMBER_GROUP,   /* !group:staff@example.org */
	ALIAS_MEMBER_FOLDER,  /* !:17, the id of a shared folder */
	ALIAS_MEMBER_LIST,    /* ALIAS_LIST_MARK: the alias is a list */
};

struct alias_member {
	enum alias_member_kind kind;
	struct slice name; /* without the marks; borrowed from the member */
	uint64_t id;       /* of a folder */
};

struct alias_member alias_member_parse(struct slice stored);

/* Appends the stored form. */
void alias_member_add(struct alias_member member, struct buf *out);

/* The alias or alias domain that a member links to; or empty. */
struct slice alias_link_target(struct slice member);

/*
 * A list takes mail only from its posters, and has no owner. It lasts without
 * members or posters, so that losing them never opens it.
 */
bool alias_is_list(struct store_txn *txn, struct slice name);

/* Is there any alias domain? It takes one seek. */
bool alias_domains_exist(struct store_txn *txn);

/* The domain that `alias`, "@domain", stands for; or empty. */
struct slice alias_domain_target(struct store_txn *txn, struct slice alias);

/* The first alias that has a link to `name`; or empty. */
struct slice alias_link_source(struct store_txn *txn, struct slice name);

/* For roster_next: all links in rosters of a kind, and the links to one thing.
 */
void alias_link_walk(struct directory_walk *walk, struct store_txn *txn,
		     enum roster_kind kind);
void alias_link_walk_to(struct directory_walk *walk, struct store_txn *txn,
			enum roster_kind kind, struct alias_member member);

/*
 * May a roster get this member? `is_alone`: the command adds no other.
 *
 * NOTFOUND: no such user. CANNOT: an alias domain has exactly one member, which
 * is no alias domain. NONEXISTENT_PARENT: no such list, or user to send as.
 */
must_use enum err roster_member_check(struct store_txn *txn,
				      const struct roster_entry *entry,
				      bool is_alone);

#endif
