/*
 * The rows with the heads of placed bodies (store/objects/object_head.h). Apply
 * does not look into them.
 *
 * Heads are numbered as they come, and cut into short rows. They then fill
 * their pages, and those of one mailbox lie together. No number is used twice.
 */
#include "cluster/mailgroup/objects/objects_row.h"

#include <inttypes.h>

#include "raft/apply/findings.h"
#include "store/objects/object_head.h"

#define LAST_NUMBER_KEY slice_str("heads")
#define ROW_BYTES 472 /* a page wastes about one row */

static struct store_key head_key(uint64_t number, uint32_t row)
{
	struct store_key key = mailgroup_number_key(number);

	store_key_u32(&key, row);
	return key;
}

static bool find_row(struct store_txn *txn, const struct store_key *key,
		     struct slice *bytes_r)
{
	return row_bytes(txn, MAILGROUP_TABLE_HEAD, store_key_slice(key),
			 ROW_BYTES, bytes_r);
}

/* Returns how many rows it has. */
static uint32_t read_head(struct store_txn *txn, uint64_t number,
			  struct buf *head)
{
	struct slice bytes;
	uint32_t rows = 0;

	buf_clear(head);
	while (number != 0 && head->len == (size_t)rows * ROW_BYTES) {
		const struct store_key key = head_key(number, rows);

		if (!find_row(txn, &key, &bytes))
			break;
		buf_add_slice(head, bytes);
		rows++;
	}
	return rows;
}

struct slice mailgroup_head_read(struct store_txn *txn,
				 const struct sha256 *hash, struct buf *head)
{
	struct mailgroup_place place;

	if (!mailgroup_place_find(txn, hash, &place))
		return SLICE_NONE;
	(void)read_head(txn, place.head, head);
	return buf_slice(head);
}

uint64_t head_rows_add(struct mailgroup_apply *a, struct slice head)
{
	uint64_t number;

	if (head.len == 0)
		return 0;
	number = row_number(a->txn, MAILGROUP_TABLE_TIME, LAST_NUMBER_KEY) + 1;
	row_put_number(a->txn, a->scratch, MAILGROUP_TABLE_TIME,
		       LAST_NUMBER_KEY, number);
	for (uint32_t row = 0; head.len > 0; row++) {
		const struct store_key key = head_key(number, row);
		struct slice bytes = slice_first(head, ROW_BYTES);

		row_put_bytes(a->txn, a->scratch, MAILGROUP_TABLE_HEAD,
			      store_key_slice(&key), ROW_BYTES, bytes);
		head = slice_from(head, ROW_BYTES);
	}
	return number;
}

void head_rows_delete(struct mailgroup_apply *a, uint64_t number)
{
	struct slice bytes;

	for (uint32_t row = 0; number != 0; row++) {
		const struct store_key key = head_key(number, row);

		if (!find_row(a->txn, &key, &bytes))
			break;
		store_del(a->txn, MAILGROUP_TABLE_HEAD, store_key_slice(&key));
	}
}

static bool is_readable(struct slice bytes, struct body_codec *codec)
{
	struct object_head head;

	return object_head_decode(bytes, &head) &&
	       object_head_header(&head, codec).len == head.header_len;
}

void heads_verify(struct findings *findings)
{
	struct store_txn *txn = findings->txn;
	const uint64_t last =
		row_number(txn, MAILGROUP_TABLE_TIME, LAST_NUMBER_KEY);
	struct body_codec *codec = body_codec_new();
	struct store_cursor cursor;
	struct buf head = { 0 };
	uint64_t rows = 0;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_PLACE);
	for (bool found = store_cursor_seek(&cursor, SLICE_NONE);
	     found && row_want(txn, cursor.key.len == SHA256_SIZE);
	     found = store_cursor_next(&cursor)) {
		struct mailgroup_place place;
		struct sha256 hash;

		memcpy(&hash, cursor.key.data, SHA256_SIZE);
		if (!mailgroup_place_find(txn, &hash, &place) ||
		    place.head == 0)
			continue;
		rows += read_head(txn, place.head, &head);
		FINDINGS_WANT(findings,
			      place.head <= last &&
				      is_readable(buf_slice(&head), codec),
			      "head %" PRIu64 " is missing or malformed",
			      place.head);
		FINDINGS_WANT(findings, mailgroup_body_is_live(txn, &hash),
			      "head %" PRIu64 " belongs to no message",
			      place.head);
	}
	store_cursor_fini(&cursor);
	FINDINGS_WANT(findings, store_count(txn, MAILGROUP_TABLE_HEAD) == rows,
		      "some heads belong to no placed body");
	body_codec_free(&codec);
	buf_fini(&head);
}
