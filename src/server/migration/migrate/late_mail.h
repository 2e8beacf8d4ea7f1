/*
 * Searches the old copy of a migrated tree for mail that has reached it after
 * the switch, and fetches it on request. On the main loop.
 */
#ifndef SERVER_MIGRATE_LATE_MAIL_H
#define SERVER_MIGRATE_LATE_MAIL_H

#include "cluster/directory/migration/old_copy.h"
#include "server/migration/migrate/compare/view_reader.h"

struct late_mail;

/*
 * Runs once, in a later turn. With `err` the search is incomplete; ERR_AUTH:
 * the backend refuses the login. `why` is borrowed.
 */
typedef void late_mail_done(void *owner, enum err err, const char *why);

/* What a search cannot find, even if it succeeds. */
struct late_mail_limits {
	const char *unwatched; /* of late_mail_unwatched */
	bool may_hide_folders; /* FINDING_HIDDEN_TEXT applies */
	bool was_refused;      /* the server has logged a failed login */
};

/* For a search that brings the mail here. It looks for no other change. */
struct late_mail_fetch {
	bool any_inbox; /* even if the INBOX there is not the migrated one */
	void (*progress)(void *owner); /* after each message */

	/* Zero at first, and always current. */
	struct pull_totals stored;
	uint64_t listed;
	uint64_t checked;
};

struct late_mail_request {
	struct node *node;
	const struct old_copy *copy; /* a current one */
	struct slice password; /* of its login; empty: use the proxy user */

	/*
	 * Gets errors: MAIL_LEFT, MESSAGES for another change, and UNCHECKED
	 * for an unreadable folder.
	 */
	struct finding_set *findings;
	struct late_mail_limits *limits_r; /* set before `done`; may be NULL */
	bool only_mail;                    /* do not read the Sieve scripts */
	struct late_mail_fetch *fetch; /* NULL: only report; else borrowed */
	late_mail_done *done;
	void *owner;
};

/* `txn` is the read in which `copy` was found. The search frees itself. */
struct late_mail *late_mail_start(struct store_txn *txn,
				  const struct late_mail_request *request);

/* Makes `done` come soon. `search` may be NULL. */
void late_mail_stop(struct late_mail *search);

/*
 * The user's present name, if that is not the recorded login: an account source
 * that both servers read may have renamed the account there too. Otherwise
 * empty. It borrows from `txn`.
 */
struct slice late_mail_other_login(const struct settings *settings,
				   struct store_txn *txn,
				   const struct old_copy *copy);

/*
 * A static text about the relayed changes that cannot be found in a user's old
 * copy with these checksums. NULL: all can.
 */
const char *late_mail_unwatched(const struct directory_backend *backend,
				bool has_inbox_checksum,
				bool has_script_checksum);

#endif
