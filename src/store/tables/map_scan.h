/*
 * The side of read_ahead.h that the files with LMDB use.
 */
#ifndef STORE_MAP_SCAN_H
#define STORE_MAP_SCAN_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include <lmdb.h>

#include "base/slice.h"

struct leaf_list;
struct store_env;

/* What a cursor has read. Leaves are counted from its last seek. */
struct map_scan {
	struct store_env *env;
	MDB_txn *txn;
	unsigned table;
	struct slice last; /* the last key, or its prefix; empty: unknown */
	uintptr_t leaf;    /* the address of the current one */
	uint32_t passed;
	uint32_t requested;
};

/* Lets a scan of a table in many transactions count as one. Any thread. */
struct map_scan_memory {
	_Atomic uintptr_t leaf;
	_Atomic uint32_t passed;
	_Atomic uint32_t requested;
};

/* The cursor has found `key`, which is in the map: by a seek, or by a step. */
void map_scan_jumped(struct map_scan *scan, struct slice key);
void map_scan_stepped(struct map_scan *scan, struct slice key, bool backwards);

/* Requests the first leaves from `from` to scan->last. */
void map_scan_expect(struct map_scan *scan, struct slice from);

/* Request leaves, and a large value's pages. They may be called in a guard. */
void map_request_leaves(struct leaf_list *list);
void map_request_value(const MDB_val *value);

/*
 * Turns the kernel's read-ahead on or off for the whole map, for LMDB's own
 * scans. Needs a free reader slot.
 */
void map_allow_read_ahead(const struct store_env *env, MDB_env *mdb, bool on);

#endif
