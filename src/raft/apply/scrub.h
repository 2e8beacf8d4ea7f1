/*
 * The scrub of a group's state: have all replicas the same?
 *
 * LMDB has no checksums of its pages, and an apply that is not pure would go
 * unnoticed. So from time to time a round of commands walks through all tables:
 * each SCRUB hashes the next rows while it is applied, in the state that its
 * index in the log has, which is the same everywhere. No snapshot is held for
 * it, nothing waits, and a replica that replays its log finds the same again.
 *
 * A command ends the round for all, when whoever leads has no more rows: a
 * replica that has others left then shows that, too. It leaves {index, hash} in
 * the state. Results of one index can be compared, by whomever and at any time
 * (cluster/plan/sameness.h).
 */
#ifndef RAFT_SCRUB_H
#define RAFT_SCRUB_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "raft/apply/fsm.h"
#include "raft/apply/state_hash.h"

/* Rows of one command: others wait while they are read from the disk. */
#define SCRUB_ROWS 100

struct scrub_result {
	uint64_t index;    /* of the round's last command; 0: none has ended */
	uint64_t hash;     /* of all rows */
	uint64_t ended_ms; /* wall clock of who proposed it */
};

struct scrub {
	uint64_t round; /* index at which it began; 0: none is running */
	bool more;      /* it has not seen all rows */
	struct state_hash state;
	struct scrub_result last;
};

/* All zero if there never was one; damage sticks to the transaction. */
void scrub_get(struct store_txn *txn, struct scrub *scrub_r);

/* ---- the command SCRUB ---- */

struct scrub_command {
	uint64_t round; /* that it belongs to; 0: begins one if none runs */
	uint32_t rows;  /* at most COMMAND_ROWS_MAX; 0: ends the round */
};

void scrub_encode(const struct scrub_command *scrub, struct buf *out);

/* ERR_SYNTAX, ERR_LIMIT. */
must_use enum err scrub_decode(struct slice body,
			       struct scrub_command *scrub_r);

/* Part of apply. Refuses with ERR_STALE if its round is over. */
void scrub_apply(struct store_txn *txn, const struct replica_fsm *fsm,
		 const struct command *command, const struct command_at *at,
		 struct command_result *result);

#endif
