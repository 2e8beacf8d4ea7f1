/*
 * How a session learns of mailboxes other than the selected one (NOTIFY).
 *
 * The port watches them by itself, whatever the session is doing, and keeps a
 * tracker (tracker.h) up to date. It then has the session ticked, and the
 * session takes the responses when it may write them.
 */
#ifndef IMAP_NOTIFY_PORT_H
#define IMAP_NOTIFY_PORT_H

#include "imap/session/port.h"

/*
 * With `command`, a NOTIFY SET: starts to watch, in place of what was watched
 * before. After an error that goes on; ERR_LIMIT has its reason in `why`.
 *
 * Without: is answered when the tracker has all that was acknowledged before,
 * as far as it can be read.
 */
struct imap_ask_notify {
	struct imap_ask ask;
	const struct imap_command *command;
	bool utf8;
	bool names_only; /* the counts of messages may stay as they are */
};

/* Whom responses are written for. */
struct notify_reader {
	bool utf8;
	bool condstore;
	uint64_t selected; /* the id of its mailbox; 0: none */
	/* Its command that has just succeeded, which is no news to it; or NULL.
	 */
	const struct imap_command *own;
};

#endif
