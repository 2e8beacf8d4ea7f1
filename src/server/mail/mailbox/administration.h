/*
 * What an administrator of the cluster or of a domain can do over IMAP, as with
 * cyradm (docs/users.md).
 *
 * One without an INBOX has the administrator's view of all names. One with an
 * INBOX keeps a user's view, and has the other for names that begin with
 * "user/". The view is chosen at login; rights are checked with each command.
 */
#ifndef SERVER_IMAP_ADMINISTRATION_H
#define SERVER_IMAP_ADMINISTRATION_H

#include "cluster/access/access.h"
#include "cluster/directory/accounts/people.h"
#include "server/mail/mailbox/mail_access.h"

/* Gives access->user its powers and views after a login. */
void administration_begin(struct mail_access *access, enum actor_proof proof);

/* The session's user, for the functions of access.h. */
struct access administration_access(const struct mail_access *access,
				    struct store_txn *txn);

/*
 * Sets the view for a client's name, or for the start of one. Returns whether
 * LIST shows administered mailboxes in it.
 */
bool administration_view(const struct mail_access *access, struct slice client,
			 struct namespace_view *view_r);

/* Is the internal name the INBOX of another user whom the session manages? */
bool administration_manages(const struct mail_access *access,
			    struct store_txn *txn, struct slice name);

/* A command of the directory that CREATE, DELETE or RENAME of a user means. */
struct administration_command {
	const struct mail_access *access;
	struct store_txn *txn;
	struct imap_ask *ask; /* gets the reason for a refusal */
	struct buf *body;
	uint16_t kind; /* the result */
};

/* Each takes the internal names of INBOXes that the session manages. */
must_use enum err administration_add_user(struct administration_command *out,
					  struct slice inbox);
must_use enum err administration_remove_user(struct administration_command *out,
					     struct slice inbox);

/* It leaves the encoding of `rename_r` to user_rename_encode. */
must_use enum err
administration_rename_user(struct administration_command *out,
			   struct slice from, struct slice to,
			   struct directory_user_rename *rename_r);

/* Logs one of those commands after it was applied. `to` may be empty. */
void administration_log(struct mail_access *access, uint16_t kind,
			struct slice inbox, struct slice to);

#endif
