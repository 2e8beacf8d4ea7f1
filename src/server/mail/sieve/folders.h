/*
 * The folders that a user's script names, and what it may do with them. Names
 * are those that the user's IMAP clients see. Any thread.
 */
#ifndef SERVER_SIEVE_FOLDERS_H
#define SERVER_SIEVE_FOLDERS_H

#include "base/arena.h"
#include "cluster/access/permit.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "node/settings/settings.h"

struct folders {
	const struct settings *settings;
	struct store_txn *txn; /* of the directory */
	struct slice user;     /* the stored spelling */
	struct arena *arena;   /* for names and reasons */
	bool *uses_groups;     /* set once the user's groups decide a right */
	uint64_t user_id;
};

struct folder {
	struct slice name; /* internal; empty if the name is not valid */
	struct directory_mailbox mailbox; /* borrowed from the transaction */
	struct permit permit;
	const char *why; /* after an error: "does not exist" */
};

/* Like user_names_folder. As in Dovecot, "shared/jane/INBOX" is jane's INBOX.
 */
must_use enum err folders_name(const struct namespace_view *view,
			       struct store_txn *txn, struct slice folder,
			       struct buf *name, struct buf *why);

/* What the user's rules may do in a mailbox. */
struct permit folders_permit(const struct folders *folders,
			     const struct directory_mailbox *mailbox);

/*
 * Finds a folder into which the user may file: with the right "i" or "p".
 * ERR_NOTFOUND: there is none by that name. ERR_UNAVAILABLE: it is one of the
 * user's and in quarantine. ERR_INVALID, ERR_DENIED, ERR_CANNOT.
 */
must_use enum err folders_find(const struct folders *folders, struct slice name,
			       struct folder *folder_r);

/* The same for the user's own folder with a special use, such as "\Junk". */
must_use enum err folders_find_use(const struct folders *folders,
				   struct slice use, struct folder *folder_r);

/*
 * The id of a folder whose annotations the user may read (RFC 5464 section
 * 3.3). Needs no arena. ERR_NOTFOUND, ERR_UNAVAILABLE.
 */
must_use enum err folders_find_annotated(const struct folders *folders,
					 struct slice name, uint64_t *id_r);

/*
 * After ERR_NOTFOUND from folders_find: whether the user may create it.
 * ERR_UNAVAILABLE as above, for its parent. ERR_DENIED, ERR_INVALID.
 */
must_use enum err folders_may_create(const struct folders *folders,
				     struct folder *folder);

/* The bit of enum directory_use; 0 for an unknown attribute. */
uint8_t folders_use_bit(struct slice use);

#endif
