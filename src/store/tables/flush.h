/*
 * Writing the write buffer to LMDB.
 *
 * LMDB copies every page that a transaction touches, up to the root: a dozen
 * pages for one flag. So a commit only adds its rows to a buffer in memory, and
 * one LMDB transaction later writes the newest version of each, in key order.
 * Nothing is at risk meanwhile: a crash goes back to the last checkpoint
 * anyway.
 */
#ifndef STORE_FLUSH_H
#define STORE_FLUSH_H

#include "store/tables/env.h"

struct deaths;

/* A commit flushes at this many bytes; less in a small map. */
#define STORE_BUFFER_MAX (1024u * 1024)

/* Or at this many deleted rows, which readers have to step over. */
#define STORE_BUFFER_DELETIONS_MAX 4096

/*
 * Flushes now. Blocks; on any thread that has no write transaction open. After
 * an error the buffer still has the rows.
 */
must_use enum err store_env_flush(struct store_env *env);

/* A flush's place of a crash is this bit and the last checkpoint's index. */
#define STORE_FLUSH_PLACE ((uint64_t)1 << 63)

/* Crashes during a flush are counted in `deaths`, which is borrowed. */
void store_env_count_deaths(struct store_env *env, struct deaths *deaths);

/* The environment was opened by going back to its checkpoint. */
bool store_env_was_recovered(const struct store_env *env);

#endif
