/*
 * Removes from the disk all records that no group needs (docs/design/sweep.md).
 *
 * The log moves on to files that are filled with zeroes, copies the needed
 * entries there, and deletes all older files. Writes go on meanwhile. A crash
 * ends the wipe.
 */
#ifndef RAFT_WAL_WIPE_H
#define RAFT_WAL_WIPE_H

#include "raft/wal/wal.h"

/*
 * On the loop, one wipe at a time. Returns the position at which the clean
 * files begin.
 */
uint64_t wal_wipe_begin(struct wal *wal);

/*
 * On the loop, every few milliseconds while it returns ERR_BUSY. ERR_NONE: the
 * log has let go of all older files. ERR_FULL: it must reuse them.
 */
must_use enum err wal_wipe_poll(struct wal *wal);

/* On the loop, at any point: released files are reused again. */
void wal_wipe_end(struct wal *wal);

/*
 * After ERR_NONE from wal_wipe_poll: deletes what is left before `position`,
 * and makes all deletions durable. Blocks; on any executor.
 */
must_use enum err wal_wipe_finish(const struct wal *wal, uint64_t position);

#endif
