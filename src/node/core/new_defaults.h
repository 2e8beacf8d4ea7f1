/*
 * Defaults that only new clusters get, so that an upgrade changes no behaviour.
 *
 * From FEATURE_CREATED_LEVEL on, a cluster records the feature level at which
 * it is created. Restoring a whole site also restores that site's level.
 */
#ifndef NODE_NEW_DEFAULTS_H
#define NODE_NEW_DEFAULTS_H

#include "node/core/settings.h"

#define NEW_DEFAULTS_SETTING "created_level" /* in the directory */

struct node;
struct store_txn;

/* Whether the cluster of this directory was created at `level` or later. */
bool new_defaults_apply(struct store_txn *txn, uint32_t level);

/*
 * The same in a read of its own. True if the directory cannot be read, because
 * the new defaults are the stricter ones.
 */
bool new_defaults_apply_to(const struct node *node, uint32_t level);

/* migrate.require_search, or its default. Reads the directory. */
bool new_defaults_require_search(const struct node *node);

/* What murderd.conf says, or `if_unset`. */
static inline bool settings_switch_is_on(enum settings_switch value,
					 bool if_unset)
{
	return value == SETTINGS_UNSET ? if_unset : value == SETTINGS_ON;
}

#endif
