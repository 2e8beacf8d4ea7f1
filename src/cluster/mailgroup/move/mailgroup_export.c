/*
 * The passes over a moving user's mailboxes (mailgroup_export.h).
 *
 * For each mailbox: START -> MESSAGES -> SEEN -> VANISHED -> RECORDS ->
 * KEYWORDS -> HEADER. Then the group's delivery records. The position is a
 * plain value, so that a batch can be read again; the UIDs to send are computed
 * anew in each transaction.
 */
#include "cluster/mailgroup/move/mailgroup_export.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/keywords/more_keywords.h"
#include "cluster/mailgroup/mailgroup_bits.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "raft/apply/row.h"
#include "store/objects/object_head.h"

/* With the largest last item, a batch still fits COMMAND_MAX. */
#define BATCH_BYTES (88 * 1024)
#define BATCH_BODY_BYTES (16u << 20) /* fetched well within OFFER_MS */
#define BATCH_VISITS 5000            /* mailboxes or records; some 10 ms */

/* What the target has of a mailbox. */
struct progress {
	uint64_t since;  /* all changes up to this MODSEQ; 0: nothing */
	uint32_t known;  /* the immutable rows below this UID */
	uint64_t serial; /* Sieve's records up to this serial number */
	unsigned
		keyword_pages; /* of more_keywords.h, up to the last with any */
	uint64_t fingerprint;
	bool exact; /* it equals the mailbox with that fingerprint */
};

struct box {
	uint64_t id; /* first, for compare_u64 */
	bool needs_reset;
	bool dropped; /* it is no longer the user's */
	struct progress now;
	struct progress next; /* once the batch is committed */
};

enum stage {
	STAGE_START,
	STAGE_MESSAGES,
	STAGE_SEEN,
	STAGE_VANISHED,
	STAGE_RECORDS,
	STAGE_KEYWORDS,
	STAGE_HEADER,
	STAGE_END,
};

struct position {
	size_t box; /* the count of boxes: at the delivery records */
	enum stage stage;
	struct mailgroup_mailbox row; /* at STAGE_START */
	uint64_t fingerprint;         /* likewise */
	uint64_t last_serial;         /* likewise */
	unsigned keyword_page;
	unsigned keyword_pages; /* as in struct progress */
	unsigned record_kind;
	uint64_t serial;
	uint32_t uid;
	uint64_t user;
	uint32_t chunk;
	uint64_t modseq;
	uint64_t time_ms; /* of the next delivery record */
	struct sha256 key;
	uint64_t scanned_ms; /* the group's time when that scan began */
};

struct mailgroup_export {
	struct box *boxes; /* by ascending id */
	size_t count;
	unsigned batch_items;
	bool leaves_user;
	uint64_t root;
	uint64_t delivered_ms; /* older records need not be scanned */
	struct position now;
	struct position next;
	bool next_is_last;
};

/* One call of mailgroup_export_read. */
struct reading {
	struct mailgroup_export *export;
	struct store_txn *txn;
	struct mailgroup_batch *batch;
	struct position *at;
	struct box *box;
	unsigned visits;
};

/* ---- the set of mailboxes ---- */

void mailgroup_batch_fini(struct mailgroup_batch *batch)
{
	buf_fini(&batch->items);
	buf_fini(&batch->hashes);
}

struct mailgroup_export *mailgroup_export_new(unsigned batch_items)
{
	struct mailgroup_export *export = mem_zalloc(1, sizeof(*export));

	MUST(batch_items >= 2 && batch_items <= MAILGROUP_ROWS_MAX);
	export->batch_items = batch_items;
	export->delivered_ms = UINT64_MAX;
	return export;
}

void mailgroup_export_free(struct mailgroup_export **exportp)
{
	mem_free((*exportp)->boxes);
	mem_free(*exportp);
	*exportp = NULL;
}

void mailgroup_export_leave_user(struct mailgroup_export *export, uint64_t root)
{
	export->leaves_user = true;
	export->root = root;
}

void mailgroup_export_set_mailboxes(struct mailgroup_export *export,
				    const uint64_t *ids, size_t count)
{
	struct box *old = export->boxes;
	struct box *boxes = mem_zalloc(export->count + count + 1, sizeof(*old));
	size_t o = 0;
	size_t i = 0;
	size_t n = 0;

	for (; o < export->count || i < count; n++) {
		bool was = o < export->count &&
			   (i == count || old[o].id <= ids[i]);
		bool is = i < count && (!was || old[o].id == ids[i]);

		boxes[n] = was ? old[o++] : (struct box){ .id = ids[i] };
		boxes[n].needs_reset |= !was || !is;
		boxes[n].dropped = !is;
		i += is;
	}
	mem_free(old);
	export->boxes = boxes;
	export->count = n;
}

size_t mailgroup_export_next_reset(const struct mailgroup_export *export,
				   uint64_t *ids_r)
{
	size_t n = 0;

	for (size_t i = 0; i < export->count; i++)
		if (export->boxes[i].needs_reset &&
		    n < MAILGROUP_MOVE_RESET_MAX)
			ids_r[n++] = export->boxes[i].id;
	return n;
}

void mailgroup_export_reset_done(struct mailgroup_export *export)
{
	size_t left = MAILGROUP_MOVE_RESET_MAX;
	size_t n = 0;

	for (size_t i = 0; i < export->count; i++) {
		struct box box = export->boxes[i];

		if (box.needs_reset && left > 0) {
			left--;
			if (box.dropped)
				continue;
			box = (struct box){ .id = box.id, .now.known = 1 };
		}
		export->boxes[n++] = box;
	}
	export->count = n;
}

bool mailgroup_export_has_skipped(const struct mailgroup_export *export)
{
	for (size_t i = 0; i < export->count; i++)
		if (export->boxes[i].needs_reset)
			return true;
	return false;
}

bool mailgroup_export_is_exact(const struct mailgroup_export *export)
{
	for (size_t i = 0; i < export->count; i++)
		if (!export->boxes[i].now.exact)
			return false;
	return !mailgroup_export_has_skipped(export);
}

/* ---- batches ---- */

/* There is always room for two more items: HEADER comes with KEYWORDS. */
static bool is_full(const struct reading *r)
{
	const size_t head_room = store_count(r->txn, MAILGROUP_TABLE_HEAD) > 0
					 ? OBJECT_HEAD_MAX
					 : 0;

	return r->batch->count + 1 >= r->export->batch_items ||
	       r->batch->items.len + head_room >= BATCH_BYTES ||
	       r->batch->body_bytes >= BATCH_BODY_BYTES ||
	       r->visits >= BATCH_VISITS || store_txn_error(r->txn);
}

static void add(struct reading *r, enum mailgroup_item_kind kind,
		struct mailgroup_item *item)
{
	item->kind = kind;
	item->mailbox = r->box->id;
	if (row_want(r->txn, !mailgroup_item_encode(item, &r->batch->items)))
		r->batch->count++;
}

static struct slice keyword_row(const struct reading *r)
{
	struct store_key key = mailgroup_number_key(r->box->id);
	struct store_value value;

	return store_get(r->txn, MAILGROUP_TABLE_KEYWORD, store_key_slice(&key),
			 &value)
		       ? value.fields
		       : SLICE_NONE;
}

/* Whatever a command changes in the mailbox, it changes one of these. */
static uint64_t fingerprint(const struct reading *r)
{
	struct mailgroup_sealed sealed;
	struct mailgroup_mailbox row;
	uint64_t numbers[7];

	(void)mailgroup_mailbox_get(r->txn, r->box->id, &row);
	numbers[0] = row.highestmodseq;
	numbers[1] = row.uidnext;
	numbers[2] = row.root;
	numbers[3] = mailgroup_sealed_get(r->txn, r->box->id, &sealed);
	numbers[4] = sealed.purging;
	numbers[5] = xxh3(keyword_row(r));
	numbers[6] = mailgroup_record_serial(r->txn, r->box->id);
	return xxh3(slice_of(numbers, sizeof(numbers)));
}

/* The UIDs that the target has otherwise, or not at all. */
static void find_changed(const struct reading *r, struct uidset *uids)
{
	const struct progress *now = &r->box->now;

	mailgroup_uids(r->txn, r->box->id, uids);
	if (now->known > 1)
		uidset_remove(uids, 1, now->known - 1);
	if (now->since == 0)
		return;
	mailgroup_changed(r->txn, r->box->id, now->since, uids);
	if (!mailgroup_vanished(r->txn, r->box->id, now->since, uids))
		r->box->needs_reset = true;
}

/* ---- the stages; each returns true when it is complete ---- */

static bool stage_start(struct reading *r)
{
	struct mailgroup_export *export = r->export;
	struct position *at = r->at;
	struct box *box = r->box;

	*at = (struct position){ .box = at->box, .uid = 1 };
	(void)mailgroup_mailbox_get(r->txn, box->id, &at->row);
	at->fingerprint = fingerprint(r);
	at->modseq = box->now.since + 1;
	at->last_serial = mailgroup_record_serial(r->txn, box->id);
	at->serial = box->now.serial;
	box->next = box->now;
	if (box->now.exact && box->now.fingerprint == at->fingerprint)
		at->stage = STAGE_HEADER; /* unchanged: all stages are done */
	if (box->now.since == 0) {
		uint64_t from = at->row.exists ? 0 : mailgroup_time_get(r->txn);

		if (from < export->delivered_ms)
			export->delivered_ms = from;
	}
	return true;
}

/* A placed body stays in its object. */
static void add_with_body(struct reading *r, struct mailgroup_item *item)
{
	const struct sha256 *hash = &item->fixed.hash;

	r->batch->messages++;
	if (!mailgroup_is_placed(r->txn, hash)) {
		add(r, MAILGROUP_ITEM_MESSAGE, item);
		buf_add_slice(&r->batch->hashes, sha256_slice(hash));
		r->batch->body_bytes += item->fixed.size;
	} else if (row_want(r->txn,
			    mailgroup_place_find(r->txn, hash, &item->place) &&
				    mailgroup_object_find(r->txn,
							  &item->place.object,
							  &item->object))) {
		struct buf head = { 0 };

		item->head = mailgroup_head_read(r->txn, hash, &head);
		add(r, MAILGROUP_ITEM_PLACED, item);
		r->batch->placed++;
		buf_fini(&head);
	}
}

static void add_message(struct reading *r, uint32_t uid)
{
	struct mailgroup_item item = { .uid = uid };
	bool known = uid < r->box->now.known;

	if (!mailgroup_state_get(r->txn, r->box->id, uid, &item.state)) {
		if (known)
			add(r, MAILGROUP_ITEM_EXPUNGED, &item);
	} else if (known) {
		add(r, MAILGROUP_ITEM_STATE, &item);
	} else if (row_want(r->txn, mailgroup_fixed_get(r->txn, r->box->id, uid,
							&item.fixed))) {
		add_with_body(r, &item);
	}
}

/* Messages that came after STAGE_START are left to the next pass. */
static bool stage_messages(struct reading *r)
{
	struct position *at = r->at;
	struct uidset uids = { 0 };
	bool complete = true;

	find_changed(r, &uids);
	uidset_remove(&uids, at->row.uidnext, UINT32_MAX);
	for (size_t i = 0; complete && i < uids.count; i++) {
		if (at->uid < uids.ranges[i].first)
			at->uid = uids.ranges[i].first;
		while (at->uid <= uids.ranges[i].last && !is_full(r))
			add_message(r, at->uid++);
		complete = at->uid > uids.ranges[i].last;
	}
	uidset_fini(&uids);
	return complete;
}

/* One user's bitmaps for the chunks of `uids`, and the counter. */
static bool add_seen(struct reading *r, const struct uidset *uids)
{
	struct position *at = r->at;
	struct mailgroup_bits_of of = mailgroup_bits_seen(r->box->id, at->user);
	struct mailgroup_item item = { .user = at->user };

	for (size_t i = 0; i < uids->count; i++) {
		if (at->chunk < uids->ranges[i].first / MAILGROUP_CHUNK)
			at->chunk = uids->ranges[i].first / MAILGROUP_CHUNK;
		while (at->chunk <= uids->ranges[i].last / MAILGROUP_CHUNK) {
			if (is_full(r))
				return false;
			item.number = at->chunk++;
			item.bytes =
				mailgroup_bits_get(r->txn, &of, item.number);
			add(r, MAILGROUP_ITEM_SEEN, &item);
		}
	}
	if (is_full(r))
		return false;
	item.number = mailgroup_seen_count_get(r->txn, r->box->id, at->user);
	add(r, MAILGROUP_ITEM_SEEN_COUNT, &item);
	return true;
}

/* Seeks {mailbox, *number} or the next such key, and reads its number. */
static bool seek_number(struct reading *r, struct store_cursor *cursor,
			uint64_t *number)
{
	struct store_key prefix = mailgroup_number_key(r->box->id);
	struct store_key from = prefix;
	struct slice key;

	store_key_u64(&from, *number);
	store_cursor_bound(cursor, store_key_slice(&prefix));
	if (!store_cursor_seek(cursor, store_key_slice(&from)) ||
	    !store_cursor_in(cursor, store_key_slice(&prefix)))
		return false;
	key = slice_from(cursor->key, prefix.len);
	return row_want(r->txn, store_key_take_u64(&key, number));
}

/* A change of \Seen is a change of the message, for every user. */
static bool stage_seen(struct reading *r)
{
	struct position *at = r->at;
	struct uidset uids = { 0 };
	struct store_cursor cursor;
	bool complete = true;

	find_changed(r, &uids);
	store_cursor_init(&cursor, r->txn, MAILGROUP_TABLE_SEEN_COUNT);
	while (seek_number(r, &cursor, &at->user)) {
		complete = add_seen(r, &uids);
		if (!complete || at->user == UINT64_MAX)
			break;
		at->user++;
		at->chunk = 0;
	}
	store_cursor_fini(&cursor);
	uidset_fini(&uids);
	return complete;
}

static bool stage_vanished(struct reading *r)
{
	struct position *at = r->at;
	struct store_cursor cursor;
	bool complete = true;

	store_cursor_init(&cursor, r->txn, MAILGROUP_TABLE_VANISHED);
	while (seek_number(r, &cursor, &at->modseq) &&
	       at->modseq <= at->row.highestmodseq) {
		struct mailgroup_item item = {
			.modseq = at->modseq,
			.bytes = cursor.value.fields,
		};

		complete = !is_full(r);
		if (!complete)
			break;
		add(r, MAILGROUP_ITEM_VANISHED, &item);
		at->modseq++;
	}
	store_cursor_fini(&cursor);
	return complete;
}

/* The target deletes expired and surplus records by itself. */
static bool stage_records(struct reading *r)
{
	struct position *at = r->at;
	struct mailgroup_item item = { .uid = 0 };

	while (at->last_serial > r->box->now.serial &&
	       at->record_kind < MAILGROUP_RECORD_KINDS) {
		if (is_full(r))
			return false;
		if (mailgroup_record_next(r->txn, r->box->id, at->record_kind,
					  &at->serial, &item.record) &&
		    at->serial <= at->last_serial) {
			add(r, MAILGROUP_ITEM_RECORD, &item);
		} else {
			at->record_kind++;
			at->serial = r->box->now.serial;
		}
	}
	return true;
}

/* All pages that have any keyword, or had one in the pass before. */
static bool stage_keywords(struct reading *r)
{
	struct position *at = r->at;
	struct more_keywords_used used;
	unsigned end = more_keywords_used(r->txn, r->box->id, &used);
	struct buf page = { 0 };
	bool complete = true;

	while (MAILGROUP_KEYWORDS_MAX + at->keyword_page * MORE_KEYWORDS_PAGE <
		       end ||
	       at->keyword_page < r->box->now.keyword_pages) {
		struct mailgroup_item item = { .number = at->keyword_page };

		complete = !is_full(r);
		if (!complete)
			break;
		buf_clear(&page);
		more_keywords_page_get(r->txn, r->box->id, item.number, &page);
		item.bytes = buf_slice(&page);
		add(r, MAILGROUP_ITEM_MORE_KEYWORDS, &item);
		at->keyword_page++;
		if (page.len > 0)
			at->keyword_pages = at->keyword_page;
	}
	buf_fini(&page);
	return complete;
}

static enum mailgroup_item_kind header_kind(const struct mailgroup_mailbox *row)
{
	if (row->recent != 0)
		return MAILGROUP_ITEM_HEADER_RECENT;
	return row->shared_seen.version != 0 ? MAILGROUP_ITEM_HEADER_SEEN
					     : MAILGROUP_ITEM_HEADER;
}

static bool stage_header(struct reading *r)
{
	const struct position *at = r->at;
	struct mailgroup_item item = {
		.bytes = keyword_row(r),
		.row = at->row,
		.exact = fingerprint(r) == at->fingerprint,
	};
	struct mailgroup_sealed sealed;

	if (r->export->root != 0 && !mailgroup_is_kept_id(r->box->id))
		item.row.root = r->export->root;
	item.sealed = mailgroup_sealed_get(r->txn, r->box->id, &sealed);
	item.sealed_ms = sealed.since_ms;
	add(r, MAILGROUP_ITEM_KEYWORDS, &item);
	add(r, header_kind(&item.row), &item);
	r->box->next = (struct progress){
		.since = at->row.highestmodseq,
		.known = at->row.uidnext,
		.serial = at->last_serial,
		.keyword_pages = at->keyword_pages,
		.fingerprint = at->fingerprint,
		.exact = item.exact,
	};
	return true;
}

/* A purge deletes rows in any order. Such a mailbox does not move. */
static bool is_readable(const struct reading *r)
{
	return mailgroup_is_consistent(r->txn, r->box->id);
}

static void read_mailboxes(struct reading *r)
{
	static bool (*const stages[])(struct reading * r) = {
		[STAGE_START] = stage_start,
		[STAGE_MESSAGES] = stage_messages,
		[STAGE_SEEN] = stage_seen,
		[STAGE_VANISHED] = stage_vanished,
		[STAGE_RECORDS] = stage_records,
		[STAGE_KEYWORDS] = stage_keywords,
		[STAGE_HEADER] = stage_header,
	};
	struct position *at = r->at;

	while (at->box < r->export->count && !is_full(r)) {
		r->box = &r->export->boxes[at->box];
		r->box->needs_reset |= !is_readable(r);
		if (r->box->needs_reset || at->stage == STAGE_END) {
			*at = (struct position){ .box = at->box + 1 };
			r->visits++;
		} else if (stages[at->stage](r)) {
			at->stage++;
		}
	}
}

/* ---- delivery records ---- */

static void add_delivery(struct reading *r)
{
	struct mailgroup_item item = { .key = r->at->key };
	struct mailgroup_delivered_row row;

	if (!mailgroup_delivered_get(r->txn, &item.key, &row))
		return;
	r->box = bsearch(&row.mailbox, r->export->boxes, r->export->count,
			 sizeof(*r->box), compare_u64);
	item.uid = row.uid;
	if (r->box && !r->box->needs_reset)
		add(r, MAILGROUP_ITEM_DELIVERED, &item);
}

/* They have no index by mailbox, so all of the group's are scanned by time. */
static bool read_deliveries(struct reading *r)
{
	struct position *at = r->at;
	struct store_cursor cursor;
	struct store_key from;
	bool on;

	if (at->stage == STAGE_START) {
		at->stage = STAGE_END;
		at->time_ms = r->export->delivered_ms;
		at->scanned_ms = mailgroup_time_get(r->txn);
	}
	from = mailgroup_time_key(at->time_ms, &at->key);
	store_cursor_init(&cursor, r->txn, MAILGROUP_TABLE_DELIVERED_TIME);
	for (on = store_cursor_seek(&cursor, store_key_slice(&from)); on;
	     on = store_cursor_next(&cursor)) {
		struct slice key = cursor.key;

		if (!row_want(r->txn, store_key_take_u64(&key, &at->time_ms) &&
					      key.len == SHA256_SIZE))
			break;
		memcpy(at->key.octets, key.data, SHA256_SIZE);
		if (is_full(r))
			break;
		r->visits++;
		add_delivery(r);
	}
	store_cursor_fini(&cursor);
	return !on;
}

/* ---- passes ---- */

void mailgroup_export_begin_pass(struct mailgroup_export *export)
{
	export->now = (struct position){ 0 };
}

void mailgroup_export_read(struct mailgroup_export *export,
			   struct store_txn *txn, struct mailgroup_batch *batch)
{
	struct reading r = {
		.export = export,
		.txn = txn,
		.batch = batch,
		.at = &export->next,
	};

	buf_clear(&batch->items);
	buf_clear(&batch->hashes);
	batch->count = 0;
	batch->placed = 0;
	batch->body_bytes = 0;
	batch->messages = 0;
	export->next = export->now;
	read_mailboxes(&r);
	batch->last = export->next.box == export->count &&
		      (export->leaves_user || read_deliveries(&r));
	export->next_is_last = batch->last;
}

void mailgroup_export_commit(struct mailgroup_export *export)
{
	for (size_t i = export->now.box; i < export->next.box; i++)
		export->boxes[i].now = export->boxes[i].next;
	export->now = export->next;
	if (export->next_is_last)
		export->delivered_ms = export->now.scanned_ms;
}
