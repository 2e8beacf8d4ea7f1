/*
 * Rows of a table as structs.
 *
 * Failures of reading stick to the transaction; writing cannot fail, because
 * what is written was checked when it came in.
 */
#include "raft/apply/row.h"

#include "base/panic.h"

bool row_of_value(struct store_txn *txn, const struct store_value *value,
		  struct codec *codec_r)
{
	*codec_r = codec_decoder(value->fields, NULL);
	if (value->version == ROW_VERSION)
		return true;
	store_txn_fail(txn, ERR_VERSION);
	return false;
}

bool row_find(struct store_txn *txn, unsigned table, struct slice key,
	      struct codec *codec_r)
{
	struct store_value value;

	return store_get(txn, table, key, &value) &&
	       row_of_value(txn, &value, codec_r);
}

bool row_end(struct store_txn *txn, struct codec *codec)
{
	if (codec_end(codec) == ERR_NONE)
		return true;
	store_txn_fail(txn, ERR_CORRUPT);
	return false;
}

struct codec row_begin(struct buf *scratch)
{
	buf_clear(scratch);
	return codec_encoder(scratch, ROW_MAX);
}

void row_put(struct store_txn *txn, unsigned table, struct slice key,
	     struct codec *codec)
{
	if (store_txn_error(txn) != ERR_NONE)
		return; /* made of rows that could not be read */
	MUST(codec_end(codec) == ERR_NONE);
	store_put(txn, table, key, ROW_VERSION, buf_slice(codec->out));
}

bool row_seek(struct store_txn *txn, unsigned table, struct slice prefix,
	      struct slice from, struct store_value *value_r)
{
	struct store_cursor cursor;
	bool found;

	store_cursor_init(&cursor, txn, table);
	store_cursor_bound(&cursor, prefix);
	found = store_cursor_seek(&cursor, from) &&
		store_cursor_in(&cursor, prefix);
	if (found)
		*value_r = cursor.value;
	store_cursor_fini(&cursor);
	return found;
}

uint64_t row_number(struct store_txn *txn, unsigned table, struct slice key)
{
	uint64_t number = 0;

	return ROW_GET(txn, table, key, codec_var64, &number) ? number : 0;
}

void row_put_number(struct store_txn *txn, struct buf *scratch, unsigned table,
		    struct slice key, uint64_t number)
{
	ROW_PUT(txn, scratch, table, key, codec_var64, number);
}

bool row_bytes(struct store_txn *txn, unsigned table, struct slice key,
	       size_t max, struct slice *bytes_r)
{
	struct codec codec;

	if (!row_find(txn, table, key, &codec))
		return false;
	codec_bytes(&codec, bytes_r, max);
	return row_end(txn, &codec);
}

void row_put_bytes(struct store_txn *txn, struct buf *scratch, unsigned table,
		   struct slice key, size_t max, struct slice bytes)
{
	struct codec codec = row_begin(scratch);

	codec_bytes(&codec, &bytes, max);
	row_put(txn, table, key, &codec);
}
