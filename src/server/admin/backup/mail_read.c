/*
 * Answers a backup's requests for mail (mail_read.h).
 */
#include "server/admin/backup/mail_read.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "base/mem.h"
#include "cluster/mailgroup/keywords/more_keywords.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/move/mailgroup_way_back.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "cluster/mailgroup/resource/resource.h"
#include "server/admin/backup/fields.h"
#include "server/admin/backup/vacation.h"
#include "store/bodies/cold/body_batch.h"

static uint32_t uid_field(const json_t *request, const char *key)
{
	uint64_t number = field_number(request, key);

	return number < UINT32_MAX ? (uint32_t)number : UINT32_MAX;
}

static enum err status_get(struct store_txn *txn, uint64_t mailbox,
			   struct mailgroup_status *status_r)
{
	mailgroup_status_get(txn, mailbox, 0, status_r);
	if (mailgroup_is_absent(txn, mailbox))
		return ERR_MOVED;
	if (!status_r->sealed || mailgroup_holds_sealed(txn, mailbox))
		return ERR_NONE;
	/* One that never had mail may be held too: it has no root to tell. */
	return status_r->uidnext > 1 || mailgroup_is_purging(txn, mailbox)
		       ? ERR_GONE
		       : ERR_NONE;
}

/* ---- status ---- */

static json_t *status_json(struct store_txn *txn, uint64_t mailbox,
			   const struct mailgroup_status *status)
{
	json_t *object = json_object();
	uint32_t moved_below;

	if (mailgroup_moved_below(txn, mailbox, &moved_below))
		field_set_number(object, "moved_below", moved_below);
	field_mark(object, "frozen", mailgroup_is_handed_over(txn, mailbox));
	field_set_number(object, "uidnext", status->uidnext);
	field_set_number(object, "modseq", status->highestmodseq);
	field_set_number(object, "messages", status->exists);
	field_set_number(object, "saved",
			 mailgroup_saved_below(txn, mailbox, status->uidnext));
	return object;
}

static enum err read_status(struct store_txn *txn, const json_t *request,
			    struct buf *out)
{
	const json_t *ids = json_object_get(request, "mailboxes");
	const json_t *id;
	json_t *all;

	if (json_array_size(ids) > BACKUP_STATUS_MAX)
		return ERR_LIMIT;
	all = json_array();
	FIELD_EACH (ids, id) {
		uint64_t mailbox = (uint64_t)json_integer_value(id);
		struct mailgroup_status status;
		json_t *one = status_get(txn, mailbox, &status)
				      ? json_null()
				      : status_json(txn, mailbox, &status);

		if (json_is_object(one) && vacation_records_exist(txn, mailbox))
			json_object_set_new(one, "vacation", json_true());
		json_array_append_new(all, one);
	}
	field_dump(all, out);
	json_decref(all);
	return ERR_NONE;
}

/* ---- state ---- */

struct page {
	struct uidset uids;
	struct uidset flags[BACKUP_FLAGS];
	struct uidset *keywords; /* by number */
	unsigned keyword_count;
	struct mailgroup_keywords names;
	uint32_t next; /* the first UID of the next page; 0: none */
};

static void page_add(struct page *page, const struct mailgroup_row *row)
{
	uidset_add(&page->uids, row->uid, row->uid);
	for (unsigned i = 1; i < BACKUP_FLAGS; i++) /* \Seen is per user */
		if (row->flags >> i & 1)
			uidset_add(&page->flags[i], row->uid, row->uid);
	for (unsigned n = 0;
	     keyword_set_next(&row->keywords, &n) && n < page->keyword_count;
	     n++)
		uidset_add(&page->keywords[n], row->uid, row->uid);
}

static void page_read(struct page *page, struct store_txn *txn,
		      uint64_t mailbox, struct uid_range range)
{
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	struct more_keywords_used used;
	unsigned count = 0;

	mailgroup_keywords_get(txn, mailbox, &page->names);
	page->keyword_count = more_keywords_used(txn, mailbox, &used);
	if (page->keyword_count == 0)
		page->keyword_count = page->names.count;
	page->keywords =
		mem_zalloc(page->keyword_count + 1, sizeof(*page->keywords));
	if (range.first == 0 || range.first > range.last)
		return;
	mailgroup_walk_begin(&walk, txn, mailbox, 0, range.first, range.last,
			     MAILGROUP_STATE);
	while (page->next == 0 && mailgroup_walk_next(&walk, &row))
		if (count++ < BACKUP_STATE_MAX)
			page_add(page, &row);
		else
			page->next = row.uid;
	mailgroup_walk_end(&walk);
}

/* Appends [name, set] unless the set is empty, and frees the set. */
static void add_pair(json_t *pairs, json_t *name, struct uidset *uids)
{
	if (uids->count > 0)
		json_array_append_new(
			pairs, json_pack("[O, o]", name, field_of_uids(uids)));
	json_decref(name);
	uidset_fini(uids);
}

/* Frees the page's sets. */
static json_t *page_json(struct page *page, struct store_txn *txn,
			 uint64_t mailbox)
{
	json_t *flags = json_array();
	json_t *seen = json_array();
	json_t *uids = field_of_uids(&page->uids);

	for (unsigned i = 0; i < BACKUP_FLAGS; i++)
		add_pair(flags, json_string(backup_flag_names[i]),
			 &page->flags[i]);
	for (unsigned i = 0; i < page->keyword_count; i++)
		if (page->keywords[i].count > 0)
			add_pair(flags,
				 field_of_text(mailgroup_keyword_name(
					 &page->names, i)),
				 &page->keywords[i]);
	mem_free(page->keywords);
	for (uint64_t user = 0;
	     mailgroup_reader_seek(txn, mailbox, &user) && user < INT64_MAX;
	     user++) {
		struct uidset set = { 0 };

		mailgroup_seen_among(txn, mailbox, user, &page->uids, &set);
		add_pair(seen, json_integer((json_int_t)user), &set);
	}
	uidset_fini(&page->uids);
	return json_pack("{s:o, s:o, s:o}", "uids", uids, "flags", flags,
			 "seen", seen);
}

static void read_state(struct store_txn *txn, const json_t *request,
		       const struct mailgroup_status *status, struct buf *out)
{
	uint64_t mailbox = field_number(request, "mailbox");
	struct page *page = mem_zalloc(1, sizeof(*page));
	json_t *answer = status_json(txn, mailbox, status);
	struct uid_range range = { uid_field(request, "first"),
				   uid_field(request, "last") };

	if (range.last >= status->uidnext)
		range.last = status->uidnext - 1;
	page_read(page, txn, mailbox, range);
	json_object_set_new(answer, "page", page_json(page, txn, mailbox));
	field_set_number(answer, "next", page->next);
	field_set_number(answer, "saved_below",
			 mailgroup_saved_below(txn, mailbox,
					       uid_field(request, "below")));
	field_dump(answer, out);
	json_decref(answer);
	mem_free(page);
}

/* ---- rows ---- */

/* An event or a contact has its name and its record; mail has neither. */
static void add_resource(struct slice structure, struct buf *out)
{
	struct resource_record record;

	if (!resource_record_decode(structure, &record))
		return;
	buf_add_str(out, ",\"");
	hex_encode(record.name, out);
	buf_add_str(out, "\",\"");
	hex_encode(structure, out);
	buf_add_octet(out, '"');
}

static void read_rows(struct store_txn *txn, const json_t *request,
		      const struct mailgroup_status *status, struct buf *out)
{
	uint32_t first = uid_field(request, "first");
	uint32_t last = uid_field(request, "last");
	struct mailgroup_walk walk;
	struct mailgroup_row row;

	if (last >= status->uidnext)
		last = status->uidnext - 1;
	if (first == 0 || first > last) {
		buf_add_str(out, "[]");
		return;
	}
	buf_add_octet(out, '[');
	mailgroup_walk_begin(&walk, txn, field_number(request, "mailbox"), 0,
			     first, last, MAILGROUP_FIXED);
	for (unsigned n = 0;
	     n < BACKUP_ROWS_MAX && mailgroup_walk_next(&walk, &row); n++) {
		buf_printf(out, "%s[%" PRIu32 ",\"", n ? "," : "", row.uid);
		hex_encode(sha256_slice(&row.hash), out);
		buf_printf(out, "\",%" PRIu64 ",%" PRId64 ",%d", row.size,
			   row.date_s, row.zone_min);
		add_resource(row.structure, out);
		buf_add_octet(out, ']');
	}
	mailgroup_walk_end(&walk);
	buf_add_octet(out, ']');
}

enum err mail_read_tables(struct store_txn *txn, const json_t *request,
			  struct buf *out)
{
	const char *what = field_string(request, "what");
	uint64_t mailbox = field_number(request, "mailbox");
	struct mailgroup_status status;
	enum err err;

	if (strcmp(what, "status") == 0)
		return read_status(txn, request, out);
	err = status_get(txn, mailbox, &status);
	if (err)
		return err;
	if (strcmp(what, "state") == 0)
		read_state(txn, request, &status, out);
	else if (strcmp(what, "rows") == 0)
		read_rows(txn, request, &status, out);
	else if (strcmp(what, "vacation") == 0)
		vacation_records_dump(txn, mailbox, out);
	else
		return ERR_SYNTAX;
	return ERR_NONE;
}

/* ---- bodies ---- */

/* [hash, offset, length] */
static bool piece_decode(const json_t *piece, struct body_want *want_r)
{
	json_int_t offset = json_integer_value(json_array_get(piece, 1));
	json_int_t len = json_integer_value(json_array_get(piece, 2));
	struct sha256 hash = { 0 };
	bool is_valid = field_to_hash(json_array_get(piece, 0), &hash);

	*want_r = body_want_range(&hash, (uint64_t)offset, (uint64_t)len);
	return is_valid;
}

static struct body_want want_at(const void *pieces, size_t index)
{
	struct body_want want;

	(void)piece_decode(json_array_get(pieces, index), &want);
	return want;
}

/* While the object store fails, the request fails: the message is not lost. */
static enum err read_placed(struct query_run *run, const struct body_want *want,
			    bool defers)
{
	struct buf *out = run->answer;
	size_t at = out->len;
	enum err err;

	buf_add_octet(out, BACKUP_PIECE_DEFERRED);
	if (defers)
		return ERR_NONE;
	err = query_read_body(run, &want->hash, want->offset, (size_t)want->len,
			      out);
	out->data[at] = !err;
	return err == ERR_UNAVAILABLE ? err : ERR_NONE;
}

static enum err read_piece(struct query_run *run, const json_t *piece,
			   bool defers)
{
	struct buf *out = run->answer;
	struct mailgroup_place place;
	struct body_want want;
	size_t got = 0;
	uint8_t *at;
	enum err err = ERR_NONE;

	if (!piece_decode(piece, &want))
		return ERR_SYNTAX;
	if (want.len > BACKUP_BODY_BYTES_MAX ||
	    out->len + want.len > BACKUP_BODY_BYTES_MAX + BACKUP_PIECES_MAX)
		return ERR_LIMIT;
	at = buf_reserve(out, 1 + (size_t)want.len);
	if (want.len > 0)
		err = body_read(run->node->bodies, &want.hash, want.offset,
				at + 1, (size_t)want.len, &got);
	if (err && mailgroup_place_find(run->txn, &want.hash, &place))
		return read_placed(run, &want, defers);
	if (err)
		query_note_read_error(run, &want.hash, err);
	at[0] = !err && got == want.len;
	out->len += 1 + (at[0] ? got : 0);
	return ERR_NONE;
}

enum err mail_read_bodies(struct query_run *run, const json_t *request)
{
	const json_t *pieces = json_object_get(request, "pieces");
	size_t count = json_array_size(pieces);
	struct body_batch batch =
		body_batch_of(run->node->bodies, want_at, pieces, count);

	if (count > BACKUP_PIECES_MAX)
		return ERR_LIMIT;
	for (size_t i = 0; i < count; i++) {
		enum err err = read_piece(run, json_array_get(pieces, i),
					  field_flag(request, "defer"));

		if (err)
			return err;
		body_batch_note(&batch, i);
	}
	return ERR_NONE;
}
