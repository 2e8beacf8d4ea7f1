/*
 * From the password or the hash of an admin request to what an account stores.
 */
#ifndef SERVER_ADMIN_PASSWORD_H
#define SERVER_ADMIN_PASSWORD_H

#include "auth/keys.h"
#include "cluster/directory/directory.h"

struct admin_call;
struct node;

/* Zeroed: the account gets no password. */
struct admin_password {
	/* Borrowed from the request. */
	struct slice text;
	bool is_hash;
	struct slice scheme; /* of a hash that names none; may be empty */

	/* The result. */
	enum err err;
	struct buf why; /* a sentence, after an error */
	struct auth_keys keys;
	struct buf hash;
};

/* On a worker. With `check_only`, a password is not turned into keys. */
void admin_password_make(struct admin_password *password,
			 const struct node *node, bool check_only);

/* For a command; it borrows from `password`. */
struct directory_keys
admin_password_keys(const struct admin_password *password);

/* Wipes all of it, and the text in the request. */
void admin_password_fini(struct admin_password *password);

/*
 * For a user who gets privileges: adds to the call's warning if a foreign
 * backend may decide on the password. It reads call->txn.
 */
void admin_password_warn(struct admin_call *call,
			 const struct directory_user *user);

#endif
