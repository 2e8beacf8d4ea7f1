/*
 * What a backup needs to know about a mailbox beyond mailgroup.h.
 */
#ifndef CLUSTER_MAILGROUP_BACKUP_H
#define CLUSTER_MAILGROUP_BACKUP_H

#include "cluster/mailgroup/mailgroup.h"

/* So many of the latest departures are known one by one. */
#define MAILGROUP_DEPARTURES_KEPT 65536

struct mailgroup_departure {
	uint64_t source; /* a mailbox; 0: none that a backup could overlook */
	bool at_target;  /* so mailgroup_has_departures does not show it */
};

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

/* The root whose usage includes the mailbox; 0: none. */
uint64_t mailgroup_counted_root(struct store_txn *txn, uint64_t mailbox);

/*
 * A departure takes mail from one root to another. This is how many the group
 * has recorded, plus one. 0: its feature level is too low to record them.
 */
uint64_t mailgroup_departures(struct store_txn *txn);

/* May mail have left `root` since mailgroup_departures returned `since`? */
bool mailgroup_has_departures(struct store_txn *txn, uint64_t root,
			      uint64_t since);

/* The departure that followed when mailgroup_departures returned `number`. */
struct mailgroup_departure mailgroup_departure_at(struct store_txn *txn,
						  uint64_t number);

/* For apply: mail leaves the mailbox `source`, which may be 0, of `root`. */
void mailgroup_note_departure(struct store_txn *txn, struct buf *scratch,
			      uint64_t root, uint64_t source);

/* For apply: `target` has got copies from `source`, of any group; 0: none. */
void mailgroup_note_copied(struct store_txn *txn, struct buf *scratch,
			   uint64_t source, uint64_t target);

/*
 * Raises *user to the next id with a \Seen state here; false: none is left. A
 * shared \Seen is given as that of 0 and of the root: a restore takes the first
 * in a shared tree, and the second in a user's.
 */
bool mailgroup_reader_seek(struct store_txn *txn, uint64_t mailbox,
			   uint64_t *user);

/* Adds those of `uids` that the user has seen. */
void mailgroup_seen_among(struct store_txn *txn, uint64_t mailbox,
			  uint64_t user, const struct uidset *uids,
			  struct uidset *seen_r);

#endif
