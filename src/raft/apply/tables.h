/*
 * The tables of a replica: those of raft/, then those of its state machine.
 */
#ifndef RAFT_TABLES_H
#define RAFT_TABLES_H

#include "base/err.h"
#include "store/tables/env.h"

/* All names, given the machine's `count` static ones. The caller frees it. */
const char **tables_list(const char *const *names, unsigned count);

/* Opens a replica that is out of service, as store_env_open_read_only. */
must_use enum err tables_open_read_only(const char *path,
					const char *const *names,
					unsigned count,
					struct store_env **env_r);

#endif
