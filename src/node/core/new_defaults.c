/*
 * Reads the level at which the cluster was created (new_defaults.h).
 */
#include "node/core/new_defaults.h"

#include "cluster/directory/directory.h"

bool new_defaults_apply(struct store_txn *txn, uint32_t level)
{
	struct slice text;
	uint64_t created;

	return directory_setting_find(txn, SLICE_LIT(NEW_DEFAULTS_SETTING),
				      &text) &&
	       slice_to_u64(text, UINT32_MAX, &created) && created >= level;
}
