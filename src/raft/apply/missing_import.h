/*
 * The table of missing bodies (missing.h) of a received snapshot. On a new
 * node it lists every body of the group. All calls block.
 */
#ifndef RAFT_MISSING_IMPORT_H
#define RAFT_MISSING_IMPORT_H

#include <stdatomic.h>

#include "raft/apply/applier.h"

/* Bytes that the two rows of a missing body take in full pages. */
#define MISSING_BODY_SIZE 128

struct missing_import {
	struct store_env *env; /* the snapshot */
	const char *directory; /* for a temporary file */
	struct replica_fsm *fsm;
	applier_have *have; /* NULL: the node has no body */
	void *have_arg;
	const atomic_bool *cancelled;
};

/* Fills the empty table with the bodies that the node lacks. */
must_use enum err missing_import(const struct missing_import *import);

/*
 * As store_env_open, but adds `*extra_r` bytes to the map if many bodies are
 * missing. The other replicas have no such rows, so the group may need all of
 * the configured map for its own.
 */
must_use enum err missing_open_env(const struct store_env_options *options,
				   struct store_env **env_r, uint64_t *extra_r);

#endif
