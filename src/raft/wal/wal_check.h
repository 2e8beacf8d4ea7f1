/*
 * Checks that the files of an open log would survive a restart. The writer
 * keeps them open and never reads them, so it notices no loss by itself.
 */
#ifndef RAFT_WAL_CHECK_H
#define RAFT_WAL_CHECK_H

#include "base/buf.h"
#include "raft/wal/wal.h"

/* Starts as zeroes, and is reused: a damaged file is read again next time. */
struct wal_check {
	const struct wal *wal;
	struct buf heads; /* of the files that a start needs, oldest first */
	uint64_t durable;
	uint64_t damaged; /* the start of the newest such file; 0: none */
};

/* On the loop. */
void wal_check_begin(struct wal_check *check, struct wal *wal);

/* Blocks. Checks names, sizes and headers; if `deep`, all records too. */
void wal_check_run(struct wal_check *check, bool deep);

/* On the loop. Disregards a file that the log has released meanwhile. */
void wal_check_end(struct wal_check *check);

#endif
