/*
 * The history of a state (history.h). Its rows are in the table META, by term.
 */
#include "raft/apply/history.h"

#include <string.h>

#include "base/mem.h"
#include "raft/apply/fsm.h"
#include "raft/apply/row.h"

#define META_HISTORY 6 /* continues enum meta_row */
#define HISTORY_VERSION 1

void history_fini(struct history *history)
{
	mem_free(history->terms);
	*history = (struct history){ 0 };
}

struct history_term history_newest(const struct history *history)
{
	if (history->count == 0)
		return (struct history_term){ 0 };
	return history->terms[history->count - 1];
}

void history_add(struct history *history, const struct history_term *record)
{
	const size_t size = sizeof(*record);

	if (history->count > 0 && history_newest(history).term == record->term)
		history->count--;
	else if (history->count == HISTORY_TERMS_MAX)
		memmove(history->terms, history->terms + 1,
			--history->count * size);
	else
		history->terms = mem_realloc(history->terms,
					     (history->count + 1) * size);
	history->terms[history->count++] = *record;
}

enum history_verdict history_compare(const struct history *history,
				     const struct history_term *other)
{
	const struct history_term *own;
	size_t count = history->count; /* of the records up to other's term */

	if (count == 0)
		return HISTORY_UNDECIDED;
	while (count > 0 && history->terms[count - 1].term > other->term)
		count--;
	if (count == 0)
		return history->count == HISTORY_TERMS_MAX ? HISTORY_AGREES
							   : HISTORY_DIVERGES;
	own = &history->terms[count - 1];
	if (own->term == other->term ? own->checksum != other->checksum
				     : own->last >= other->first)
		return HISTORY_DIVERGES;
	if (own->last >= other->last)
		return HISTORY_AGREES;
	return count < history->count ? HISTORY_DIVERGES : HISTORY_UNDECIDED;
}

void history_term_pack(const struct history_term *record, struct buf *out)
{
	pack_u64(out, record->term);
	pack_u64(out, record->first);
	pack_u64(out, record->last);
	pack_u64(out, record->checksum);
}

struct history_term history_term_unpack(struct unpack *in)
{
	struct history_term record;

	record.term = unpack_u64(in);
	record.first = unpack_u64(in);
	record.last = unpack_u64(in);
	record.checksum = unpack_u64(in);
	return record;
}

void history_load(struct history *history, struct store_txn *txn)
{
	const uint8_t kind = META_HISTORY;
	const struct slice prefix = slice_of(&kind, 1);
	struct store_cursor cursor;

	history_fini(history);
	store_cursor_init(&cursor, txn, REPLICA_TABLE_META);
	store_cursor_bound(&cursor, prefix);
	for (bool more = store_cursor_seek(&cursor, prefix); more;
	     more = store_cursor_next(&cursor)) {
		struct unpack in = unpack_of(cursor.value.fields);
		const struct history_term record = history_term_unpack(&in);

		if (cursor.value.version != HISTORY_VERSION)
			store_txn_fail(txn, ERR_VERSION);
		else if (row_want(txn, unpack_end(&in)))
			history_add(history, &record);
	}
	store_cursor_fini(&cursor);
}

void history_store(const struct history *history, struct store_txn *txn)
{
	struct buf fields = { 0 };
	struct store_key key;

	for (size_t i = 0; i < history->count; i++) {
		store_key_init(&key);
		store_key_u8(&key, META_HISTORY);
		store_key_u64(&key, history->terms[i].term);
		buf_clear(&fields);
		history_term_pack(&history->terms[i], &fields);
		store_put(txn, REPLICA_TABLE_META, store_key_slice(&key),
			  HISTORY_VERSION, buf_slice(&fields));
	}
	buf_fini(&fields);
}
