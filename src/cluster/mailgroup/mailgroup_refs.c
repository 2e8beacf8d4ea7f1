/*
 * References to bodies, and their index (mailgroup_refs.h).
 *
 * From the first INDEX_BODIES on, every new row is indexed wherever it is. The
 * index is therefore complete when the commands have passed the last row.
 */
#include "cluster/mailgroup/mailgroup_refs.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "raft/apply/findings.h"
#include "store/body_watch.h"
#include "store/pages/check.h"

#define FILL_KEY slice_str("by_body") /* in the table TIME */
#define REF_KEY_SIZE (SHA256_SIZE + sizeof(uint64_t) + sizeof(uint32_t))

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
	struct codec codec;

	*fill_r = (struct fill){ 0 };
	if (!row_find(txn, MAILGROUP_TABLE_TIME, FILL_KEY, &codec))
		return false;
	fill_fields(&codec, fill_r);
	return row_end(txn, &codec);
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

static void index_row(void *txn, const struct sha256 *hash, uint64_t mailbox,
		      uint32_t uid)
{
	struct store_key key = ref_key(hash, mailbox, uid);

	mailgroup_mark(txn, MAILGROUP_TABLE_BY_BODY, &key);
}

/* ---- apply ---- */

void mailgroup_ref_add(struct mailgroup_apply *a, uint64_t mailbox,
		       uint32_t uid, const struct mailgroup_fixed *fixed)
{
	struct fill fill;

	body_watch_add(a->fsm->watch, &fixed->hash); /* model step B20 */
	mailgroup_fixed_put(a->txn, a->scratch, mailbox, uid, fixed);
	if (fill_get(a->txn, &fill))
		index_row(a->txn, &fixed->hash, mailbox, uid);
}

void mailgroup_ref_delete(struct mailgroup_apply *a, uint64_t mailbox,
			  uint32_t uid)
{
	struct store_key key = mailgroup_message_key(mailbox, uid);
	struct mailgroup_fixed fixed;

	if (!mailgroup_fixed_get(a->txn, mailbox, uid, &fixed))
		return;
	body_watch_release(a->fsm->watch, &fixed.hash);
	store_del(a->txn, MAILGROUP_TABLE_FIXED, store_key_slice(&key));
	key = ref_key(&fixed.hash, mailbox, uid);
	store_del(a->txn, MAILGROUP_TABLE_BY_BODY, store_key_slice(&key));
}

static void index_bodies_fields(struct codec *codec,
				struct mailgroup_index_bodies *command)
{
	codec_var32(codec, &command->rows);
	if (command->rows > MAILGROUP_ROWS_MAX)
		codec_fail(codec, ERR_LIMIT);
}

MAILGROUP_CODEC_DEFINE(index_bodies)

void mailgroup_apply_index_bodies(struct mailgroup_apply *a)
{
	struct mailgroup_index_bodies command;
	struct codec codec;
	struct fill fill;
	enum err err = mailgroup_index_bodies_decode(a->command->body, a->arena,
						     &command);

	if (err) {
		mailgroup_refuse(a, err);
		return;
	}
	if (fill_get(a->txn, &fill) && fill.done)
		return;
	fill.done = !mailgroup_bodies(a->txn, &fill.next, command.rows,
				      index_row, a->txn);
	codec = row_begin(a->scratch);
	fill_fields(&codec, &fill);
	row_put(a->txn, MAILGROUP_TABLE_TIME, FILL_KEY, &codec);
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

bool mailgroup_refs_has(struct store_txn *txn, uint64_t prefix)
{
	struct store_key key = mailgroup_number_key(prefix);
	struct store_key end = mailgroup_number_key(prefix + 1);
	struct store_cursor cursor;
	bool found;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_BY_BODY);
	store_cursor_bound(&cursor, store_key_slice(&key));
	found = store_cursor_seek(&cursor, store_key_slice(&key)) &&
		store_cursor_in(&cursor, store_key_slice(&key));
	store_cursor_fini(&cursor);
	if (!found)
		store_check_range(txn, MAILGROUP_TABLE_BY_BODY, REF_KEY_SIZE,
				  store_key_slice(&key),
				  prefix < UINT64_MAX ? store_key_slice(&end)
						      : SLICE_NONE);
	return found;
}

bool mailgroup_refs_scan(struct store_txn *txn,
			 struct mailgroup_body_position *at, unsigned rows,
			 mailgroup_body *each, void *arg)
{
	struct store_key from = mailgroup_message_key(at->mailbox, at->uid);
	bool more = mailgroup_bodies(txn, at, rows, each, arg);
	struct store_key to = mailgroup_message_key(at->mailbox, at->uid);

	store_check_range(txn, MAILGROUP_TABLE_FIXED, from.len,
			  store_key_slice(&from),
			  more ? store_key_slice(&to) : SLICE_NONE);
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
	while (store_cursor_seek(&cursor, store_key_slice(&key)) &&
	       ref_at(&cursor, &ref)) {
		*from = ref.hash;
		more = count-- == 0;
		if (more)
			break;
		each(arg, &ref.hash, ref.mailbox, ref.uid);
		/* After all messages with this body. */
		key = ref_key(&ref.hash, UINT64_MAX, UINT32_MAX);
		store_key_u8(&key, 0);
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
}
