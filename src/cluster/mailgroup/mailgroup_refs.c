/*
 * References to bodies, and their index (mailgroup_refs.h).
 *
 * From the first INDEX_BODIES on, every new row is indexed wherever it is. The
 * index is therefore complete when the commands have passed the last row.
 */
#include "cluster/mailgroup/mailgroup_refs.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/objects/objects_row.h"
#include "raft/apply/findings.h"
#include "store/bodies/body_watch.h"
#include "store/tables/check.h"
#include "store/tables/read_ahead.h"

#define FILL_KEY slice_str("by_body") /* in the table TIME */
#define REF_KEY_SIZE (SHA256_SIZE + sizeof(uint64_t) + sizeof(uint32_t))
#define BUCKET_KEY_SIZE 2

struct fill {
	struct mailgroup_body_position next;
	bool done;
};

struct ref {
	struct sha256 hash;
	uint64_t mailbox;
	uint32_t uid;
};

/* ---- rows ---- */

static void fill_fields(struct codec *codec, struct fill *fill)
{
	codec_var64(codec, &fill->next.mailbox);
	codec_var32(codec, &fill->next.uid);
	codec_bool(codec, &fill->done);
}

/* False: the group has no index. */
static bool fill_get(struct store_txn *txn, struct fill *fill_r)
{
	*fill_r = (struct fill){ 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_TIME, FILL_KEY, fill_fields,
		       fill_r);
}

static struct store_key ref_key(const struct sha256 *hash, uint64_t mailbox,
				uint32_t uid)
{
	struct store_key key = mailgroup_hash_key(hash);

	store_key_u64(&key, mailbox);
	store_key_u32(&key, uid);
	return key;
}

static bool ref_at(const struct store_cursor *cursor, struct ref *ref_r)
{
	if (!cursor->valid ||
	    !row_want(cursor->txn, cursor->key.len > SHA256_SIZE))
		return false;
	memcpy(ref_r->hash.octets, cursor->key.data, SHA256_SIZE);
	return mailgroup_take_message_key(cursor->txn,
					  slice_from(cursor->key, SHA256_SIZE),
					  &ref_r->mailbox, &ref_r->uid);
}

/*
 * The index rows whose keys begin alike form a bucket. Its checksum is the XOR
 * of the hashes of these keys. It lies in another table, and so on another
 * page.
 */
static struct slice bucket_of(const struct store_key *key)
{
	return slice_of(key->octets, BUCKET_KEY_SIZE);
}

/* Adds the number of its rows to `*rows`. */
static bool bucket_is_whole(struct store_txn *txn, struct slice bucket,
			    uint64_t *rows)
{
	uint64_t sum = row_number(txn, MAILGROUP_TABLE_BODY_SUM, bucket);
	struct store_cursor cursor;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_BODY);
	store_cursor_bound(&cursor, bucket);
	for (store_cursor_seek(&cursor, bucket);
	     store_cursor_in(&cursor, bucket); store_cursor_next(&cursor)) {
		sum ^= xxh3(cursor.key);
		++*rows;
	}
	store_cursor_fini(&cursor);
	return sum == 0;
}

/* ---- apply ---- */

/* For an index row that was just added or deleted. */
static void update_sum(struct mailgroup_apply *a, const struct store_key *key)
{
	const unsigned table = MAILGROUP_TABLE_BODY_SUM;
	uint64_t sum = row_number(a->txn, table, bucket_of(key)) ^
		       xxh3(store_key_slice(key));

	if (sum)
		row_put_number(a->txn, a->scratch, table, bucket_of(key), sum);
	else
		store_del(a->txn, table, bucket_of(key));
}

static void index_row(void *apply, const struct sha256 *hash, uint64_t mailbox,
		      uint32_t uid)
{
	struct mailgroup_apply *a = apply;
	struct store_key key = ref_key(hash, mailbox, uid);
	struct store_value value;

	if (store_get(a->txn, MAILGROUP_TABLE_BY_BODY, store_key_slice(&key),
		      &value))
		return;
	mailgroup_mark(a->txn, MAILGROUP_TABLE_BY_BODY, &key);
	update_sum(a, &key);
}

void mailgroup_ref_add(struct mailgroup_apply *a, uint64_t mailbox,
		       uint32_t uid, const struct mailgroup_fixed *fixed)
{
	struct fill fill;

	body_watch_add(a->fsm->watch, &fixed->hash); /* model step B20 */
	objects_before_ref_add(a, &fixed->hash);
	mailgroup_fixed_put(a->txn, a->scratch, mailbox, uid, fixed);
	if (fill_get(a->txn, &fill))
		index_row(a, &fixed->hash, mailbox, uid);
}

void mailgroup_ref_delete_known(struct mailgroup_apply *a, uint64_t mailbox,
				uint32_t uid, const struct sha256 *hash)
{
	struct store_key key = mailgroup_message_key(mailbox, uid);

	body_watch_release(a->fsm->watch, hash);
	store_del(a->txn, MAILGROUP_TABLE_FIXED, store_key_slice(&key));
	key = ref_key(hash, mailbox, uid);
	if (!store_del(a->txn, MAILGROUP_TABLE_BY_BODY, store_key_slice(&key)))
		return;
	update_sum(a, &key);
	objects_after_ref_delete(a, hash);
}

void mailgroup_ref_delete(struct mailgroup_apply *a, uint64_t mailbox,
			  uint32_t uid)
{
	struct mailgroup_fixed fixed;

	if (mailgroup_fixed_get(a->txn, mailbox, uid, &fixed))
		mailgroup_ref_delete_known(a, mailbox, uid, &fixed.hash);
}

void mailgroup_index_bodies_fields(struct codec *codec,
				   struct mailgroup_index_bodies *command)
{
	codec_var32(codec, &command->rows);
	if (command->rows > MAILGROUP_ROWS_MAX)
		codec_fail(codec, ERR_LIMIT);
}

bool mailgroup_refs_fill(struct mailgroup_apply *a, unsigned rows)
{
	struct fill fill;

	if (fill_get(a->txn, &fill) && fill.done)
		return false;
	fill.done = !mailgroup_bodies(a->txn, &fill.next, rows, index_row, a);
	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_TIME, FILL_KEY, fill_fields,
		fill);
	return !fill.done;
}

enum err mailgroup_apply_index_bodies(struct mailgroup_apply *a,
				      struct mailgroup_index_bodies *command)
{
	(void)mailgroup_refs_fill(a, command->rows);
	return ERR_NONE;
}

/* ---- reading ---- */

struct mailgroup_refs_status mailgroup_refs_status(struct store_txn *txn)
{
	struct mailgroup_refs_status status;
	struct fill fill;

	status.rows = store_count(txn, MAILGROUP_TABLE_FIXED);
	status.indexed = store_count(txn, MAILGROUP_TABLE_BY_BODY);
	status.begun = fill_get(txn, &fill);
	status.filled = fill.done;
	status.usable = fill.done && status.rows == status.indexed &&
			!store_txn_error(txn);
	return status;
}

/* Must the sweep keep the body of a reference? */
static bool needs_copy(struct store_txn *txn, const struct sha256 *hash)
{
	if (MUTANT("drop_when_reserved") &&
	    mailgroup_object_totals(txn).objects > 0)
		return false;
	return !mailgroup_is_placed(txn, hash);
}

/* The key that follows all messages with this body. */
static struct store_key after_body(const struct sha256 *hash)
{
	struct store_key key = ref_key(hash, UINT64_MAX, UINT32_MAX);

	store_key_u8(&key, 0);
	return key;
}

size_t mailgroup_body_messages(struct store_txn *txn, const struct sha256 *hash,
			       size_t max, mailgroup_body *each, void *arg)
{
	const struct store_key key = mailgroup_hash_key(hash);
	const struct slice prefix = store_key_slice(&key);
	struct store_cursor cursor;
	struct ref ref;
	size_t count = 0;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_BODY);
	store_cursor_bound(&cursor, prefix);
	store_cursor_seek(&cursor, prefix);
	while (count < max && store_cursor_in(&cursor, prefix) &&
	       ref_at(&cursor, &ref)) {
		if (each)
			each(arg, &ref.hash, ref.mailbox, ref.uid);
		if (++count < max)
			store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	return count;
}

bool mailgroup_body_is_live(struct store_txn *txn, const struct sha256 *hash)
{
	return mailgroup_body_messages(txn, hash, 1, NULL, NULL) > 0;
}

bool mailgroup_refs_has(struct store_txn *txn, uint64_t prefix)
{
	struct store_key key = mailgroup_number_key(prefix);
	struct store_key end = mailgroup_number_key(prefix + 1);
	struct store_cursor cursor;
	uint64_t rows = 0;
	struct store_key from = key;
	struct ref ref;
	bool found = false;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_BODY);
	store_cursor_bound(&cursor, store_key_slice(&key));
	while (!found && store_cursor_seek(&cursor, store_key_slice(&from)) &&
	       store_cursor_in(&cursor, store_key_slice(&key)) &&
	       ref_at(&cursor, &ref)) {
		found = needs_copy(txn, &ref.hash);
		from = after_body(&ref.hash);
	}
	store_cursor_fini(&cursor);
	if (found)
		return true;
	store_check_range(txn, MAILGROUP_TABLE_BY_BODY, REF_KEY_SIZE,
			  store_key_slice(&key),
			  prefix < UINT64_MAX ? store_key_slice(&end)
					      : SLICE_NONE);
	row_want(txn, bucket_is_whole(txn, bucket_of(&key), &rows));
	return false;
}

/* STATE has the same keys as FIXED, so a scan of both notices a lost row. */
struct scan {
	struct store_cursor state;
	bool lost_rows;
	mailgroup_body *each;
	void *arg;
};

/* Such a mailbox loses its rows table by table, FIXED first. */
static bool may_be_partly_deleted(struct store_txn *txn, uint64_t mailbox)
{
	return mailgroup_is_purging(txn, mailbox) ||
	       mailgroup_marker_get(txn, mailbox).state ==
		       MAILGROUP_MARKER_LEFT;
}

/* FIXED has no row between the cursor and `to`, which is empty at the end. */
static void check_gap(struct scan *scan, struct slice to)
{
	struct store_cursor *state = &scan->state;
	struct store_txn *txn = state->txn;
	uint64_t mailbox;
	uint32_t uid;

	while (state->valid && (to.len == 0 || slice_cmp(state->key, to) < 0) &&
	       mailgroup_take_message_key(txn, state->key, &mailbox, &uid)) {
		struct store_key after =
			mailgroup_message_key(mailbox, UINT32_MAX);

		scan->lost_rows |= !may_be_partly_deleted(txn, mailbox);
		store_key_u8(&after, 0);
		store_cursor_seek(state, store_key_slice(&after));
	}
}

static void scan_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		     uint32_t uid)
{
	struct scan *scan = arg;
	struct store_key key = mailgroup_message_key(mailbox, uid);

	check_gap(scan, store_key_slice(&key));
	if (store_cursor_in(&scan->state, store_key_slice(&key)))
		store_cursor_next(&scan->state);
	if (needs_copy(scan->state.txn, hash))
		scan->each(scan->arg, hash, mailbox, uid);
}

bool mailgroup_refs_scan(struct store_txn *txn,
			 struct mailgroup_body_position *at, unsigned rows,
			 mailgroup_body *each, void *arg)
{
	struct store_key from = mailgroup_message_key(at->mailbox, at->uid);
	struct store_key to = { 0 };
	struct scan scan = { .each = each, .arg = arg };
	bool more;

	store_cursor_init(&scan.state, txn, MAILGROUP_TABLE_STATE);
	store_cursor_seek(&scan.state, store_key_slice(&from));
	more = mailgroup_bodies(txn, at, rows, scan_row, &scan);
	if (more)
		to = mailgroup_message_key(at->mailbox, at->uid);
	check_gap(&scan, store_key_slice(&to));
	store_cursor_fini(&scan.state);
	/* This goes first, because it also marks the file as damaged. */
	store_check_range(txn, MAILGROUP_TABLE_FIXED, from.len,
			  store_key_slice(&from), store_key_slice(&to));
	row_want(txn, !scan.lost_rows);
	return more && !store_txn_error(txn);
}

bool mailgroup_refs_walk(struct store_txn *txn, struct sha256 *from,
			 unsigned count, mailgroup_body *each, void *arg)
{
	const struct store_key first = mailgroup_hash_key(from);
	struct store_key key = first;
	struct store_cursor cursor;
	struct ref ref;
	bool more = false;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_BODY);
	store_cursor_expect(&cursor, store_key_slice(&key), SLICE_NONE);
	while (store_cursor_seek(&cursor, store_key_slice(&key)) &&
	       ref_at(&cursor, &ref)) {
		*from = ref.hash;
		more = count-- == 0;
		if (more)
			break;
		each(arg, &ref.hash, ref.mailbox, ref.uid);
		key = after_body(&ref.hash);
	}
	store_cursor_fini(&cursor);
	store_check_range(txn, MAILGROUP_TABLE_BY_BODY, REF_KEY_SIZE,
			  store_key_slice(&first),
			  more ? sha256_slice(from) : SLICE_NONE);
	return more;
}

/* ---- verify ---- */

struct check {
	struct findings *findings;
	struct fill fill;
	uint64_t found;
};

static void check_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		      uint32_t uid)
{
	struct check *check = arg;
	const struct mailgroup_body_position *next = &check->fill.next;
	struct store_key key = ref_key(hash, mailbox, uid);
	struct store_value value;

	if (store_get(check->findings->txn, MAILGROUP_TABLE_BY_BODY,
		      store_key_slice(&key), &value))
		check->found++;
	else if (check->fill.done || mailbox < next->mailbox ||
		 (mailbox == next->mailbox && uid < next->uid))
		findings_add(check->findings,
			     "mailbox %" PRIu64 ": UID %" PRIu32
			     " is not in the reference index",
			     mailbox, uid);
}

static bool sums_match(struct store_txn *txn)
{
	struct store_cursor sums;
	uint64_t rows = 0;
	bool whole = true;

	store_cursor_init(&sums, txn, MAILGROUP_TABLE_BODY_SUM);
	for (store_cursor_seek(&sums, SLICE_NONE); sums.valid;
	     store_cursor_next(&sums))
		whole &= bucket_is_whole(txn, sums.key, &rows);
	store_cursor_fini(&sums);
	return whole && rows == store_count(txn, MAILGROUP_TABLE_BY_BODY);
}

void mailgroup_refs_verify(struct findings *findings)
{
	struct mailgroup_body_position position = { 0 };
	struct check check = { .findings = findings };
	struct store_txn *txn = findings->txn;
	bool more = fill_get(txn, &check.fill);

	while (more)
		more = mailgroup_bodies(txn, &position, MAILGROUP_ROWS_MAX,
					check_row, &check);
	FINDINGS_WANT(findings,
		      store_count(txn, MAILGROUP_TABLE_BY_BODY) == check.found,
		      "the reference index lists messages that do not exist");
	FINDINGS_WANT(findings, sums_match(txn),
		      "the reference index does not match its checksums");
}
