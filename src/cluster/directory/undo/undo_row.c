/*
 * Keys and rows of the table UNDO, and its index of users by id.
 */
#include "cluster/directory/undo/undo_apply.h"

#include "base/text/ascii.h"

struct store_key undo_kind_key(enum undo_kind kind)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, (uint8_t)kind);
	return key;
}

struct store_key undo_key(enum undo_kind kind, uint64_t id)
{
	struct store_key key = undo_kind_key(kind);

	store_key_u64(&key, id);
	return key;
}

struct store_key undo_pair_key(enum undo_kind kind, uint64_t id, uint64_t other)
{
	struct store_key key = undo_key(kind, id);

	store_key_u64(&key, other);
	return key;
}

struct store_key undo_text_key(enum undo_kind kind, struct slice text)
{
	struct store_key key = undo_kind_key(kind);

	for (size_t i = 0; i < text.len && i <= NAMES_IDENTIFIER_MAX; i++)
		store_key_u8(&key, ascii_lower(text.data[i]));
	store_key_u8(&key, 0);
	return key;
}

static void row_fields(struct codec *codec, struct undo_row *row)
{
	codec_var64(codec, &row->first);
	codec_var64(codec, &row->second);
	codec_bytes(codec, &row->bytes, STORE_VALUE_MAX);
}

bool undo_row_find(struct store_txn *txn, struct store_key key,
		   struct undo_row *row_r)
{
	*row_r = (struct undo_row){ 0 };
	return ROW_GET(txn, DIRECTORY_TABLE_UNDO, store_key_slice(&key),
		       row_fields, row_r);
}

void undo_row_put(struct directory_apply *a, struct store_key key,
		  struct undo_row row)
{
	struct codec codec;

	if (!undo_is_on(a))
		return;
	buf_clear(a->scratch);
	codec = codec_encoder(a->scratch, STORE_VALUE_MAX);
	row_fields(&codec, &row);
	row_put(a->txn, DIRECTORY_TABLE_UNDO, store_key_slice(&key), &codec);
}

void undo_row_del(struct directory_apply *a, struct store_key key)
{
	store_del(a->txn, DIRECTORY_TABLE_UNDO, store_key_slice(&key));
}

bool undo_row_step(struct directory_walk *walk, struct undo_row *row_r)
{
	if (!directory_walk_step(walk))
		return false;
	*row_r = (struct undo_row){ 0 };
	return ROW_READ(walk->txn, &walk->cursor.value, row_fields, row_r);
}

bool undo_row_next(struct store_txn *txn, struct store_key prefix,
		   uint64_t *number, struct undo_row *row_r)
{
	struct store_key from = prefix;
	struct directory_walk walk;
	bool found;

	store_key_u64(&from, *number);
	store_key_u8(&from, 0);
	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_UNDO,
			     store_key_slice(&prefix), store_key_slice(&from));
	found = undo_row_step(&walk, row_r);
	if (found) {
		struct slice rest = slice_from(walk.cursor.key, prefix.len);

		found = row_want(txn, store_key_take_u64(&rest, number));
	}
	directory_walk_end(&walk);
	return found;
}

void undo_note_name(struct directory_apply *a, uint64_t id, struct slice name)
{
	undo_row_put(a, undo_key(UNDO_NAME, id),
		     (struct undo_row){ .bytes = name });
}

bool undo_user_find(struct store_txn *txn, uint64_t id,
		    struct directory_user *user_r)
{
	struct undo_row row;

	return undo_row_find(txn, undo_key(UNDO_NAME, id), &row) &&
	       directory_user_find(txn, row.bytes, user_r) && user_r->id == id;
}

bool undo_user_is_removed(struct store_txn *txn, uint64_t id)
{
	struct undo_row row;

	return undo_row_find(txn, undo_key(UNDO_REMOVED, id), &row);
}

bool undo_user_was_stopped(struct store_txn *txn, uint64_t id)
{
	struct undo_row row;

	return undo_row_find(txn, undo_key(UNDO_REMOVED, id), &row) &&
	       row.second != 0;
}

bool undo_user_is_kept(struct store_txn *txn, uint64_t id)
{
	struct undo_row row;

	return undo_row_find(txn, undo_key(UNDO_ACCOUNT, id), &row);
}
