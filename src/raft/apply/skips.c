/*
 * The list of skipped entries in memory, frames, files and rows (skips.h).
 */
#include "raft/apply/skips.h"

#include <inttypes.h>

#include "raft/apply/fsm.h"
#include "raft/apply/row.h"
#include "store/flag_file.h"

#define META_SKIP 7 /* continues enum meta_row */
#define SKIP_VERSION 1

struct skip *skips_find(struct skips *skips, struct entry_id id)
{
	for (unsigned i = 0; i < skips->count; i++)
		if (skips->at[i].id.index == id.index &&
		    skips->at[i].id.term == id.term)
			return &skips->at[i];
	return NULL;
}

struct skip *skips_add(struct skips *skips, struct entry_id id)
{
	struct skip *skip = skips_find(skips, id);

	if (skip || skips->count == SKIPS_MAX)
		return skip;
	skips->at[skips->count] = (struct skip){ .id = id };
	return &skips->at[skips->count++];
}

static bool history_has(const struct history *history, struct entry_id id)
{
	for (size_t i = 0; i < history->count; i++)
		if (history->terms[i].term == id.term)
			return history->terms[i].first <= id.index &&
			       id.index <= history->terms[i].last;
	return false;
}

bool skips_conflict(const struct skips *skips, const struct history *history)
{
	for (unsigned i = 0; i < skips->count; i++)
		if (!skips->at[i].done && history_has(history, skips->at[i].id))
			return true;
	return false;
}

/* ---- frames ---- */

static void id_pack(struct entry_id id, struct buf *out)
{
	pack_u64(out, id.index);
	pack_u64(out, id.term);
}

static struct entry_id id_unpack(struct unpack *in)
{
	uint64_t index = unpack_u64(in);

	return (struct entry_id){ index, unpack_u64(in) };
}

void skips_pack(const struct skips *skips, struct buf *out)
{
	pack_var(out, skips->count);
	for (unsigned i = 0; i < skips->count; i++)
		id_pack(skips->at[i].id, out);
}

bool skips_unpack(struct unpack *in, struct skips *skips_r)
{
	skips_r->count = (unsigned)unpack_var(in, SKIPS_MAX);
	for (unsigned i = 0; i < skips_r->count; i++)
		skips_r->at[i] = (struct skip){ .id = id_unpack(in) };
	return unpack_ok(in);
}

/* ---- files: skip-INDEX-TERM ---- */

enum err skips_write_file(struct disk *disk, const char *directory,
			  struct entry_id id)
{
	struct buf name = { 0 };
	enum err err;

	buf_printf(&name, "skip-%" PRIu64 "-%" PRIu64, id.index, id.term);
	err = flag_file_set(disk, directory, buf_cstr(&name));
	buf_fini(&name);
	return err;
}

static void add_file(void *skips, const char *name)
{
	struct slice rest = slice_str(name);
	struct entry_id id;

	if (slice_eq(slice_cut(&rest, '-'), SLICE_LIT("skip")) &&
	    slice_to_u64(slice_cut(&rest, '-'), UINT64_MAX, &id.index) &&
	    slice_to_u64(rest, UINT64_MAX, &id.term))
		(void)skips_add(skips, id);
}

/* They do not count as stored: a crash may have come before the sync. */
enum err skips_read_files(struct skips *skips, struct disk *disk,
			  const char *directory)
{
	return disk->list(disk, directory, add_file, skips);
}

/* ---- rows ---- */

void skips_write_row(struct store_txn *txn, struct entry_id id)
{
	struct buf fields = { 0 };
	struct store_key key;

	store_key_init(&key);
	store_key_u8(&key, META_SKIP);
	store_key_u64(&key, id.index);
	id_pack(id, &fields);
	store_put(txn, REPLICA_TABLE_META, store_key_slice(&key), SKIP_VERSION,
		  buf_slice(&fields));
	buf_fini(&fields);
}

static void add_row(struct skips *skips, struct store_txn *txn,
		    const struct store_value *value)
{
	struct unpack in = unpack_of(value->fields);
	const struct entry_id id = id_unpack(&in);
	struct skip *skip = NULL;

	if (value->version != SKIP_VERSION)
		store_txn_fail(txn, ERR_VERSION);
	else if (row_want(txn, unpack_end(&in)))
		skip = skips_add(skips, id);
	if (skip)
		skip->done = true;
}

void skips_read_rows(struct skips *skips, struct store_txn *txn)
{
	const uint8_t kind = META_SKIP;
	const struct slice prefix = slice_of(&kind, 1);
	struct store_cursor cursor;

	for (unsigned i = 0; i < skips->count; i++)
		skips->at[i].done = false;
	store_cursor_init(&cursor, txn, REPLICA_TABLE_META);
	store_cursor_bound(&cursor, prefix);
	for (bool more = store_cursor_seek(&cursor, prefix); more;
	     more = store_cursor_next(&cursor))
		add_row(skips, txn, &cursor.value);
	store_cursor_fini(&cursor);
}
