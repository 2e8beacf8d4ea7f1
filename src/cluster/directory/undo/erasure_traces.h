/*
 * Rows of the directory that outlive a user, and have the user's name or that
 * of a folder. No index leads to them, so the proposer searches, and apply gets
 * a list.
 */
#ifndef CLUSTER_DIRECTORY_UNDO_ERASURE_TRACES_H
#define CLUSTER_DIRECTORY_UNDO_ERASURE_TRACES_H

#include "base/slice_set.h"
#include "cluster/directory/undo/erasure.h"

struct directory_apply;

/* If a deleter has one of the names, appends its replacement. False: not so. */
typedef bool erasure_deleter_fn(struct slice text,
				const struct slice_set *names, struct buf *out);

/* Appends its addresses, less the aliases that were other users' names. */
void erasure_list_own_addresses(struct store_txn *txn,
				const struct erasure *erasure,
				struct buf *addresses);

/* Lists as many as one command takes. `names` are those that the user had. */
void erasure_traces_find(struct store_txn *txn, const struct slice_set *names,
			 erasure_deleter_fn *erase_deleter, struct buf *traces);

/* For the command's fields, and for apply. */
must_use enum err erasure_traces_check(struct slice traces);
void erasure_traces_remove(struct directory_apply *a, struct slice traces);

#endif
