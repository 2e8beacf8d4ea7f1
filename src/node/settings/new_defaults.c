/*
 * Reads the level at which the cluster was created (new_defaults.h).
 */
#include "node/settings/new_defaults.h"

#include "base/feature/feature.h"
#include "cluster/directory/directory.h"
#include "cluster/plan/memory_default.h"

uint32_t new_defaults_level(struct store_txn *txn)
{
	struct slice text;
	uint64_t created;

	if (directory_setting_find(txn, SLICE_LIT(NEW_DEFAULTS_SETTING),
				   &text) &&
	    slice_to_u64(text, UINT32_MAX, &created))
		return (uint32_t)created;
	if (directory_setting_find(txn, SLICE_LIT(MEMORY_DEFAULT_SETTING),
				   &text))
		return feature_level(FEATURE_MEMORY_LIMIT);
	return 0;
}
