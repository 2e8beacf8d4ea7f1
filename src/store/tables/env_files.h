/*
 * Checks that the files of an open environment would survive a restart. LMDB
 * goes on using a file that was deleted or replaced. All calls block.
 */
#ifndef STORE_ENV_FILES_H
#define STORE_ENV_FILES_H

#include <stdbool.h>

struct store_env;

/* Is data.mdb missing, or another file than the open one? */
bool store_env_map_is_lost(struct store_env *env);

/* Is the checkpoint file missing or damaged? */
bool store_env_checkpoint_is_lost(struct store_env *env);

/* Marks it as damaged, and creates the directory that a rebuild needs. */
void store_env_report_loss(struct store_env *env);

/*
 * Closes the files of an environment that takes no more writes or checkpoints.
 * `env` stays valid until store_env_close, but new reads get ERR_UNAVAILABLE.
 * False: a snapshot, copy or compaction still uses them; call it again later.
 */
bool store_env_release(struct store_env *env);

#endif
