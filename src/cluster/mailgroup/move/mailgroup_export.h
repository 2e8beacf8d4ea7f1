/*
 * Reads a moving user's mailboxes from the source group, as batches of items
 * for MOVE_ROWS (mailgroup_move.h). It does no I/O of its own.
 *
 * A pass visits each mailbox, and gives what has changed since the MODSEQ at
 * which the pass before began there. Each batch is read in a transaction of its
 * own. A pass during which nothing changes makes the copy exact.
 *
 * Use: _set_mailboxes; send RESET for each _next_reset; _begin_pass; then _read
 * and, once the target has applied the batch, _commit, until `last`. Reading
 * again without _commit starts at the same place. A pass that was begun must be
 * completed.
 */
#ifndef CLUSTER_MAILGROUP_EXPORT_H
#define CLUSTER_MAILGROUP_EXPORT_H

#include "cluster/mailgroup/move/mailgroup_move.h"

struct mailgroup_export;

/* Zeroed to begin with, and reused for each batch. */
struct mailgroup_batch {
	struct buf items;
	unsigned count;
	unsigned messages; /* new ones, placed or not */
	unsigned placed;   /* of those */
	struct buf hashes; /* of the bodies to bring, SHA256_SIZE bytes each */
	uint64_t body_bytes;
	bool last; /* of the pass */
};

void mailgroup_batch_fini(struct mailgroup_batch *batch);

/* A batch has at most `batch_items` items, at least 2. */
struct mailgroup_export *mailgroup_export_new(unsigned batch_items);
void mailgroup_export_free(struct mailgroup_export **exportp);

/*
 * The owner of the mailboxes stays, and so do the records of deliveries. Unless
 * `root` is 0, the copies count to that quota root.
 */
void mailgroup_export_leave_user(struct mailgroup_export *export,
				 uint64_t root);

/* Between passes. `ids` are ascending, and are copied. */
void mailgroup_export_set_mailboxes(struct mailgroup_export *export,
				    const uint64_t *ids, size_t count);

/*
 * Gives up to MAILGROUP_MOVE_RESET_MAX mailboxes that need a RESET before the
 * next pass: new ones, and those that no longer belong to the user. 0: none.
 * _reset_done says that the target has reset them.
 */
size_t mailgroup_export_next_reset(const struct mailgroup_export *export,
				   uint64_t *ids_r);
void mailgroup_export_reset_done(struct mailgroup_export *export);

void mailgroup_export_begin_pass(struct mailgroup_export *export);

/* The batch may be empty. Check store_txn_error afterwards. */
void mailgroup_export_read(struct mailgroup_export *export,
			   struct store_txn *txn,
			   struct mailgroup_batch *batch);
void mailgroup_export_commit(struct mailgroup_export *export);

/* After a pass: was each copy equal to its mailbox when the pass left it? */
bool mailgroup_export_is_exact(const struct mailgroup_export *export);

/* After a pass: was a mailbox skipped, to be copied from the beginning? */
bool mailgroup_export_has_skipped(const struct mailgroup_export *export);

#endif
