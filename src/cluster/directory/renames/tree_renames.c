/*
 * The count of renames between trees (tree_renames.h).
 */
#include "cluster/directory/renames/tree_renames.h"

#include "cluster/directory/directory_apply.h"
#include "raft/apply/row.h"

#define LEVEL_TREE_RENAMES 12
#define RENAMES_KEY SLICE_LIT("R")

uint64_t directory_tree_renames(struct store_txn *txn)
{
	uint64_t count = 0;
	struct codec codec;

	if (!row_find(txn, DIRECTORY_TABLE_COUNTER, RENAMES_KEY, &codec))
		return 0;
	codec_var64(&codec, &count);
	return row_end(txn, &codec) ? count : 0;
}

void directory_tree_renamed(struct directory_apply *a)
{
	uint64_t count = directory_tree_renames(a->txn) + 1;
	struct codec codec;

	if (a->counters.feature_level < LEVEL_TREE_RENAMES)
		return;
	codec = row_begin(a->scratch);
	codec_var64(&codec, &count);
	row_put(a->txn, DIRECTORY_TABLE_COUNTER, RENAMES_KEY, &codec);
}
