/*
 * The names of aliases, ACL groups and domains.
 */
#ifndef CLUSTER_ACCESS_ROSTER_NAME_H
#define CLUSTER_ACCESS_ROSTER_NAME_H

#include "cluster/directory/accounts/roster.h"

/*
 * Appends the stored form of a typed name: normalised, in lower case, and for a
 * group without "group:". On a refusal `out` is unchanged and the reason is
 * appended to `why`, to follow "the name".
 */
must_use enum err roster_name_prepare(enum roster_kind kind, struct slice typed,
				      struct buf *out, struct buf *why);

/* The same, with the stored form of its domain (domain_form.h). */
must_use enum err roster_name_resolve(struct store_txn *txn,
				      enum roster_kind kind, struct slice typed,
				      struct slice default_domain,
				      struct buf *out, struct buf *why);

/*
 * Appends the stored form of an LDAP group that roster_name_prepare refuses: a
 * space, then the start of its visible characters. No valid name has this form,
 * so denials can match it while " staff" gains none of the rights of "staff".
 */
void roster_name_add_irregular(struct slice name, struct buf *out);

/*
 * Would a user called `name` take the mail of an alias from a member other than
 * `user`? `user` and `default_domain` may be empty.
 */
bool roster_name_hides_alias(struct store_txn *txn, struct slice name,
			     struct slice default_domain, struct slice user);

#endif
