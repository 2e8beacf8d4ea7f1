/*
 * What a backup needs to know about a mailbox beyond mailgroup.h.
 */
#ifndef CLUSTER_MAILGROUP_BACKUP_H
#define CLUSTER_MAILGROUP_BACKUP_H

#include "cluster/mailgroup/mailgroup.h"

/* When the last message below `uid` was stored; 0 if there is none. */
uint64_t mailgroup_saved_below(struct store_txn *txn, uint64_t mailbox,
			       uint32_t uid);

/* Raises *user to the next id with a \Seen state here; false: none is left. */
bool mailgroup_reader_seek(struct store_txn *txn, uint64_t mailbox,
			   uint64_t *user);

/* Adds those of `uids` that the user has seen. */
void mailgroup_seen_among(struct store_txn *txn, uint64_t mailbox,
			  uint64_t user, const struct uidset *uids,
			  struct uidset *seen_r);

#endif
