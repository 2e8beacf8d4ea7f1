/*
 * The count of renames between trees (tree_renames.h).
 */
#include "cluster/directory/mailboxes/tree_renames.h"

#include "base/feature/feature.h"
#include "cluster/directory/directory_apply.h"
#include "raft/apply/row.h"

#define RENAMES_KEY SLICE_LIT("R")

uint64_t directory_tree_renames(struct store_txn *txn)
{
	return row_number(txn, DIRECTORY_TABLE_COUNTER, RENAMES_KEY);
}

void directory_tree_renamed(struct directory_apply *a)
{
	uint64_t count = directory_tree_renames(a->txn) + 1;

	if (!level_has(a->counters.feature_level, FEATURE_TREE_RENAMES))
		return;
	row_put_number(a->txn, a->scratch, DIRECTORY_TABLE_COUNTER, RENAMES_KEY,
		       count);
}
