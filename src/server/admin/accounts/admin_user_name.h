/*
 * The argument "name" of admin requests that name a user.
 */
#ifndef SERVER_ADMIN_USER_NAME_H
#define SERVER_ADMIN_USER_NAME_H

#include "server/admin/admin_call.h"

#define ADMIN_NO_ACCOUNT ((uint64_t)INT64_MAX) /* no row has this user id */

/*
 * A user's name in a renamed domain still logs in, so most commands take it.
 * This puts the present name into `args`. It must precede any check of rights.
 */
void admin_user_name_follow(const struct settings *settings,
			    struct store_txn *txn,
			    const struct admin_command *command, json_t *args);

/*
 * Replaces the argument by the stored spelling of that user, then continues at
 * `next` with call->user and call->txn. The call fails if there is no such
 * user, or if the name could mean either of two users. A user of an account
 * source gets an account first, except in a preview. For a command that only
 * reads, that user has the id ADMIN_NO_ACCOUNT instead.
 */
void admin_user_name_find(struct admin_call *call, admin_step *next);

/* The same without that. The argument "user_id", if given, must match too. */
void admin_user_name_find_account(struct admin_call *call, admin_step *next);

/*
 * Creates the missing accounts of those `names`, a list of people.h, that are
 * users of a source. Then continues at `next` with call->txn.
 */
void admin_user_name_provide(struct admin_call *call, struct slice names,
			     admin_step *next);

#define ADMIN_OTHER_USER \
	"another user has been given the name since the command began"

/*
 * For the argument "user": a preview notes its "user_id", and a request with
 * one fails if the name has passed to another user. False: it has failed.
 */
bool admin_user_name_keep(struct admin_call *call);

/*
 * Replaces the argument by its prepared form (SASLprep), then continues at
 * `next` with call->txn. The call fails if a new user cannot have the name, or
 * if it already means a user.
 */
void admin_user_name_new(struct admin_call *call, admin_step *next);

/*
 * Appends the prepared form of a new user's name, with the stored form of its
 * domain. If no user can have the name,
 * the reason is appended to `why`, to follow "the name".
 */
must_use enum err admin_user_name_prepare(const struct admin_call *call,
					  struct store_txn *txn,
					  struct slice typed,
					  struct buf *prepared,
					  struct buf *why);

/* A warning if the user of this name takes the mail of an alias; else NULL. */
const char *admin_user_name_warning(const struct node *node, struct slice name);

/*
 * May the caller give this name to `user`, which is empty for a new one? In
 * call->txn. False: the call has failed.
 */
must_use bool admin_user_name_may_take(struct admin_call *call,
				       struct slice name, struct slice user);

#endif
