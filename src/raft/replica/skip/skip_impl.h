/*
 * What the rest of a replica knows of skipping entries (skip.h).
 */
#ifndef RAFT_REPLICA_SKIP_IMPL_H
#define RAFT_REPLICA_SKIP_IMPL_H

#include <stdatomic.h>

#include "raft/replica/frame.h"
#include "raft/replica/skip/skip.h"

struct replica_skip {
	struct fatal_entry fatal; /* constant after skip_open */
	uint64_t crashed_at;      /* index of the last crash in apply, or 0 */
	atomic_bool will_skip;
	struct skip_poll *poll; /* the last one that began here, or NULL */

	/* writing the file of `storing`, which is NULL otherwise */
	struct skip *storing;
	struct task task;
	enum err err;
};

/* Blocks. Crashes at an entry that is now skipped no longer count. */
must_use enum err skip_open(struct replica *replica);
void skip_fini(struct replica *replica);

/* Condemns tables that have applied a skipped entry; false if they have. */
bool skip_check(struct replica *replica);

/* FRAME_SKIPS_RAFT. */
void skip_receive_raft(struct replica *replica, uint64_t from,
		       struct slice fields);

/* FRAME_SKIP_ASK and FRAME_SKIP_REPLY, also at a parked replica. */
void skip_receive(struct replica *replica, uint64_t from, enum frame_kind kind,
		  struct slice fields);

#endif
