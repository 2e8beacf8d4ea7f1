/*
 * Reads the messages, flags and dates from the files of one folder of an
 * import. A file that cannot be read is named and counted.
 */
#include "base/text/unicode.h"
#include "cmd/import/import_sender.h"

#include <time.h>

#include "cmd/import/import_inflate.h"
#include "cmd/import/import_layout.h"
#include "formats/emlx.h"
#include "formats/mbox.h"

#define MESSAGES_PER_DRAW 16

/* `more`: the bytes so far of the current file. */
static void count_message(struct plan *plan, uint64_t more)
{
	if (++plan->messages_done % MESSAGES_PER_DRAW == 0)
		progress_draw(plan->ctl, plan->bytes_done + more, plan->bytes,
			      plan->messages_done, "messages");
}

static void reset_flags(struct sender *sender, const struct plan_item *item)
{
	format_flags_clear(&sender->flags);
	sender->flags.system = item->flags;
	for (struct slice rest = item->keywords; rest.len > 0;)
		format_flags_add_keyword(&sender->flags, slice_cut(&rest, ' '));
}

static int64_t from_local_time(int64_t as_if_utc_s)
{
	time_t seconds = (time_t)as_if_utc_s;
	struct tm fields;

	if (!gmtime_r(&seconds, &fields))
		return as_if_utc_s;
	fields.tm_isdst = -1;
	return mktime(&fields);
}

static bool take_former_of_mbox(struct sender *sender,
				const struct source_file *file,
				const struct mbox_message *message,
				struct slice text)
{
	if (sender->held.keys.len == 0 || text.len > sender->message_max)
		return false;
	buf_clear(&sender->former);
	mbox_message_with_fields(message, &sender->former);
	return sender_take_former(sender, buf_slice(&sender->former), text) ||
	       (file->single &&
		sender_take_former(sender, sender->view.bytes, text));
}

static void send_mbox(struct sender *sender, const struct plan_item *item)
{
	const struct source_file *file = item->file;
	struct slice all = sender->view.bytes;
	struct mbox_message message;
	uint64_t number = 0;
	struct mbox mbox;

	if (!mbox_open(all, &mbox)) {
		plan_skip(sender->plan, sender->folder, file, SKIP_UNKNOWN,
			  "not an mbox");
		return;
	}
	reset_flags(sender, item);
	while (!sender_has_ended(sender) &&
	       mbox_next(&mbox, &sender->flags, &message) &&
	       !(file->error && mbox.rest.len == 0)) {
		struct slice text = message.raw;
		int64_t date_s = message.date_s ? message.date_s : item->date_s;

		/* One that is far too large is not copied to find that out. */
		if (text.len / 2 <= sender->message_max) {
			buf_clear(&sender->text);
			mbox_message_text(&message, &sender->text);
			text = buf_slice(&sender->text);
		}
		number++;
		if (message.status.expunged)
			sender->folder->skipped[SKIP_EXPUNGED]++;
		else if (take_former_of_mbox(sender, file, &message, text))
			sender->folder->present++;
		else
			sender_offer(sender, file, number, text,
				     message.local_time
					     ? from_local_time(date_s)
					     : date_s);
		count_message(sender->plan, all.len - mbox.rest.len);
		reset_flags(sender, item);
	}
	if (file->error)
		plan_skip(sender->plan, sender->folder, file, SKIP_UNREADABLE,
			  file->error);
}

/* A file of a Maildir or a spool. False: it was skipped. */
static bool open_stored(struct sender *sender, const struct plan_item *item,
			struct slice *text)
{
	enum sniff_kind kind = sniff(*text);
	enum err err = ERR_NONE;

	if (kind == SNIFF_GZIP || kind == SNIFF_COMPRESSED) {
		err = inflate_all(*text, (size_t)sender->message_max,
				  &sender->text);
		*text = buf_slice(&sender->text);
		kind = sniff(*text);
	}
	if (err && err != ERR_TOO_BIG) {
		plan_skip(sender->plan, sender->folder, item->file,
			  SKIP_UNREADABLE,
			  "its compression is damaged, not imported");
		return false;
	}
	/* A server shows what its index lists, even without a header. */
	if (kind == SNIFF_MESSAGE || kind == SNIFF_FIELDS ||
	    kind == SNIFF_MBOX || kind == SNIFF_EMPTY ||
	    (item->kind == ITEM_LISTED &&
	     (kind == SNIFF_TEXT || kind == SNIFF_CR_ONLY))) {
		*text = utf8_skip_bom(*text);
		return true;
	}
	if (!sniff_is_control_file(item->file->name))
		plan_skip(sender->plan, sender->folder, item->file,
			  SKIP_UNKNOWN, NULL);
	return false;
}

/* Like a message of an mbox, but not quoted, and the From_ line is optional. */
static void open_thunderbird(struct sender *sender, struct slice *text)
{
	struct mbox_message message = { .raw = *text };
	struct buf plain = { 0 };

	if (mbox_begins(message.raw))
		slice_cut(&message.raw, '\n');
	mbox_status_read(message.raw, false, &sender->flags, &message.status);
	/* Its sender may have written these fields: never \Deleted. */
	sender->flags.system &= ~(unsigned)FORMAT_DELETED;
	mbox_message_text(&message, &plain);
	buf_fini(&sender->text); /* `*text` may have been in it */
	sender->text = plain;
	*text = buf_slice(&sender->text);
}

static bool open_emlx(struct sender *sender, const struct source_file *file,
		      struct slice *text)
{
	struct emlx emlx;

	if (import_has_suffix(file->name, ".partial.emlx")) {
		plan_skip(sender->plan, sender->folder, file, SKIP_UNREADABLE,
			  "its attachments are stored elsewhere, not imported; "
			  "export the mailbox from Apple Mail and import that");
		return false;
	}
	if (emlx_parse(*text, &emlx)) {
		plan_skip(sender->plan, sender->folder, file, SKIP_UNREADABLE,
			  "it is truncated, not imported");
		return false;
	}
	emlx_flags(&emlx, &sender->flags);
	*text = emlx.message;
	return true;
}

static bool open_loose(struct sender *sender, const struct plan_item *item,
		       struct slice *text)
{
	const struct source_file *file = item->file;
	struct mbox_status status;
	bool several;

	*text = sniff_skip_preamble(*text);
	several = !import_has_suffix(file->name, ".eml") &&
		  mbox_has_separator(*text);
	if (several && !sniff_is_field(*text)) {
		plan_skip(sender->plan, sender->folder, file, SKIP_UNKNOWN,
			  "an mbox with a damaged first line, not imported; "
			  "that line must begin with \"From \"");
		return false;
	}
	/* A message may also quote another, From_ line and all. */
	if (several)
		plan_warn(sender->plan, file, false,
			  "read as one message, although it contains others; "
			  "if it is an mbox, add a first line \"From -\"");
	/* Its sender may have written these fields: never \Deleted. */
	mbox_status_read(*text, false, &sender->flags, &status);
	sender->flags.system &= item->flags | ~(unsigned)FORMAT_DELETED;
	return true;
}

/* Narrows `*text` to the message and adds its flags. False: it was skipped. */
static bool open_file(struct sender *sender, const struct plan_item *item,
		      struct slice *text)
{
	if (item->kind == ITEM_AS_IS || !sender->folder->opened)
		return true;
	if (item->kind == ITEM_LOOSE)
		return open_loose(sender, item, text);
	if (item->kind == ITEM_EMLX)
		return open_emlx(sender, item->file, text);
	if (!open_stored(sender, item, text))
		return false;
	if (item->kind == ITEM_THUNDERBIRD && text->len <= sender->message_max)
		open_thunderbird(sender, text);
	return true;
}

/* A stored copy of a compressed or an .emlx file is not the message. */
static bool take_former_of_file(struct sender *sender,
				const struct plan_item *item, struct slice text)
{
	struct slice whole = sender->view.bytes;
	enum sniff_kind kind;

	if (sender->held.keys.len == 0 || item->kind == ITEM_EMLX)
		return false;
	kind = sniff(whole);
	return kind != SNIFF_GZIP && kind != SNIFF_COMPRESSED &&
	       sender_take_former(sender, whole, text);
}

/* Does the item belong to the current request? */
static bool is_due(const struct sender *sender, const struct plan_item *item)
{
	return sender->uid_min == 0 || sender->second == (item->uid == 0);
}

static void send_file(struct sender *sender, const struct plan_item *item)
{
	struct slice text = sender->view.bytes;

	reset_flags(sender, item);
	if (open_file(sender, item, &text)) {
		if (take_former_of_file(sender, item, text))
			sender->folder->present++;
		else
			sender_offer(sender, item->file, 0, text, item->date_s);
	}
	if (is_due(sender, item))
		count_message(sender->plan, 0);
}

void sender_read_items(struct sender *sender)
{
	struct plan_folder *folder = sender->folder;
	struct plan *plan = sender->plan;

	for (size_t i = 0; i < folder->count && !sender_has_ended(sender);
	     i++) {
		struct plan_item *item = &folder->items[i];
		const char *error;

		if (!is_due(sender, item))
			continue;
		sender->item = item;
		error = source_read(&plan->source, item->file, SIZE_MAX,
				    &sender->view);
		if (error)
			plan_skip(plan, folder, item->file, SKIP_UNREADABLE,
				  error);
		else if (item->kind == ITEM_MBOX)
			send_mbox(sender, item);
		else
			send_file(sender, item);
		if (is_due(sender, item))
			plan->bytes_done += item->file->size;
	}
}
