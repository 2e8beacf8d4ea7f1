/*
 * The name under which a client has opened its mailbox.
 *
 * A handle works by id, and its client by name. After a rename the handle goes
 * on reading (RFC 2180 section 3.4), but the name is lost, and the mailbox gone
 * for the handle, in these cases:
 *
 *   - It was an INBOX: only its messages move (RFC 9051 section 6.3.6).
 *   - Another mailbox has taken the name.
 *   - The client deletes or moves messages, and has not made the rename.
 *
 * None of this applies to a mailbox that was opened by id.
 */
#ifndef SERVER_MAILBOX_OPEN_NAME_H
#define SERVER_MAILBOX_OPEN_NAME_H

#include "base/buf.h"
#include "server/core/conn/loop.h"

struct directory_mailbox;
struct mail_handle;
struct store_txn;

struct open_name {
	struct buf name; /* internal; empty: opened by id */
	bool differs;    /* the mailbox has another name now */
	bool is_lost;    /* until the handle leaves the mailbox */
	struct names_follower follower; /* while it differs */
};

void open_name_set(struct mail_handle *handle, struct slice name);
void open_name_forget(struct mail_handle *handle);
bool open_name_is_set(const struct mail_handle *handle);

/* For mail_handle_review, which has found the open mailbox in the directory. */
void open_name_compare(struct mail_handle *handle, struct store_txn *txn,
		       const struct directory_mailbox *mailbox);

/* The handle's client has renamed the tree `from`. The names are internal. */
void open_name_follow(struct mail_handle *handle, struct slice from,
		      struct slice to);

/*
 * Before messages are removed, and after a read index of the directory.
 * ERR_GONE: the mailbox has lost its name. ERR_UNAVAILABLE: the directory
 * cannot be read.
 */
must_use enum err open_name_confirm(struct mail_handle *handle);

#endif
