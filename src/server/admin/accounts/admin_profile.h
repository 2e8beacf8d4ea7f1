/*
 * A user's full name and protocols in admin requests and results.
 */
#ifndef SERVER_ADMIN_ACCOUNTS_ADMIN_PROFILE_H
#define SERVER_ADMIN_ACCOUNTS_ADMIN_PROFILE_H

#include "cluster/directory/accounts/profile.h"
#include "server/admin/admin_call.h"

/* Has the request "full_name", "protocols" or "reset_identity"? */
bool admin_profile_is_given(const struct admin_call *call);

/* Checks those, if any. False: the call has failed. */
must_use bool admin_profile_check(struct admin_call *call);

/* Stores them for the user "name", a stored spelling, and goes on at `next`. */
void admin_profile_set(struct admin_call *call, const char *what,
		       admin_step *next);

/*
 * Reads "protocols": "imap,smtp", "all", "none", or changes such as "-pop3".
 * Only those in `known` may be named. False: the call has failed.
 */
must_use bool admin_protocols(struct admin_call *call, uint8_t known,
			      struct directory_profile_edit *edit);

/* Checks the text `key`, called `what`. False: the call has failed. */
must_use bool admin_printable(struct admin_call *call, const char *key,
			      const char *what, size_t max);

/* ["imap", ...] */
json_t *admin_protocols_json(unsigned protocols);

/* Sets "two_factor" and "recovery_codes", which is their number. */
void admin_add_two_factor(json_t *object, struct store_txn *txn,
			  uint64_t user_id);

/* An object for each of the user's application passwords, the oldest first. */
json_t *admin_app_passwords_json(struct store_txn *txn, uint64_t user_id);

#endif
