/*
 * What the log and a trace may show of a client's commands. Pure.
 *
 * A client that has lost step sends passwords and lines of mail as commands, so
 * nothing is shown of a line that names no command. The second word of such a
 * line can name one by chance ("Subject: Status of ..."). So from a sign of
 * lost step until a command succeeds, a malformed command shows only its name.
 */
#ifndef IMAP_TRACE_SHOWN_H
#define IMAP_TRACE_SHOWN_H

#include "base/buf.h"
#include "imap/command.h"

#define IMAP_SHOWN_MAX 1024 /* bytes of the arguments; the log cuts earlier */

/* Where arguments may be shown. Each includes those before. */
enum imap_sight {
	IMAP_SHOWN_NOWHERE,
	IMAP_SHOWN_IN_TRACE,
	IMAP_SHOWN_IN_LOG, /* they are words of the protocol */
};

enum imap_sight imap_kind_sight(enum imap_kind kind);

/* Appends arguments as they were sent, without the bytes of literals. */
void imap_show_arguments(struct slice text, struct buf *out);

/*
 * Appends the line for a trace. Of a command that is not `whole`, it reads only
 * the head and `text`.
 */
void imap_show_command(const struct imap_command *command, bool whole,
		       struct buf *out);

/* The mailbox that a whole command names; empty: none. */
struct slice imap_command_mailbox(const struct imap_command *command);

/* Is it about the selected mailbox? */
bool imap_kind_uses_selected(enum imap_kind kind);

/* May mail or a secret follow as commands, if the server refuses this one? */
bool imap_kind_risks_step(enum imap_kind kind);

/* Is the name of an unknown command that of an extension, such as XAPPLE? */
bool imap_is_extension_name(struct slice name);

#endif
