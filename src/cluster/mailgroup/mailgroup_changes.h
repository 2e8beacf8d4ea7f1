/*
 * Bounded reads of a mailbox's MODSEQ index (mailgroup_query.c).
 *
 * Each looks at no more than `limit` entries. If that is not enough, it adds
 * nothing and returns false, and the caller walks the messages instead.
 */
#ifndef CLUSTER_MAILGROUP_CHANGES_H
#define CLUSTER_MAILGROUP_CHANGES_H

#include "cluster/mailgroup/mailgroup.h"

/* Rows that a worker reads in one transaction. */
#define MAILGROUP_SCAN_MAX 16384

/*
 * Has each change since the mailbox had this HIGHESTMODSEQ taken a higher one,
 * and each new message a new UID? Staged mail may have done neither. False also
 * if that is no longer known.
 */
bool mailgroup_continues(struct store_txn *txn, uint64_t mailbox,
			 uint64_t modseq);

/* Adds the UIDs of messages with a MODSEQ above `since`. */
must_use bool mailgroup_try_changed(struct store_txn *txn, uint64_t mailbox,
				    uint64_t since, uint64_t limit,
				    struct uidset *uids_r);

/*
 * The same without those of which only other users have set or cleared their
 * private \Seen. Some of these may remain.
 */
must_use bool mailgroup_try_changed_for(struct store_txn *txn, uint64_t mailbox,
					uint64_t user, uint64_t since,
					uint64_t limit, struct uidset *uids_r);

/*
 * Adds the UIDs of messages with \Deleted. It reads the newest changes first,
 * until it has as many as the mailbox's counter says.
 */
must_use bool mailgroup_try_deleted(struct store_txn *txn, uint64_t mailbox,
				    uint64_t limit, struct uidset *uids_r);

#endif
