/*
 * The annotation that gives all users of a mailbox one \Seen, as in Cyrus.
 *
 * The mail group keeps the flags, so it needs to know. Whenever a mailbox gets
 * or loses the entry, the directory leaves a SHARE_SEEN intent with its id. The
 * intent's runner sends the group the value that it finds then, with the
 * intent's id as the version. The result of such an ANNOTATE is that id.
 */
#ifndef CLUSTER_SHARED_SEEN_H
#define CLUSTER_SHARED_SEEN_H

#include "cluster/directory/directory.h"

#define SHARED_SEEN_ENTRY "/shared/vendor/cmu/cyrus-imapd/sharedseen"

struct directory_apply;

/* Whether the mailbox has the entry, with the value "true". */
bool shared_seen_is_on(struct store_txn *txn, uint64_t mailbox);

/* For apply: leaves the intent and returns its id; 0 below the level. */
uint64_t shared_seen_schedule(struct directory_apply *a, uint64_t mailbox);

#endif
