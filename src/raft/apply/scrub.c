/*
 * The scrub of a group's state (scrub.h): part of apply.
 *
 * Happy path: a command that begins a round hashes the first rows and leaves in
 * META where it stopped; each further one goes on from there; the last one
 * turns the hash into the result.
 *
 * A damaged row makes another hash, and does not stop the replica: whether this
 * copy is to go is for the majority to say. A page that LMDB itself cannot read
 * leaves this replica without a result, so that two damaged replicas never
 * agree. It goes on applying: all replicas may have such a page.
 */
#include "raft/apply/scrub.h"

#include "base/digest.h"
#include "base/fault.h"
#include "base/pack.h"
#include "raft/apply/meta.h"
#include "store/tables/check.h"

/* In state_hash.table: this round has met a damaged page. */
#define TABLE_UNREADABLE UINT32_MAX

/* ---- the row ---- */

void scrub_get(struct store_txn *txn, struct scrub *scrub_r)
{
	struct state_hash *state = &scrub_r->state;
	struct slice fields;
	struct unpack in;

	*scrub_r = (struct scrub){ 0 };
	if (!meta_get_scrub(txn, &fields))
		return;
	in = unpack_of(fields);
	scrub_r->last.index = unpack_u64(&in);
	scrub_r->last.hash = unpack_u64(&in);
	scrub_r->last.ended_ms = unpack_u64(&in);
	scrub_r->round = unpack_u64(&in);
	scrub_r->more = unpack_u8(&in) != 0;
	state->hash = unpack_u64(&in);
	state->table = unpack_u32(&in);
	state->inside = unpack_u8(&in) != 0;
	store_key_raw(&state->after, unpack_bytes(&in, STORE_KEY_MAX));
	if (!unpack_end(&in))
		store_txn_fail(txn, ERR_CORRUPT);
}

static void scrub_put(struct store_txn *txn, const struct scrub *scrub)
{
	const struct state_hash *state = &scrub->state;
	struct buf fields = { 0 };

	pack_u64(&fields, scrub->last.index);
	pack_u64(&fields, scrub->last.hash);
	pack_u64(&fields, scrub->last.ended_ms);
	pack_u64(&fields, scrub->round);
	pack_u8(&fields, scrub->more);
	pack_u64(&fields, state->hash);
	pack_u32(&fields, state->table);
	pack_u8(&fields, state->inside);
	pack_bytes(&fields, store_key_slice(&state->after));
	meta_put_scrub(txn, &fields);
	buf_fini(&fields);
}

/* ---- the command ---- */

void scrub_encode(const struct scrub_command *scrub, struct buf *out)
{
	pack_u64(out, scrub->round);
	pack_u32(out, scrub->rows);
}

enum err scrub_decode(struct slice body, struct scrub_command *scrub_r)
{
	struct unpack in = unpack_of(body);

	scrub_r->round = unpack_u64(&in);
	scrub_r->rows = unpack_u32(&in);
	if (!unpack_end(&in))
		return ERR_SYNTAX;
	return scrub_r->rows <= COMMAND_ROWS_MAX ? ERR_NONE : ERR_LIMIT;
}

/* Who has rows left has others than who has none. */
static void end_round(struct scrub *scrub, const struct command *command,
		      const struct command_at *at)
{
	uint64_t whole[] = { scrub->state.hash, scrub->more };

	if (!scrub->more)
		PROBE("scrub: all rows were hashed");
	scrub->last = (struct scrub_result){
		.index = at->index,
		.hash = xxh3(slice_of(whole, sizeof(whole))),
		.ended_ms = command->proposed_at_ms,
	};
	if (scrub->state.table == TABLE_UNREADABLE)
		scrub->last.index = 0;
	scrub->round = 0;
}

static void hash_rows(struct scrub *scrub, struct store_txn *txn, uint32_t rows)
{
	if (store_txn_error(txn) != ERR_NONE)
		return;
	scrub->more = state_hash_step(&scrub->state, txn, rows);
	if (store_txn_pass_damage(txn)) {
		scrub->state.table = TABLE_UNREADABLE;
		scrub->more = false;
	}
}

void scrub_apply(struct store_txn *txn, const struct replica_fsm *fsm,
		 const struct command *command, const struct command_at *at,
		 struct command_result *result)
{
	unsigned tables = REPLICA_TABLE_COUNT + fsm->table_count;
	struct scrub_command ask;
	struct scrub scrub;

	if (scrub_decode(command->body, &ask) != ERR_NONE) {
		store_txn_fail(txn, ERR_INVALID);
		return;
	}
	scrub_get(txn, &scrub);
	if (ask.round == 0 && scrub.round == 0) {
		scrub.round = at->index;
		state_hash_begin(&scrub.state, 0, tables);
	} else if (ask.round != scrub.round) {
		result->refusal = ERR_STALE;
		return;
	}
	scrub.state.end = tables;
	if (ask.rows == 0)
		end_round(&scrub, command, at);
	else
		hash_rows(&scrub, txn, ask.rows);
	scrub_put(txn, &scrub);
}
