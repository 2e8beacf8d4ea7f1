/*
 * Mailboxes and messages as JSON (items.h).
 */
#include "server/admin/helpdesk/items.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "node/core/admin_string.h"
#include "server/core/json/json_fields.h"
#include "server/admin/deleted/envelopes.h"

json_t *helpdesk_mailbox_item(const struct selected *selected)
{
	json_t *item = json_object();

	field_set(item, "name", selected->mailbox.name);
	field_set(item, "title", selected->title);
	if (selected->user.len > 0) {
		field_set(item, "user", selected->user);
		field_set(item, "folder", selected->folder);
	}
	field_set(item, "held", selected->held);
	return item;
}

json_t *helpdesk_count_item(const struct selected *selected, uint64_t count,
			    const struct uidset *uids)
{
	json_t *item = helpdesk_mailbox_item(selected);
	struct buf text = { 0 };

	field_set(item, "messages", count);
	if (uids) {
		uidset_format(uids, &text);
		field_set(item, "uids", buf_cstr(&text));
	}
	buf_fini(&text);
	return item;
}

json_t *helpdesk_piece_item(const struct selected *selected,
			    const struct imap_row *row,
			    const struct imap_read_piece *piece)
{
	json_t *item = helpdesk_mailbox_item(selected);
	struct buf text = { 0 };

	field_set(item, "mailbox_id", selected->mailbox.id);
	field_set(item, "uid", row->uid);
	field_set(item, "bytes", row->size);
	field_set(item, "offset", piece->offset);
	base64_encode(piece->octets, &text);
	field_set(item, "base64", json_string_nocheck(buf_cstr(&text)));
	buf_fini(&text);
	return item;
}

static json_t *flags_of(const struct imap_ask_rows *rows,
			const struct imap_row *row)
{
	json_t *flags = json_array();

	for (uint32_t bit = 1; bit != 0 && bit <= row->flags; bit <<= 1)
		if (row->flags & bit)
			field_append(flags,
				     imap_flag_name((enum imap_flag)bit));
	for (unsigned n = 0;
	     imap_row_next_keyword(row, &n) && n < rows->keyword_count; n++)
		field_append(flags, rows->keywords[n]);
	return flags;
}

void helpdesk_add_messages(const struct selected *selected,
			   const struct imap_ask_rows *rows, json_t *items)
{
	struct admin_envelopes subjects = { 0 };

	for (size_t i = 0; i < rows->count; i++) {
		const struct imap_row *row = &rows->rows[i];
		const struct excerpt message = { .bytes = row->structure,
						 .hash = row->body,
						 .mailbox =
							 selected->mailbox.id,
						 .uid = row->uid };
		json_t *item = helpdesk_mailbox_item(selected);

		field_set(item, "uid", row->uid);
		field_set(item, "key",
			  json_sprintf("%" PRIu64 ":%" PRIu32,
				       selected->mailbox.id, row->uid));
		field_set(item, "bytes", row->size);
		field_set(item, "received_ms",
			  (uint64_t)row->internal_date_s * 1000);
		field_set(item, "saved_ms", (uint64_t)row->save_date_s * 1000);
		field_set(item, "flags", flags_of(rows, row));
		admin_envelopes_add(&subjects, message, item);
		field_append(items, item);
	}
	admin_envelopes_finish(&subjects);
}

bool helpdesk_next_key(struct slice *keys, uint64_t *mailbox_r, uint32_t *uid_r)
{
	struct slice key = slice_cut(keys, ',');
	uint64_t uid;

	if (!slice_to_u64(slice_cut(&key, ':'), UINT64_MAX, mailbox_r) ||
	    !slice_to_u64(key, UINT32_MAX, &uid) || uid == 0)
		return false;
	*uid_r = (uint32_t)uid;
	return true;
}
