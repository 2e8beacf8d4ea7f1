/*
 * Bodies that this replica's state names and its node has not got: how far the
 * replica could stand in for one that burns (F4, architecture.md 4 "Bodies").
 *
 * A row is {hash -> index that first named it}; 0 after an import, when nobody
 * knows. It goes when the body has come, when no row of the machine names it
 * any more, or when the group has agreed that it is lost. The frontier is the
 * index before the lowest; never derived from the machine's rows: COPY and
 * EXPUNGE would jump over a body that is not there (twin `frontier_of_rows`).
 *
 * A body that the node had and has lost gets index 0 too, so the frontier is 0
 * until it is repaired.
 *
 * The table is this replica's own: no part of the state that replicas compare.
 * Which bodies are lost is one, and stands in META.
 *
 * "Model step" is a step of test/model/bodies.c: change it there first.
 */
#ifndef RAFT_MISSING_H
#define RAFT_MISSING_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/digest.h"
#include "store/tables/env.h"

/* No body is missing. */
#define MISSING_NONE UINT64_MAX

/*
 * The frontier of a witness. Entry 1 is a configuration, so this claims no
 * body, and yet differs from the 0 that reports damage.
 */
#define WITNESS_FRONTIER 1

/* Rows of one slice of missing_list. */
#define MISSING_LIST_MAX 256

struct missing_body {
	struct sha256 hash;
	uint64_t index; /* that first named it; 0: unknown */
};

/* ---- on the applier, in its transaction ---- */

/* Entry `index` has brought this body into the group; is it here? */
void missing_named(struct store_txn *txn, const struct sha256 *hash,
		   uint64_t index, bool here);

/* The node has lost it; the state has applied `index`. */
void missing_damaged(struct store_txn *txn, const struct sha256 *hash,
		     uint64_t index);

/* Keeps the bytes of a missing body in its row (inline_body.h). */
void missing_spill(struct store_txn *txn, const struct sha256 *hash,
		   struct slice bytes);

/* The state that was imported names it, and it is not here. */
void missing_imported(struct store_txn *txn, const struct sha256 *hash);

/*
 * Must follow the last missing_imported: lists those bodies by index too. Takes
 * `rows` of them from `*next` on (zeroed: the first). True: there are more.
 */
bool missing_index_imported(struct store_txn *txn, struct sha256 *next,
			    unsigned rows);

/*
 * It is here now, or no row of the state that has applied `index` names it: an
 * entry behind that which names it again wins.
 */
void missing_came(struct store_txn *txn, const struct sha256 *hash);
void missing_unnamed(struct store_txn *txn, const struct sha256 *hash,
		     uint64_t index);

/*
 * No store has it: rows up to `index` hold no frontier back (model step B13).
 * A row with spilled bytes stays, since they may be the last copy.
 */
void missing_lost(struct store_txn *txn, const struct sha256 *hash,
		  uint64_t index);

/* It is stored in an object now, so it is neither missing nor lost. */
void missing_placed(struct store_txn *txn, const struct sha256 *hash);

/* Forgets all rows: the table came from another replica. In slices. */
bool missing_clear(struct store_txn *txn, unsigned rows);

/* ---- asking; any transaction ---- */

uint64_t missing_count(struct store_txn *txn);

enum missing_state {
	MISSING_UNLISTED,
	MISSING_AWAITED, /* the node has never had it */
	MISSING_DAMAGED,
	MISSING_EXEMPT, /* spilled into its row, or given up by the group */
};

/* What the table says of a body that is not in the store. */
enum missing_state missing_state_of(struct store_txn *txn,
				    const struct sha256 *hash);

/* The bytes in its row, if any; valid until the transaction writes or ends. */
struct slice missing_spilled(struct store_txn *txn, const struct sha256 *hash);

/* Its row has its bytes (missing_spill). */
bool missing_is_spilled(struct store_txn *txn, const struct sha256 *hash);

/* Lowest index that a missing body was named by; MISSING_NONE. */
uint64_t missing_lowest(struct store_txn *txn);

/* Model step B12: of a replica that has applied `applied`. */
static inline uint64_t missing_frontier(uint64_t lowest, uint64_t applied)
{
	if (lowest > applied)
		return applied;
	return lowest == 0 ? 0 : lowest - 1;
}

/*
 * Rows in the order of their index, from behind `*after` on (zeroed: from the
 * beginning); moves it. Returns how many, at most `max`.
 */
unsigned missing_list(struct store_txn *txn, struct missing_body *after,
		      struct missing_body *list, unsigned max);

/*
 * One such row, with its spilled bytes: empty if it has none, and valid until
 * the transaction writes. False: there are no more rows.
 */
bool missing_next_spilled(struct store_txn *txn, struct missing_body *after,
			  struct slice *bytes_r);

/* ---- body of the command LOST ---- */

/* As the index: the reverse. The body was restored, and all replicas want it.
 */
#define MISSING_FOUND UINT64_MAX

struct missing_lost_command {
	struct sha256 hash;
	uint64_t index;
};

void missing_lost_body(const struct missing_lost_command *lost,
		       struct buf *out);

/* ERR_SYNTAX. */
must_use enum err missing_lost_decode(struct slice body,
				      struct missing_lost_command *lost_r);

#endif
