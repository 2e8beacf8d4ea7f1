/*
 * Folder names as files spell them, and lists of subscriptions.
 *
 * A folder's *path* is its components in UTF-8 (NFC), joined by '/'. The empty
 * path is the top folder, which is INBOX in its source.
 */
#ifndef FORMATS_FOLDER_H
#define FORMATS_FOLDER_H

#include <stdbool.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"

enum folder_style {
	FOLDER_PLAIN,   /* one component */
	FOLDER_DOTS,    /* "Lists.Debian": Maildir++ */
	FOLDER_CYRUS,   /* the same, with '^' for a dot inside a component */
	FOLDER_SLASHES, /* "Lists/Debian" */
	FOLDER_TABS,    /* Dovecot's subscriptions, version 2 */
	FOLDER_UNITS,   /* 0x1f between components: Cyrus's databases */
};

/*
 * Appends the components of `name` to a path. Each is modified UTF-7 or UTF-8.
 * False: one is empty, neither of the two, or contains '/' or NUL.
 */
must_use bool folder_path_add(struct buf *path, struct slice name,
			      enum folder_style style);

/* Makes "inbox" the empty path, and "Inbox/x" "INBOX/x". */
void folder_path_finish(struct buf *path);

enum folder_list {
	FOLDER_LIST_DOVECOT, /* subscriptions, .subscriptions, .mailboxlist */
	FOLDER_LIST_MBOX,    /* the same with names of mbox files */
	FOLDER_LIST_COURIER, /* courierimapsubscribed */
	FOLDER_LIST_CYRUS,   /* USER.sub, sub.db: flat files */
};

/* `path` is finished, and borrowed for the call. */
typedef void folder_visit(void *arg, struct slice path);

/*
 * Visits the subscribed folders. Where the file does not say which separator
 * it uses, both readings are visited.
 */
void folder_subscriptions(struct slice text, enum folder_list list,
			  folder_visit *visit, void *arg);

#endif
