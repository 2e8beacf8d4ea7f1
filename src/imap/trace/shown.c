/*
 * What the log and a trace may show of a client's commands (shown.h).
 */
#include "imap/trace/shown.h"

#include <inttypes.h>

#include "base/text/literal.h"
#include "imap/writer.h"

#define EXTENSION_NAME_MAX 32

/* A new command must choose here. */
enum imap_sight imap_kind_sight(enum imap_kind kind)
{
	switch (kind) {
	case IMAP_AUTHENTICATE:
	case IMAP_LOGIN:
	case IMAP_SETMETADATA:
		break;
	case IMAP_ENABLE:
	case IMAP_EXAMINE:
	case IMAP_FETCH:
	case IMAP_SELECT:
	case IMAP_STATUS:
	case IMAP_STORE:
		return IMAP_SHOWN_IN_LOG;
	case IMAP_APPEND:
	case IMAP_CANCELUPDATE:
	case IMAP_CAPABILITY:
	case IMAP_CHECK:
	case IMAP_CLOSE:
	case IMAP_COMPRESS:
	case IMAP_COPY:
	case IMAP_CREATE:
	case IMAP_DELETE:
	case IMAP_DELETEACL:
	case IMAP_ESEARCH:
	case IMAP_EXPUNGE:
	case IMAP_GETACL:
	case IMAP_GETMETADATA:
	case IMAP_GETQUOTA:
	case IMAP_GETQUOTAROOT:
	case IMAP_ID:
	case IMAP_IDLE:
	case IMAP_LIST:
	case IMAP_LISTRIGHTS:
	case IMAP_LOGOUT:
	case IMAP_LSUB:
	case IMAP_MOVE:
	case IMAP_MYRIGHTS:
	case IMAP_NAMESPACE:
	case IMAP_NOOP:
	case IMAP_NOTIFY:
	case IMAP_RENAME:
	case IMAP_REPLACE:
	case IMAP_SEARCH:
	case IMAP_SETACL:
	case IMAP_SETQUOTA:
	case IMAP_SORT:
	case IMAP_STARTTLS:
	case IMAP_SUBSCRIBE:
	case IMAP_THREAD:
	case IMAP_UNAUTHENTICATE:
	case IMAP_UNSELECT:
	case IMAP_UNSUBSCRIBE:
	case IMAP_XLIST:
		return IMAP_SHOWN_IN_TRACE;
	}
	return IMAP_SHOWN_NOWHERE;
}

struct slice imap_command_mailbox(const struct imap_command *command)
{
	const struct imap_mailbox *mailbox = imap_command_named(command);

	if (!mailbox)
		return SLICE_NONE;
	return mailbox->valid ? mailbox->name : mailbox->raw;
}

bool imap_kind_uses_selected(enum imap_kind kind)
{
	return imap_kind_states(kind) == IMAP_IN_SELECTED ||
	       kind == IMAP_NOOP || kind == IMAP_IDLE;
}

bool imap_kind_risks_step(enum imap_kind kind)
{
	return imap_kind_appends(kind) ||
	       imap_kind_sight(kind) == IMAP_SHOWN_NOWHERE;
}

bool imap_is_extension_name(struct slice name)
{
	for (size_t i = 0; i < name.len; i++)
		if ((name.data[i] < 'A' || name.data[i] > 'Z') &&
		    (name.data[i] < '0' || name.data[i] > '9') &&
		    name.data[i] != '-')
			return false;
	return name.len > 1 && name.len <= EXTENSION_NAME_MAX &&
	       name.data[0] == 'X';
}

void imap_show_arguments(struct slice text, struct buf *out)
{
	size_t end = out->len + IMAP_SHOWN_MAX;

	(void)slice_cut_start(&text, ' ');
	while (text.len > 0 && out->len < end) {
		struct slice line = slice_cut_line(&text);
		struct literal literal;

		buf_add_slice(out, slice_first(line, end - out->len));
		if (!literal_cut(&line, &literal) || literal.size >= text.len)
			break;
		text = slice_from(text, (size_t)literal.size);
	}
}

static void show_append(const struct imap_append *append, struct buf *out)
{
	const struct imap_append_item *item = append->last;

	buf_add_slice(out, slice_first(append->mailbox.raw, IMAP_SHOWN_MAX));
	if (!item)
		return;
	buf_add_octet(out, ' ');
	imap_write_flags(out, item->flags.flags, NULL, 0);
	buf_printf(out, " {%" PRIu64 "}", item->size);
	if (append->count > 1)
		buf_printf(out, ", the last of %zu", append->count);
}

void imap_show_command(const struct imap_command *command, bool whole,
		       struct buf *out)
{
	buf_printf(out, "%.*s %s%s ", SLICE_FMT(command->tag),
		   command->uid ? "UID " : "", imap_kind_name(command->kind));
	if (imap_kind_sight(command->kind) == IMAP_SHOWN_NOWHERE)
		buf_add_str(out, "...");
	else if (whole && imap_kind_appends(command->kind))
		show_append(&command->append, out);
	else
		imap_show_arguments(command->text, out);
	out->len = slice_trim(buf_slice(out)).len;
}
