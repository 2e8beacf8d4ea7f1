/*
 * What the directory records about wipes (docs/design/sweep.md). A wipe removes
 * whatever no row refers to from all files of a node.
 *
 *   wipe.wanted          a token, which each request replaces
 *   reported.wiped.NODE  TOKEN INDEX [REASON], of the node's last wipe
 *
 * Both may be written when the disk is full, and neither is backed up. Slices
 * are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_WIPE_SETTING_H
#define CLUSTER_DIRECTORY_WIPE_SETTING_H

#include "base/buf.h"

#define WIPE_SETTING "wipe.wanted"

struct directory_apply;
struct directory_member;
struct directory_walk;
struct directory_group;
struct directory_replica;
struct store_txn;

struct wipe_report {
	struct slice token;  /* with a reason, that of wipe_owed */
	uint64_t index;      /* of the directory, when the wipe began */
	struct slice reason; /* empty: the wipe was complete */
};

/* Appends the name and the value of the node's setting. */
void wipe_report_encode(uint32_t node, const struct wipe_report *report,
			struct buf *name, struct buf *value);

/* False: no wipe was ever requested. */
bool wipe_wanted(struct store_txn *txn, struct slice *token_r);

/* The token of the first request that the node is known to owe; or empty. */
struct slice wipe_owed(struct store_txn *txn, uint32_t node);

/* Has the node still to serve the last request? */
bool wipe_is_due(struct store_txn *txn, uint32_t node);

/*
 * Has the node completed a wipe that began after the request with this index?
 * If not, `reason_r` is why its last wipe fell short, or empty.
 */
bool wipe_has_served(struct store_txn *txn, uint32_t node, uint64_t index,
		     struct slice *reason_r);

/* In a walk of the members: the next that has not, and was not removed. */
bool wipe_next_unserved(struct directory_walk *walk, uint64_t index,
			struct directory_member *member_r,
			struct slice *reason_r);

/*
 * Apply replaces the token. The report of a node that is still due gets the
 * first token that it owes, after a "<".
 */
void wipe_put_request(struct directory_apply *a, struct slice token);

/* Apply is adding this replica to a group that exists. */
void wipe_note_replica(struct directory_apply *a,
		       const struct directory_group *group,
		       const struct directory_replica *added);

#endif
