/*
 * Identifiers in access lists, and the users that they mean.
 *
 * An entry is stored with the user's own spelling. One that was made before the
 * user existed, or by an earlier release, may be spelled otherwise; it means
 * the user that directory_user_resolve finds for it. The words of rights.h are
 * always stored in lower case: a stored "Anyone" opens nothing.
 *
 * Not for apply. `default_domain` may be empty.
 */
#ifndef CLUSTER_ACL_LOOKUP_H
#define CLUSTER_ACL_LOOKUP_H

#include "base/arena.h"
#include "cluster/directory/directory_command.h"

/*
 * The spelling in which `typed` is stored: a user's, a word of rights.h, or
 * else `typed` itself, to which it then points.
 */
struct slice acl_identifier_resolve(struct store_txn *txn, struct slice typed,
				    struct slice default_domain);

/* The rights of `who` in a mailbox, by the entries of all spellings. */
uint32_t acl_user_rights(struct store_txn *txn,
			 const struct directory_mailbox *mailbox,
			 const struct identity *who,
			 struct slice default_domain);

/*
 * Identifiers other than `user` that are in some list and are spelled alike
 * (user_names_are_alike): up to IDENTITY_GROUPS_MAX, in the arena. They may
 * mean another user. Returns their number.
 */
size_t acl_other_spellings(struct store_txn *txn, struct slice user,
			   struct slice default_domain, struct arena *arena,
			   struct slice spellings_r[IDENTITY_GROUPS_MAX]);

/*
 * Appends the identifiers that go with the removed user `user`, each ended by a
 * 0 byte: its name and the spellings like it. Never a word of rights.h, whose
 * entries are not that user's.
 */
void acl_add_forgotten(struct store_txn *txn, struct slice user,
		       struct slice default_domain, struct buf *out);

/* The SET_ACL commands of one change, to be proposed in this order. */
struct acl_edit {
	struct directory_set_acl *commands; /* in the arena */
	size_t count;                       /* at least 1 */
};

/*
 * Plans the change `typed` of the list `acl`. The first command sets the entry
 * in its stored spelling; any others remove entries that mean the same user.
 *
 * An identifier that breaks name_rules_identifier can be changed or removed if
 * it is in the list, also by the escaped form that murderctl shows, but cannot
 * be added. On a refusal `why` gets a sentence.
 */
must_use enum err acl_edit_plan(struct store_txn *txn, struct slice acl,
				const struct directory_set_acl *typed,
				struct slice default_domain,
				struct arena *arena, struct acl_edit *edit_r,
				struct buf *why);

/* The identifier that gets rights by the change; or empty. */
struct slice acl_edit_grantee(const struct acl_edit *edit);

#endif
