/*
 * What a thief may have left in an account, and the commands that revoke it.
 * It compiles scripts, so it runs on a worker.
 */
#ifndef SERVER_ADMIN_USERS_USER_LEFTOVERS_H
#define SERVER_ADMIN_USERS_USER_LEFTOVERS_H

#include "server/admin/admin_call.h"

#define LEFTOVERS_LISTED_MAX 200   /* of each kind; the rest is counted */
#define LEFTOVERS_COMMANDS_MAX 500 /* of one search */

/* X(kind, its word in --revoke, its key in results) */
#define LEFTOVER_LIST(X)                       \
	X(FORWARDS, "forwards", "forwards")    \
	X(VACATION, "vacation", "vacation")    \
	X(SHARES, "shares", "shares")          \
	X(DELEGATES, "delegates", "delegates") \
	X(LINKS, "links", "links")             \
	X(SEND_AS, "send-as", "send_as")       \
	X(APP_PASSWORDS, "app-passwords", "app_passwords")

enum leftover {
#define X(kind, ...) LEFTOVER_##kind,
	LEFTOVER_LIST(X)
#undef X
	LEFTOVER_KINDS
};

#define LEFTOVERS_ALL ((1u << LEFTOVER_KINDS) - 1)

/* Zero it. */
struct leftovers {
	json_t *report; /* an array of texts for each kind, and "unlisted" */
	uint64_t counts[LEFTOVER_KINDS];
	uint64_t total;
	struct buf commands; /* each is a u16 kind and pack_bytes of its body */
};

/* Searches anew, in the account `call->user`. `kinds` has a bit for each. */
void leftovers_find(struct leftovers *found, const struct admin_call *call,
		    struct store_txn *txn, unsigned kinds);
void leftovers_fini(struct leftovers *found);

#endif
