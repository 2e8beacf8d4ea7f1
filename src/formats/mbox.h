/*
 * An mbox, cut into its messages: mboxo, mboxrd, mboxcl and mboxcl2 (RFC 4155).
 *
 * A message ends where its Content-Length says, if a From_ line or the end of
 * the file is there. Otherwise it ends at the next line that begins with "From
 * " and looks like a separator: by its date, and by the header that follows.
 */
#ifndef FORMATS_MBOX_H
#define FORMATS_MBOX_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "formats/flags.h"
#include "formats/mbox_status.h"

struct mbox {
	struct slice rest; /* begins with a From_ line, or is empty */
	bool from_server;  /* its first message has X-IMAP or X-IMAPbase */
};

struct mbox_message {
	struct slice raw; /* borrowed: as in the file, without the separator */
	bool quoted;      /* ">From " stands for "From " */
	struct mbox_status status;
	int64_t date_s;  /* of its arrival; 0: unknown */
	bool local_time; /* date_s reads a server's local time as UTC */
};

/* Does the text begin with a From_ line and a message? */
bool mbox_begins(struct slice text);

/* Does a further message, with a dated From_ line, begin within the text? */
bool mbox_has_separator(struct slice text);

/*
 * Starts after a byte order mark, empty lines, and the pseudo-message in which
 * a server keeps folder data. False: the first line is no From_ line.
 */
bool mbox_open(struct slice text, struct mbox *mbox_r);

/* Cuts off the next message and adds its flags; false at the end. */
bool mbox_next(struct mbox *mbox, struct format_flags *flags,
	       struct mbox_message *message_r);

/* Appends the message, unquoted and without the mbox's own header fields. */
void mbox_message_text(const struct mbox_message *message, struct buf *out);

/* Appends the message with those fields, and with every ">From " unquoted. */
void mbox_message_with_fields(const struct mbox_message *message,
			      struct buf *out);

#endif
