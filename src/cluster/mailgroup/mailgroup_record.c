/*
 * Records of Sieve (mailgroup_record.h). The rows of the table RECORD:
 *
 *   mailbox, 'K', kind, key      when it expires, and its serial number
 *   mailbox, 'M'                 see mailgroup_moved_below
 *   mailbox, 'O', kind, serial   the key: the order of writing
 *   mailbox, 'S'                 the last serial number, and the counts
 */
#include "cluster/mailgroup/mailgroup_record.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "raft/apply/findings.h"

/* Old records that one write deletes: more than it adds. */
#define FORGET_MAX 4

struct summary {
	uint64_t serial;
	uint32_t counts[MAILGROUP_RECORD_KINDS];
};

struct keyed {
	uint64_t expires_ms;
	uint64_t serial;
};

static struct store_key key_of(uint64_t mailbox, uint8_t letter)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u8(&key, letter);
	return key;
}

static struct store_key keyed_key(uint64_t mailbox,
				  enum mailgroup_record_kind kind,
				  const struct sha256 *hash)
{
	struct store_key key = key_of(mailbox, 'K');

	store_key_u8(&key, (uint8_t)kind);
	store_key_raw(&key, sha256_slice(hash));
	return key;
}

static struct store_key
order_key(uint64_t mailbox, enum mailgroup_record_kind kind, uint64_t serial)
{
	struct store_key key = key_of(mailbox, 'O');

	store_key_u8(&key, (uint8_t)kind);
	store_key_u64(&key, serial);
	return key;
}

static void summary_fields(struct codec *codec, struct summary *summary)
{
	codec_var64(codec, &summary->serial);
	for (size_t i = 0; i < MAILGROUP_RECORD_KINDS; i++)
		codec_var32(codec, &summary->counts[i]);
}

static void keyed_fields(struct codec *codec, struct keyed *keyed)
{
	codec_var64(codec, &keyed->expires_ms);
	codec_var64(codec, &keyed->serial);
}

/* ---- reading ---- */

static struct summary summary_get(struct store_txn *txn, uint64_t mailbox)
{
	struct store_key key = key_of(mailbox, 'S');
	struct summary summary = { 0 };

	(void)ROW_GET(txn, MAILGROUP_TABLE_RECORD, store_key_slice(&key),
		      summary_fields, &summary);
	return summary;
}

static bool keyed_get(struct store_txn *txn, const struct store_key *key,
		      struct keyed *keyed_r)
{
	*keyed_r = (struct keyed){ 0 };
	return ROW_GET(txn, MAILGROUP_TABLE_RECORD, store_key_slice(key),
		       keyed_fields, keyed_r);
}

bool mailgroup_record_exists(struct store_txn *txn, uint64_t mailbox,
			     enum mailgroup_record_kind kind,
			     const struct sha256 *key, uint64_t now_ms)
{
	struct store_key at = keyed_key(mailbox, kind, key);
	struct keyed keyed;

	return keyed_get(txn, &at, &keyed) && now_ms < keyed.expires_ms;
}

uint64_t mailgroup_record_serial(struct store_txn *txn, uint64_t mailbox)
{
	return summary_get(txn, mailbox).serial;
}

bool mailgroup_record_next(struct store_txn *txn, uint64_t mailbox,
			   enum mailgroup_record_kind kind, uint64_t *serial,
			   struct mailgroup_record *record_r)
{
	struct store_key key = order_key(mailbox, kind, *serial + 1);
	struct slice prefix = slice_of(key.octets, key.len - sizeof(*serial));
	struct store_cursor cursor;
	struct keyed keyed;
	bool found;

	*record_r = (struct mailgroup_record){ .kind = kind };
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_RECORD);
	store_cursor_bound(&cursor, prefix);
	found = *serial < UINT64_MAX &&
		store_cursor_seek(&cursor, store_key_slice(&key)) &&
		store_cursor_in(&cursor, prefix) &&
		row_want(txn, cursor.value.fields.len == SHA256_SIZE);
	if (found)
		memcpy(record_r->key.octets, cursor.value.fields.data,
		       SHA256_SIZE);
	store_cursor_fini(&cursor);
	key = keyed_key(mailbox, kind, &record_r->key);
	if (!found || !row_want(txn, keyed_get(txn, &key, &keyed) &&
					     keyed.serial > *serial))
		return false;
	record_r->expires_ms = keyed.expires_ms;
	*serial = keyed.serial;
	return true;
}

/* ---- writing ---- */

static void forget(struct store_txn *txn, uint64_t mailbox,
		   const struct mailgroup_record *record,
		   struct summary *summary)
{
	struct store_key key = keyed_key(mailbox, record->kind, &record->key);
	struct keyed keyed;

	if (!keyed_get(txn, &key, &keyed))
		return;
	store_del(txn, MAILGROUP_TABLE_RECORD, store_key_slice(&key));
	key = order_key(mailbox, record->kind, keyed.serial);
	store_del(txn, MAILGROUP_TABLE_RECORD, store_key_slice(&key));
	summary->counts[record->kind]--;
}

static void make_room(struct mailgroup_apply *a, uint64_t mailbox,
		      enum mailgroup_record_kind kind, struct summary *summary)
{
	struct mailgroup_record oldest;
	uint64_t serial = 0;

	for (int i = 0; i < FORGET_MAX; i++) {
		if (!mailgroup_record_next(a->txn, mailbox, kind, &serial,
					   &oldest) ||
		    (mailgroup_guarded_ms(a) < oldest.expires_ms &&
		     summary->counts[kind] < MAILGROUP_RECORDS_MAX))
			return;
		forget(a->txn, mailbox, &oldest, summary);
	}
}

static void summary_put(struct mailgroup_apply *a, uint64_t mailbox,
			struct summary *summary)
{
	struct store_key key = key_of(mailbox, 'S');

	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_RECORD,
		store_key_slice(&key), summary_fields, *summary);
}

void mailgroup_record_put(struct mailgroup_apply *a, uint64_t mailbox,
			  const struct mailgroup_record *record)
{
	struct summary summary = summary_get(a->txn, mailbox);
	struct keyed keyed = { record->expires_ms, ++summary.serial };
	struct store_key key = keyed_key(mailbox, record->kind, &record->key);

	forget(a->txn, mailbox, record, &summary);
	make_room(a, mailbox, record->kind, &summary);
	summary.counts[record->kind]++;

	ROW_PUT(a->txn, a->scratch, MAILGROUP_TABLE_RECORD,
		store_key_slice(&key), keyed_fields, keyed);

	key = order_key(mailbox, record->kind, keyed.serial);
	store_put(a->txn, MAILGROUP_TABLE_RECORD, store_key_slice(&key),
		  ROW_VERSION, sha256_slice(&record->key));

	summary_put(a, mailbox, &summary);
}

bool mailgroup_records_move(struct mailgroup_apply *a, uint64_t from,
			    uint64_t to)
{
	struct summary summary = summary_get(a->txn, from);
	struct mailgroup_record record;
	unsigned moved = 0;

	for (unsigned kind = 0; from != to && kind < MAILGROUP_RECORD_KINDS;
	     kind++) {
		uint64_t serial = 0;

		for (; moved < MAILGROUP_RECORDS_BATCH_MAX &&
		       mailgroup_record_next(a->txn, from, kind, &serial,
					     &record);
		     moved++) {
			forget(a->txn, from, &record, &summary);
			if (!mailgroup_record_exists(a->txn, to, record.kind,
						     &record.key,
						     record.expires_ms))
				mailgroup_record_put(a, to, &record);
		}
	}
	if (moved > 0)
		summary_put(a, from, &summary);
	return moved == MAILGROUP_RECORDS_BATCH_MAX;
}

/* ---- RECORDS ---- */

void mailgroup_record_fields(struct codec *codec,
			     struct mailgroup_record *record)
{
	record->kind =
		codec_enum(codec, record->kind, 0, MAILGROUP_RECORD_KINDS - 1);
	codec_hash(codec, &record->key);
	codec_var64(codec, &record->expires_ms);
}

void mailgroup_records_fields(struct codec *codec,
			      struct mailgroup_records *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->mailbox);
	CODEC_ARRAY(codec, struct mailgroup_record, command->records,
		    command->count, MAILGROUP_RECORDS_BATCH_MAX,
		    mailgroup_record_fields);
	codec_show_number(codec, "records", command->count);
}

enum err mailgroup_apply_records(struct mailgroup_apply *a,
				 struct mailgroup_records *command)
{
	struct mailgroup_box box;
	enum err err = mailgroup_box_open(&box, a, command->mailbox, 0);

	if (err)
		return err;
	for (size_t i = 0; i < command->count; i++) {
		const struct mailgroup_record *record = &command->records[i];

		if (record->expires_ms > a->command->proposed_at_ms &&
		    !mailgroup_record_exists(a->txn, command->mailbox,
					     record->kind, &record->key,
					     record->expires_ms - 1))
			mailgroup_record_put(a, command->mailbox, record);
	}
	return ERR_NONE;
}

/* ---- verify ---- */

static void verify_mailbox(struct findings *findings, uint64_t mailbox)
{
	struct summary summary = summary_get(findings->txn, mailbox);
	struct mailgroup_record record;

	for (unsigned kind = 0; kind < MAILGROUP_RECORD_KINDS; kind++) {
		uint64_t serial = 0;
		uint32_t count = 0;

		while (mailgroup_record_next(findings->txn, mailbox, kind,
					     &serial, &record))
			count++;
		(void)FINDINGS_WANT(findings,
				    count == summary.counts[kind] &&
					    serial <= summary.serial,
				    "mailbox %" PRIu64 ": %" PRIu32
				    " Sieve records, counted %" PRIu32,
				    mailbox, summary.counts[kind], count);
	}
}

void mailgroup_records_verify(struct findings *findings)
{
	struct store_key from = mailgroup_number_key(0);
	struct store_txn *txn = findings->txn;
	struct store_cursor cursor;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_RECORD);
	while (store_cursor_seek(&cursor, store_key_slice(&from))) {
		struct slice key = cursor.key;
		uint64_t mailbox;

		if (!row_want(txn, store_key_take_u64(&key, &mailbox)))
			break;
		if (mailgroup_is_consistent(txn, mailbox))
			verify_mailbox(findings, mailbox);
		from = key_of(mailbox, UINT8_MAX);
	}
	store_cursor_fini(&cursor);
}
