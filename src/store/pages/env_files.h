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

#endif
