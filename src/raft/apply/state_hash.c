/*
 * A hash over the rows of a group's tables.
 *
 * Each row's key and value are folded into the hash of what came before, so
 * order and place count. Failures: a page that cannot be read ends the walk,
 * and the transaction knows why.
 */
#include "raft/apply/state_hash.h"

#include "base/digest.h"
#include "base/pack.h"
#include "raft/apply/fsm.h"

void state_hash_begin(struct state_hash *state, unsigned first, unsigned count)
{
	state->table = first;
	state->end = first + count;
	state->inside = false;
	state->hash = 0;
}

/*
 * Lengths stand before the octets, and where a table begins is hashed, too, so
 * no two states look alike. Not its number: a later release may have more
 * tables.
 */
static void fold(struct state_hash *state, const struct store_cursor *cursor)
{
	uint64_t head[] = {
		state->hash,
		state->inside,
		cursor->key.len,
		cursor->value.fields.len,
	};
	struct slice pieces[] = {
		slice_of(head, sizeof(head)),
		cursor->key,
		cursor->value.fields,
	};

	state->hash = xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

/* To the row behind `after`, or the table's first; false: none. */
static bool resume(const struct state_hash *state, struct store_cursor *cursor)
{
	struct slice after;

	if (!state->inside)
		return store_cursor_seek(cursor, SLICE_NONE);
	after = store_key_slice(&state->after);
	if (!store_cursor_seek(cursor, after))
		return false;
	return !slice_eq(cursor->key, after) || store_cursor_next(cursor);
}

/* Rows of one table; true: it has no more. */
static bool step_table(struct state_hash *state, struct store_txn *txn,
		       uint64_t *rows)
{
	struct store_cursor cursor;
	bool on;

	store_cursor_init(&cursor, txn, state->table);
	cursor.raw = true;
	on = resume(state, &cursor);
	for (; on && *rows > 0; --*rows) {
		fold(state, &cursor);
		store_key_init(&state->after);
		store_key_raw(&state->after, cursor.key);
		state->inside = true;
		on = store_cursor_next(&cursor);
	}
	store_cursor_fini(&cursor);
	return !on;
}

static bool is_own(unsigned table)
{
	return table == REPLICA_TABLE_META || table == REPLICA_TABLE_MISSING;
}

/*
 * Also without rows left to hash it looks for the next one: so it ends with the
 * last row, whether or not this release has further, empty tables.
 */
bool state_hash_step(struct state_hash *state, struct store_txn *txn,
		     uint64_t rows)
{
	while (state->table < state->end) {
		if (!is_own(state->table) && !step_table(state, txn, &rows))
			return true;
		state->table++;
		state->inside = false;
	}
	return false;
}

uint64_t state_hash_rows(struct store_txn *txn, unsigned count)
{
	uint64_t rows = 0;

	for (unsigned table = 0; table < count; table++)
		if (!is_own(table))
			rows += store_count(txn, table);
	return rows;
}

uint64_t state_hash(struct store_txn *txn, unsigned first, unsigned count)
{
	struct state_hash state;

	state_hash_begin(&state, first, count);
	while (state_hash_step(&state, txn, UINT64_MAX))
		continue;
	return state.hash;
}
