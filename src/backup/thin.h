/*
 * The schedule of `backup prune --thin`: all snapshots of the last day, and
 * before that one for each hour, day or week. Pure.
 */
#ifndef BACKUP_THIN_H
#define BACKUP_THIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct thin_snapshot {
	uint64_t named_ms;
	/* By the bucket's clock, which no client can set; 0: unknown. */
	uint64_t stored_ms;
	bool complete;
	bool stays; /* the result */
};

/*
 * Of each period, the first complete snapshot to be stored stays, or else the
 * first of all. So nothing that is added later can push out a complete one.
 * None stays that is older than `age_ms`.
 */
void thin_choose(struct thin_snapshot *snapshots, size_t count, uint64_t now_ms,
		 uint64_t age_ms);

#endif
