/*
 * Links: members of an alias that are not users. A link is stored like a user,
 * as ALIAS_LINK_MARK and a name; no user's name has that character.
 *
 *   all@example.org -> !sales@example.org   includes another alias
 *   @example.net    -> !@example.org        is an alias domain
 *
 * Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_ALIAS_ALIAS_LINK_H
#define CLUSTER_DIRECTORY_ALIAS_ALIAS_LINK_H

#include "cluster/directory/accounts/roster.h"

#define ALIAS_LINK_MARK '!'

/* The name that a member links to; empty for a user. */
static inline struct slice alias_link_target(struct slice member)
{
	return member.len > 0 && member.data[0] == ALIAS_LINK_MARK
		       ? slice_from(member, 1)
		       : SLICE_NONE;
}

/* Is there any alias domain? It takes one seek. */
bool alias_domains_exist(struct store_txn *txn);

/* The domain that `alias`, "@domain", stands for; or empty. */
struct slice alias_domain_target(struct store_txn *txn, struct slice alias);

/* The first alias that has a link to `name`; or empty. */
struct slice alias_link_source(struct store_txn *txn, struct slice name);

/* All links, for roster_next. */
void alias_link_walk(struct directory_walk *walk, struct store_txn *txn);

/*
 * May a roster get this member? `is_alone`: the command adds no other.
 *
 * NOTFOUND: no such user. CANNOT: an alias domain has exactly one member, which
 * is no alias domain.
 */
must_use enum err roster_member_check(struct store_txn *txn,
				      const struct roster_entry *entry,
				      bool is_alone);

#endif
