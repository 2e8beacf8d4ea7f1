/*
 * A mail group as a replicated state machine (raft/apply/fsm.h).
 */
#ifndef CLUSTER_MAILGROUP_FSM_H
#define CLUSTER_MAILGROUP_FSM_H

#include <stdatomic.h>

#include "base/arena.h"
#include "base/buf.h"
#include "raft/apply/fsm.h"

/*
 * The mailboxes that the entries since the last call changed, by rising id,
 * after their commit, on the applier. It must not block: it copies what it
 * needs and posts. `count` is 0 if they have changed none.
 *
 * A mailbox is there once, with the reader 0. If only private \Seen flags have
 * changed, it is there once for each of their users instead.
 */
typedef void mailgroup_publish(void *arg, const uint64_t *mailboxes,
			       const uint64_t *readers, size_t count,
			       uint64_t applied_index);

struct mailgroup_fsm {
	struct replica_fsm fsm;

	/*
	 * Returns the cluster's feature level; called with `arg` on the log
	 * loop. A leader refuses commands above it. NULL counts as level 0.
	 */
	uint32_t (*cluster_level)(void *arg);

	struct body_watch *watch; /* of its references to bodies */
	/* Stored bytes that PLACE has released; the sweep resets it. A hint. */
	_Atomic uint64_t placed_bytes;

	/* own */
	mailgroup_publish *publish; /* may be NULL */
	void *arg;
	struct arena arena; /* of one apply */
	struct buf scratch; /* of one row */
	uint32_t local_uid; /* M23 only: what must not exist */
	struct buf changed; /* mailboxes and readers since the last commit */
};

/* `publish` and `arg` outlive the machine; no command may be under way. */
void mailgroup_fsm_init(struct mailgroup_fsm *fsm, mailgroup_publish *publish,
			void *arg);
void mailgroup_fsm_fini(struct mailgroup_fsm *fsm);

#endif
