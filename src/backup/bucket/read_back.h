/*
 * Reads the files of a bucket back between the snapshots of `backup --every`,
 * at the pace of base/read_back_pace.h. It also makes the spares that
 * are missing. The next snapshot stores the position, so any writer can go on.
 */
#ifndef BACKUP_BUCKET_READ_BACK_H
#define BACKUP_BUCKET_READ_BACK_H

#include "backup/archive.h"

/* Zeroed at first. Times are by the wall clock. */
struct read_back {
	uint64_t due_ms;  /* of the next step; 0: not loaded yet */
	struct buf after; /* the last file that was read in this cycle */

	/* of the current step */
	json_t *queue; /* [file, size, needs a spare]...; NULL: none runs */
	size_t at;
	uint64_t rest_ms;
	bool ends_cycle;
};

/*
 * Reads one file, if that is due. What is damaged is marked, and the writer's
 * next attempt takes note. False: nothing is due, or the storage has failed.
 */
bool read_back_one(struct read_back *read_back, struct archive *archive);

void read_back_fini(struct read_back *read_back);

#endif
