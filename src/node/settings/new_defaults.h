/*
 * The feature level at which the cluster was created, on which some defaults
 * depend (defaults.def). Restoring a whole site also restores that level.
 */
#ifndef NODE_NEW_DEFAULTS_H
#define NODE_NEW_DEFAULTS_H

#include <stdbool.h>
#include <stdint.h>

#define NEW_DEFAULTS_SETTING "created_level" /* in the directory */

struct store_txn;

/* 0: it was created below FEATURE_MEMORY_LIMIT, which left no record. */
uint32_t new_defaults_level(struct store_txn *txn);

/* Whether the cluster of this directory was created at `level` or later. */
static inline bool new_defaults_apply(struct store_txn *txn, uint32_t level)
{
	return new_defaults_level(txn) >= level;
}

#endif
