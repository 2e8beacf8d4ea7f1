/*
 * The settings that had another default in older clusters, up to release 0.26.
 */
#ifndef UPGRADE_DEFAULTS_FORMER_H
#define UPGRADE_DEFAULTS_FORMER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct store_txn;

struct former_default {
	const char *key;
	uint32_t level; /* clusters that were created below it had `value` */
	uint64_t value; /* as config_number */
	/* What the new value does. NULL: it opens something, so none gets it.
	 */
	const char *effect;
};

extern const struct former_default former_defaults[];
extern const size_t former_defaults_count;

/* May the cluster of this directory have nodes that use all these values? */
bool former_defaults_are_in_use(struct store_txn *txn);

#endif
