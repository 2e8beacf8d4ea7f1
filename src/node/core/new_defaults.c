/*
 * Reads the level at which the cluster was created (new_defaults.h).
 */
#include "node/core/new_defaults.h"

#include "cluster/directory/directory.h"
#include "node/core/node.h"

bool new_defaults_apply(struct store_txn *txn, uint32_t level)
{
	struct slice text;
	uint64_t created;

	return directory_setting_find(txn, SLICE_LIT(NEW_DEFAULTS_SETTING),
				      &text) &&
	       slice_to_u64(text, UINT32_MAX, &created) && created >= level;
}

bool new_defaults_apply_to(const struct node *node, uint32_t level)
{
	struct replica *replica = node_directory(node);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct store_txn *txn;
	bool is_new;

	if (!env || store_read_begin(env, &txn))
		return true;
	is_new = new_defaults_apply(txn, level) || store_txn_error(txn);
	store_end(&txn);
	return is_new;
}

bool new_defaults_require_search(const struct node *node)
{
	return settings_switch_is_on(
		node->settings->require_search,
		new_defaults_apply_to(node,
				      feature_level(FEATURE_CREATED_LEVEL)));
}
