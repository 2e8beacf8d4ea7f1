/*
 * Keeps the indexes of resources in step with the messages (resource_index.h).
 */
#include "cluster/mailgroup/resource/resource_index.h"

#include <inttypes.h>

/* ---- keys and rows ---- */

struct store_key resource_key(uint64_t mailbox, enum resource_index index,
			      struct slice rest)
{
	struct store_key key = mailgroup_number_key(mailbox);

	store_key_u8(&key, (uint8_t)index);
	store_key_raw(&key, rest);
	return key;
}

struct store_key resource_uid_key(uint64_t mailbox, struct slice uid)
{
	struct sha256 hash;

	sha256(uid, &hash);
	return resource_key(mailbox, RESOURCE_BY_UID, sha256_slice(&hash));
}

static struct store_key span_key(uint64_t mailbox,
				 const struct resource *resource)
{
	struct store_key key =
		resource_key(mailbox, RESOURCE_BY_SPAN, SLICE_NONE);
	uint64_t start = resource_time_bits((uint64_t)resource->record.start_s);
	uint64_t end = resource_time_bits((uint64_t)resource->record.end_s);
	uint64_t length = end > start ? end - start : 0;
	uint8_t span_class = 0;

	while (span_class < RESOURCE_SPAN_CLASSES - 1 &&
	       length >= resource_class_seconds(span_class))
		span_class++;
	store_key_u8(&key, span_class);
	store_key_u64(&key, start);
	store_key_u64(&key, end);
	store_key_u32(&key, resource->message);
	return key;
}

/* The rows of one resource. Keys are copies, so they outlast a write. */
enum {
	KEY_NAME,
	KEY_UID,
	KEY_SPAN,
	KEYS
};

static bool keys_of(struct store_txn *txn, uint64_t mailbox, uint32_t message,
		    struct store_key keys_r[KEYS])
{
	struct resource resource;

	if (!resource_get(txn, mailbox, message, &resource))
		return false;
	keys_r[KEY_NAME] =
		resource_key(mailbox, RESOURCE_BY_NAME, resource.record.name);
	keys_r[KEY_UID] = resource_uid_key(mailbox, resource.record.uid);
	keys_r[KEY_SPAN] = span_key(mailbox, &resource);
	return true;
}

uint64_t resource_index_get(struct store_txn *txn, const struct store_key *key)
{
	return row_number(txn, MAILGROUP_TABLE_RESOURCE, store_key_slice(key));
}

static void index_put(struct mailgroup_apply *a, const struct store_key *key,
		      uint64_t number)
{
	row_put_number(a->txn, a->scratch, MAILGROUP_TABLE_RESOURCE,
		       store_key_slice(key), number);
}

/* Leaves a row that a later resource has taken over. */
static void index_del(struct store_txn *txn, const struct store_key *key,
		      uint64_t number)
{
	if (resource_index_get(txn, key) == number)
		store_del(txn, MAILGROUP_TABLE_RESOURCE, store_key_slice(key));
}

/* ---- resources ---- */

void resource_index_add(struct mailgroup_apply *a, uint64_t mailbox,
			uint32_t message)
{
	struct store_key keys[KEYS];

	if (keys_of(a->txn, mailbox, message, keys))
		for (unsigned i = 0; i < KEYS; i++)
			index_put(a, &keys[i], message);
}

void resource_index_remove(struct mailgroup_apply *a, uint64_t mailbox,
			   uint32_t message)
{
	struct store_key keys[KEYS];

	if (keys_of(a->txn, mailbox, message, keys))
		for (unsigned i = 0; i < KEYS; i++)
			index_del(a->txn, &keys[i], message);
}

static bool is_newer(const struct mailgroup_box *box, uint32_t message,
		     uint32_t than)
{
	struct mailgroup_fixed one;
	struct mailgroup_fixed other;

	(void)mailgroup_fixed_get(box->apply->txn, box->id, message, &one);
	(void)mailgroup_fixed_get(box->apply->txn, box->id, than, &other);
	return one.date_s != other.date_s ? one.date_s > other.date_s
					  : message > than;
}

void resource_index_merge(struct mailgroup_box *box, uint32_t message)
{
	struct mailgroup_apply *a = box->apply;
	struct store_key keys[KEYS];
	uint32_t rivals[KEY_SPAN];

	if (!keys_of(a->txn, box->id, message, keys))
		return;
	for (unsigned i = 0; i < KEY_SPAN; i++) {
		rivals[i] = (uint32_t)resource_index_get(a->txn, &keys[i]);
		if (rivals[i] != 0 && is_newer(box, rivals[i], message)) {
			uidset_add(&box->displaced, message, message);
			return;
		}
	}
	for (unsigned i = 0; i < KEY_SPAN; i++) {
		if (rivals[i] == 0)
			continue;
		uidset_add(&box->displaced, rivals[i], rivals[i]);
		resource_index_remove(a, box->id, rivals[i]);
	}
	for (unsigned i = 0; i < KEYS; i++)
		index_put(a, &keys[i], message);
}

/* ---- deletions ---- */

struct slice resource_deleted_name(struct store_txn *txn,
				   const struct store_value *value)
{
	struct uidset uids;
	struct slice name;

	(void)mailgroup_vanished_named_of_value(txn, value, &uids, &name);
	uidset_fini(&uids);
	return name;
}

void resource_deletion_add(struct mailgroup_apply *a, uint64_t mailbox,
			   uint64_t modseq)
{
	struct store_key key = mailgroup_vanished_key(mailbox, modseq);
	struct store_value value;
	struct slice name;

	if (!store_get(a->txn, MAILGROUP_TABLE_VANISHED, store_key_slice(&key),
		       &value))
		return;
	name = resource_deleted_name(a->txn, &value);
	if (name.len == 0)
		return;
	key = resource_key(mailbox, RESOURCE_GONE, name);
	if (resource_index_get(a->txn, &key) < modseq)
		index_put(a, &key, modseq);
}

void resource_deletion_remove(struct store_txn *txn,
			      const struct store_cursor *vanished)
{
	struct slice name = resource_deleted_name(txn, &vanished->value);
	struct slice rest = vanished->key;
	struct store_key key;
	uint64_t mailbox;
	uint64_t modseq;

	if (name.len == 0 || !store_key_take_u64(&rest, &mailbox) ||
	    !store_key_take_u64(&rest, &modseq))
		return;
	key = resource_key(mailbox, RESOURCE_GONE, name);
	index_del(txn, &key, modseq);
}

/* ---- verify ---- */

/* Returns how many rows the mailbox's messages should have. */
static uint64_t verify_messages(struct store_txn *txn, uint64_t mailbox,
				struct findings *findings)
{
	struct store_key keys[KEYS];
	struct resource_record record;
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	uint64_t rows = 0;

	mailgroup_walk_begin(&walk, txn, mailbox, 0, 1, UINT32_MAX,
			     MAILGROUP_FIXED);
	while (mailgroup_walk_next(&walk, &row)) {
		if (!resource_record_decode(row.structure, &record) ||
		    !keys_of(txn, mailbox, row.uid, keys))
			continue;
		for (unsigned i = 0; i < KEYS; i++, rows++)
			FINDINGS_WANT(findings,
				      resource_index_get(txn, &keys[i]) ==
					      row.uid,
				      "mailbox %" PRIu64 ": UID %" PRIu32
				      " is missing from an index of resources",
				      mailbox, row.uid);
	}
	mailgroup_walk_end(&walk);
	return rows;
}

static bool has_deletion(struct store_txn *txn, uint64_t mailbox,
			 struct slice name)
{
	struct store_key key = resource_key(mailbox, RESOURCE_GONE, name);
	struct store_value value;

	key = mailgroup_vanished_key(mailbox, resource_index_get(txn, &key));
	return store_get(txn, MAILGROUP_TABLE_VANISHED, store_key_slice(&key),
			 &value) &&
	       slice_eq(resource_deleted_name(txn, &value), name);
}

void resource_verify(struct store_txn *txn, uint64_t mailbox,
		     struct findings *findings)
{
	struct store_key all = mailgroup_number_key(mailbox);
	struct store_key gone =
		resource_key(mailbox, RESOURCE_GONE, SLICE_NONE);
	uint64_t wanted = verify_messages(txn, mailbox, findings);
	struct store_cursor cursor;
	uint64_t rows = 0;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_RESOURCE);
	store_cursor_bound(&cursor, store_key_slice(&all));
	for (bool on = store_cursor_seek(&cursor, store_key_slice(&all));
	     on && store_cursor_in(&cursor, store_key_slice(&all));
	     on = store_cursor_next(&cursor))
		rows += !store_cursor_in(&cursor, store_key_slice(&gone)) ||
			!has_deletion(txn, mailbox,
				      slice_from(cursor.key, gone.len));
	store_cursor_fini(&cursor);
	FINDINGS_WANT(findings, rows == wanted,
		      "mailbox %" PRIu64 ": the indexes of resources have "
		      "%" PRIu64 " rows instead of %" PRIu64,
		      mailbox, rows, wanted);
}
