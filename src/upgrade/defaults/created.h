/*
 * An upgrade opens nothing: a feature that serves a page, shows names, sends
 * mail or moves data by itself stays off in a cluster that is older than the
 * feature. Restoring a whole site restores its age. `txn` is of the directory.
 */
#ifndef UPGRADE_DEFAULTS_CREATED_H
#define UPGRADE_DEFAULTS_CREATED_H

#include <stdbool.h>
#include <stdint.h>

#define CREATED_LEVEL_SETTING "created_level" /* in the directory */

struct store_txn;

/* The level that has brought each feature without a setting. */
enum upgrade_closed {
	CLOSED_PLACEMENT = 15,
	CLOSED_MOVE_GUARD = 23,
};

/* The level at which the cluster was created. 0: it has left no record. */
uint32_t upgrade_created_level(struct store_txn *txn);

static inline bool upgrade_keeps_closed(struct store_txn *txn,
					enum upgrade_closed feature)
{
	return upgrade_created_level(txn) < (uint32_t)feature;
}

#endif
