/*
 * What a backup needs to know about a mailbox beyond mailgroup.h.
 */
#ifndef CLUSTER_MAILGROUP_BACKUP_H
#define CLUSTER_MAILGROUP_BACKUP_H

#include "cluster/mailgroup/mailgroup.h"

/* When the last message below `uid` was stored; 0 if there is none. */
uint64_t mailgroup_saved_below(struct store_txn *txn, uint64_t mailbox,
			       uint32_t uid);

/*
 * Messages from the UID `*uid_r` on were delivered or appended, not moved or
 * copied here. False: the group's feature level is too low to record that.
 */
bool mailgroup_moved_below(struct store_txn *txn, uint64_t mailbox,
			   uint32_t *uid_r);

/* For apply: messages below `uidnext` may have come from another mailbox. */
void mailgroup_note_moved(struct store_txn *txn, struct buf *scratch,
			  uint64_t mailbox, uint32_t uidnext);

/* Raises *user to the next id with a \Seen state here; false: none is left. */
bool mailgroup_reader_seek(struct store_txn *txn, uint64_t mailbox,
			   uint64_t *user);

/* Adds those of `uids` that the user has seen. */
void mailgroup_seen_among(struct store_txn *txn, uint64_t mailbox,
			  uint64_t user, const struct uidset *uids,
			  struct uidset *seen_r);

#endif
