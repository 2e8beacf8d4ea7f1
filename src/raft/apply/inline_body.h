/*
 * Inline bodies: small messages that travel inside their log command
 * (docs/design/bodies.md, "Small messages").
 *
 * The applier puts such a body into the body store before its transaction
 * commits, without a sync. The log is the durable copy until a checkpoint, and
 * a checkpoint first syncs the body store.
 *
 * If the store refuses the body, the replica must not forget it: it may be one
 * of the majority on which the acknowledgement rests. The body is recorded as
 * missing, its bytes are spilled into that row, and the applier tries again.
 *
 * "Model step" is a step of test/model/bodies.c: change it there first.
 */
#ifndef RAFT_INLINE_BODY_H
#define RAFT_INLINE_BODY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "raft/apply/command.h"
#include "raft/apply/fsm.h"
#include "raft/apply/missing.h"

struct body_store;

/* Rows of the table of missing bodies that one transaction looks through. */
#define INLINE_BODY_RETRY_ROWS 256

/* Of one replica. The applier's; other threads read the atomics. */
struct inline_bodies {
	struct body_store *store; /* NULL: the machine has no bodies */

	/* A checkpoint at this index covers every body put or spilled. */
	_Atomic uint64_t put_index;

	_Atomic bool spilled;      /* rows may hold spilled bodies */
	struct missing_body retry; /* the retry continues after this row */
	bool retried;              /* in the current transaction */
	uint64_t bracket;          /* of body_puts_begin */
};

/* False: the inline body cannot be decompressed. `store` may be NULL. */
must_use bool inline_body_hash(struct body_store *store,
			       const struct command *command,
			       struct sha256 *hash_r);

/*
 * For the leader: the command names no other body than its inline bytes.
 * `fsm->check` has accepted the command. Replicas rely on this check, since
 * the entry's checksum protects the bytes from here on.
 */
bool inline_body_matches(struct body_store *store, struct replica_fsm *fsm,
			 const struct command *command);

/* The tables were opened or replaced. */
void inline_bodies_opened(struct inline_bodies *bodies, struct store_txn *txn);

/*
 * Around each write transaction, including its commit: the sweep drops no body
 * that was put in between.
 */
void inline_bodies_begin(struct inline_bodies *bodies);
void inline_bodies_end(struct inline_bodies *bodies, bool committed);

/*
 * A command of entry `index` names `hash`. False: it has no inline body, and
 * nothing was done. Model step B15.
 */
must_use bool inline_bodies_apply(struct inline_bodies *bodies,
				  struct store_txn *txn,
				  const struct sha256 *hash,
				  const struct command *command,
				  uint64_t index);

/* Moves some spilled bodies to the store. `index`: the applied one. */
void inline_bodies_retry(struct inline_bodies *bodies, struct store_txn *txn,
			 uint64_t index);

/* Blocking: every body that was put is durable. Model step B16. */
must_use enum err inline_bodies_sync(struct inline_bodies *bodies);

/*
 * Before a snapshot replaces the log and the tables (model step B17): put the
 * inline bodies of a log entry, and the spilled ones of a state. Blocking, on
 * any thread; errors as of body_put.
 */
must_use enum err inline_body_save_entry(struct body_store *store,
					 struct slice entry);
must_use enum err inline_body_save_spilled(struct body_store *store,
					   struct store_txn *txn);

#endif
