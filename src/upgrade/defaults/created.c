/*
 * Reads the level at which the cluster was created (created.h).
 */
#include "upgrade/defaults/created.h"

#include "cluster/directory/directory.h"

/* The only record that this level has left. */
#define MARKED_LEVEL 11
#define MARK_SETTING "limit_memory"

uint32_t upgrade_created_level(struct store_txn *txn)
{
	struct slice text;
	uint64_t created;

	if (directory_setting_find(txn, SLICE_LIT(CREATED_LEVEL_SETTING),
				   &text) &&
	    slice_to_u64(text, UINT32_MAX, &created))
		return (uint32_t)created;
	return directory_setting_find(txn, SLICE_LIT(MARK_SETTING), &text)
		       ? MARKED_LEVEL
		       : 0;
}
