/*
 * The rights of a user in a mailbox, with ACL groups and domains.
 *
 * "group:NAME" matches the members of that group. A positive "anyone" does not
 * cross the border of a domain that was added. Names without a domain are in
 * the default domain, which may be empty. `txn` is a read transaction of the
 * directory.
 */
#ifndef CLUSTER_ACCESS_H
#define CLUSTER_ACCESS_H

#include "base/arena.h"
#include "cluster/directory/directory.h"

/* What administrators may do with the mailboxes of others: not read them. */
#define RIGHTS_ADMINISTRATOR \
	(RIGHT_LOOKUP | RIGHT_CREATE | RIGHT_DELETE_MAILBOX | RIGHT_ADMIN)

struct access {
	struct store_txn *txn;
	struct slice user; /* the stored spelling */
	struct slice default_domain;
};

/* The rights that the ACL and ownership give, unless the owner is gone. */
uint32_t access_rights(const struct access *access,
		       const struct directory_mailbox *mailbox);

/* True: every user has the same rights in both. Cheaper than access_rights. */
bool access_is_alike(const struct directory_mailbox *a,
		     const struct directory_mailbox *b);

/* Why an entry of an ACL applies to the user, or why not. */
enum access_match {
	ACCESS_BY_NAME,
	ACCESS_BY_GROUP,
	ACCESS_BY_ANYONE,
	ACCESS_BY_OWNER,
	ACCESS_OTHER_USER,
	ACCESS_NOT_MEMBER,
	ACCESS_NO_GROUP, /* the group has no members */
	ACCESS_OTHER_DOMAIN,
};

static inline bool access_applies(enum access_match match)
{
	return match <= ACCESS_BY_OWNER;
}

enum access_match access_match(const struct access *access,
			       const struct directory_mailbox *mailbox,
			       const struct acl_entry *entry);

/* Is the identifier that of a group with members? */
bool access_is_group(struct store_txn *txn, struct slice identifier);

/*
 * Appends the identifiers of the user's groups that are in the ACL of a local
 * mailbox, in each spelling that is used. Each is ended by a 0 byte.
 */
void access_add_group_identifiers(const struct access *access, struct buf *out);

/*
 * The identifier that the user means by `typed` in the ACL `acl`. In a domain
 * that was added, "bob" is bob of that domain, unless the ACL has a "bob". The
 * result is `typed`, or is in the arena.
 */
struct slice access_qualify(const struct access *access, struct slice acl,
			    struct slice typed, struct arena *arena);

/* False: a border is between the user and this name of a user or group. */
bool access_sees(const struct access *access, struct slice name);

/* The user's domain if it is separate: then it sees no other. Else empty. */
struct slice access_confined_to(const struct access *access);

/*
 * Would an entry for `typed` begin a share across a border? The name need not
 * exist. If so, the other side is appended to `domain`.
 */
bool access_crosses_border(const struct access *access, struct slice acl,
			   struct slice typed, struct buf *domain);

/* Has the ACL an entry for a group? */
bool access_names_groups(struct slice acl);

/* Does the ACL of a user's mailbox give the right k to any but the owner? */
bool access_lets_others_create(const struct directory_mailbox *mailbox);

#endif
