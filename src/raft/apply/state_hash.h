/*
 * A hash over the rows of a group's tables: replicas that applied the same
 * entries have the same, byte by byte (fault testing: equal state at equal
 * index). It tells damage that LMDB does not notice, and applies that are not
 * pure.
 */
#ifndef RAFT_STATE_HASH_H
#define RAFT_STATE_HASH_H

#include <stdbool.h>
#include <stdint.h>

#include "store/tables/env.h"

/*
 * In slices, for the scrub: begin, then _step until it gives false. Each step
 * hashes its rows as they are then, so replicas are comparable if each of their
 * steps saw the same state.
 */
struct state_hash {
	unsigned table; /* next to hash */
	unsigned end;
	bool inside; /* `after` is a row of `table` */
	struct store_key after;
	uint64_t hash;
};

/*
 * Of tables first .. first + count - 1, without those that are a replica's own
 * (META, MISSING).
 */
void state_hash_begin(struct state_hash *state, unsigned first, unsigned count);

/*
 * Up to `rows` further rows; false: there are no more, `hash` is valid. A
 * damaged row is hashed as it lies there.
 */
bool state_hash_step(struct state_hash *state, struct store_txn *txn,
		     uint64_t rows);

/* How many rows of the first `count` tables are hashed. */
uint64_t state_hash_rows(struct store_txn *txn, unsigned count);

/* All at once. */
uint64_t state_hash(struct store_txn *txn, unsigned first, unsigned count);

#endif
