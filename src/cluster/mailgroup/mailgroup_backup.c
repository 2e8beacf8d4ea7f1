/*
 * Queries for backups (mailgroup_backup.h).
 */
#include "cluster/mailgroup/mailgroup_backup.h"

#include "base/feature/feature.h"
#include "cluster/mailgroup/mailgroup_bits.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "raft/apply/meta.h"
#include "raft/apply/row.h"

/*
 * The table TIME has the number of the group's last departure, and that of each
 * bucket of roots. Buckets bound the rows, which are never deleted. It also has
 * a ring with the sources of the latest departures.
 */
#define RING_KEY SLICE_LIT("R")
#define DEPARTURES_KEY SLICE_LIT("D")
#define DEPARTURE_BUCKETS 65521

uint64_t mailgroup_saved_below(struct store_txn *txn, uint64_t mailbox,
			       uint32_t uid)
{
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct store_key key = mailgroup_message_key(mailbox, uid);
	struct mailgroup_fixed fixed;
	struct store_cursor cursor;
	bool found;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_FIXED);
	found = store_cursor_seek_before(&cursor, store_key_slice(&key)) &&
		store_cursor_in(&cursor, store_key_slice(&prefix)) &&
		mailgroup_fixed_of_value(txn, &cursor.value, &fixed);
	store_cursor_fini(&cursor);
	return found ? fixed.saved_ms : 0;
}

static struct store_key moved_key(uint64_t mailbox)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u8(&key, 'M');
	return key;
}

bool mailgroup_moved_below(struct store_txn *txn, uint64_t mailbox,
			   uint32_t *uid_r)
{
	struct store_key key = moved_key(mailbox);
	struct codec codec;

	*uid_r = 1;
	if (!row_find(txn, MAILGROUP_TABLE_RECORD, store_key_slice(&key),
		      &codec))
		return level_has(meta_feature_level(txn), FEATURE_BACKUP_CUTS);
	codec_var32(&codec, uid_r);
	return row_end(txn, &codec);
}

void mailgroup_note_moved(struct store_txn *txn, struct buf *scratch,
			  uint64_t mailbox, uint32_t uidnext)
{
	struct store_key key = moved_key(mailbox);

	if (!level_has(meta_feature_level(txn), FEATURE_BACKUP_CUTS))
		return;
	ROW_PUT(txn, scratch, MAILGROUP_TABLE_RECORD, store_key_slice(&key),
		codec_var32, uidnext);
}

uint64_t mailgroup_counted_root(struct store_txn *txn, uint64_t mailbox)
{
	struct mailgroup_mailbox row;

	return mailgroup_mailbox_get(txn, mailbox, &row) ? row.root : 0;
}

static struct store_key bucket_key(uint64_t root)
{
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, DEPARTURES_KEY);
	store_key_u64(&key, root == 0 ? 0 : 1 + root % DEPARTURE_BUCKETS);
	return key;
}

uint64_t mailgroup_departures(struct store_txn *txn)
{
	if (!level_has(meta_feature_level(txn), FEATURE_BACKUP_CUTS))
		return 0;
	return row_number(txn, MAILGROUP_TABLE_TIME, DEPARTURES_KEY) + 1;
}

/* A mailbox whose root is not recorded may belong to any. */
bool mailgroup_has_departures(struct store_txn *txn, uint64_t root,
			      uint64_t since)
{
	struct store_key own = bucket_key(root);
	struct store_key unknown = bucket_key(0);

	return row_number(txn, MAILGROUP_TABLE_TIME, store_key_slice(&own)) >=
		       since ||
	       row_number(txn, MAILGROUP_TABLE_TIME,
			  store_key_slice(&unknown)) >= since;
}

static struct store_key ring_key(uint64_t number)
{
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, RING_KEY);
	store_key_u64(&key, number % MAILGROUP_DEPARTURES_KEPT);
	return key;
}

static void departure_fields(struct codec *codec,
			     struct mailgroup_departure *departure)
{
	codec_var64(codec, &departure->source);
	codec_bool(codec, &departure->at_target);
}

struct mailgroup_departure mailgroup_departure_at(struct store_txn *txn,
						  uint64_t number)
{
	struct store_key key = ring_key(number);
	struct mailgroup_departure departure = { 0 };

	(void)ROW_GET(txn, MAILGROUP_TABLE_TIME, store_key_slice(&key),
		      departure_fields, &departure);
	return departure;
}

static void departure_add(struct store_txn *txn, struct buf *scratch,
			  struct mailgroup_departure departure)
{
	uint64_t number = mailgroup_departures(txn);
	struct store_key key = ring_key(number);

	row_put_number(txn, scratch, MAILGROUP_TABLE_TIME, DEPARTURES_KEY,
		       number);
	if (!level_has(meta_feature_level(txn), FEATURE_DEPARTURE_SOURCES))
		return;
	ROW_PUT(txn, scratch, MAILGROUP_TABLE_TIME, store_key_slice(&key),
		departure_fields, departure);
}

void mailgroup_note_departure(struct store_txn *txn, struct buf *scratch,
			      uint64_t root, uint64_t source)
{
	struct store_key key = bucket_key(root);
	uint64_t number = mailgroup_departures(txn);

	if (number == 0)
		return;
	/* Without a root it is kept mail, or a mailbox from before roots. */
	departure_add(txn, scratch,
		      (struct mailgroup_departure){ root ? source : 0, false });
	row_put_number(txn, scratch, MAILGROUP_TABLE_TIME,
		       store_key_slice(&key), number);
}

void mailgroup_note_copied(struct store_txn *txn, struct buf *scratch,
			   uint64_t source, uint64_t target)
{
	struct mailgroup_mailbox row;

	if (source == 0 ||
	    !level_has(meta_feature_level(txn), FEATURE_DEPARTURE_SOURCES) ||
	    !mailgroup_mailbox_get(txn, target, &row))
		return;
	mailgroup_note_moved(txn, scratch, target, row.uidnext);
	if (mailgroup_counted_root(txn, source) != row.root)
		departure_add(txn, scratch,
			      (struct mailgroup_departure){ source, true });
}

bool mailgroup_reader_seek(struct store_txn *txn, uint64_t mailbox,
			   uint64_t *user)
{
	struct store_key prefix = mailgroup_number_key(mailbox);
	struct store_key from = mailgroup_seen_count_key(mailbox, *user);
	struct store_cursor cursor;
	struct mailgroup_mailbox row;
	bool found;

	if (mailgroup_mailbox_get(txn, mailbox, &row) && row.shared_seen.on) {
		found = *user <= row.root;
		*user = *user > 0 ? row.root : 0;
		return found;
	}
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_SEEN_COUNT);
	store_cursor_bound(&cursor, store_key_slice(&prefix));
	found = store_cursor_seek(&cursor, store_key_slice(&from)) &&
		store_cursor_in(&cursor, store_key_slice(&prefix));
	if (found) {
		struct slice key = slice_from(cursor.key, prefix.len);

		found = row_want(txn, store_key_take_u64(&key, user));
	}
	store_cursor_fini(&cursor);
	return found;
}

void mailgroup_seen_among(struct store_txn *txn, uint64_t mailbox,
			  uint64_t user, const struct uidset *uids,
			  struct uidset *seen_r)
{
	struct mailgroup_mailbox row;
	struct mailgroup_bits bits;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	user = mailgroup_reader(&row, user);
	mailgroup_bits_init(&bits, txn, mailgroup_bits_seen(mailbox, user));
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last; uid++)
			if (mailgroup_bits_has(&bits, (uint32_t)uid))
				uidset_add(seen_r, (uint32_t)uid,
					   (uint32_t)uid);
}
