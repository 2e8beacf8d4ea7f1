/*
 * Whom an alias or a list reaches, also through other aliases and ACL groups.
 */
#ifndef SERVER_RECIPIENT_ALIAS_EXPAND_H
#define SERVER_RECIPIENT_ALIAS_EXPAND_H

#include "server/accounts/recipient/recipient.h"

#define ALIAS_USERS_MAX 1000   /* members that one alias reaches */
#define LIST_MEMBERS_MAX 50000 /* the same of a list */
#define ALIAS_NESTED_MAX 100   /* aliases that it includes, at any depth */
#define ALIAS_FOLDERS_MAX 100  /* shared folders among them */

/* With more members than this, a list goes through smtp.relay in batches. */
#define LIST_DIRECT_MAX 100

/* Each member once. Zeroed at first. */
struct alias_members {
	struct buf users;   /* a list of people.h */
	struct buf outside; /* a list of addresses */
	struct buf folders; /* ids, as uint64_t; they may be deleted */
	size_t user_count;
};

void alias_members_fini(struct alias_members *members);

static inline bool alias_has_only_users(const struct alias_members *members)
{
	return members->outside.len + members->folders.len == 0;
}

/* The user, if there is no other member; or else empty. */
struct slice alias_only_user(const struct alias_members *members);

/*
 * `alias` is a stored name. Loops are harmless. ERR_LIMIT: one of the limits
 * above. ERR_CANNOT: it is a list, or includes one and so bypasses its posters.
 */
must_use enum err alias_expand(const struct settings *settings,
			       struct store_txn *txn, struct slice alias,
			       struct alias_members *members);

/* The same for a list, which may include lists. On a worker. */
must_use enum err alias_expand_list(const struct settings *settings,
				    struct store_txn *txn, struct slice list,
				    struct alias_members *members);

/* Why mail is deferred after an error of those. */
const char *alias_explain_error(enum err err, bool is_list);

/*
 * Sets `address` to the user's name, with `domain` if it has none. False: mail
 * that the MTA gets for that address would not reach the user.
 */
bool alias_member_address(const struct settings *settings,
			  struct store_txn *txn, struct slice user,
			  struct slice domain, struct buf *address,
			  struct recipient *found_r);

/* False for an account that only logs in, such as an administrator's. */
bool alias_member_has_mailbox(struct store_txn *txn, struct slice user);

/* An MTA takes it for one item of a list, and needs no quotes. */
bool alias_text_is_plain(struct slice text);

#endif
