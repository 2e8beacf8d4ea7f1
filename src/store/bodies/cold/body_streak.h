/*
 * Read-ahead for a segment that is being read in order: a large body, a
 * gathered mailbox, or a job that goes by disk order. Pure.
 */
#ifndef STORE_BODY_STREAK_H
#define STORE_BODY_STREAK_H

#include <stdbool.h>
#include <stdint.h>

/* Bytes between two records that still count as side by side. */
#define BODY_NEAR ((uint64_t)16 * 1024)

#define BODY_AHEAD_MIN ((uint64_t)64 * 1024)
#define BODY_AHEAD_MAX ((uint64_t)512 * 1024) /* bytes of one request */

/* The latest reads of a file that have followed each other. */
struct body_streak {
	uint64_t start;
	uint64_t end;
	uint64_t reads;
	uint64_t window;    /* the length of the last request */
	uint64_t requested; /* its end */
	bool is_cold;       /* set by the caller: a read has had to wait */
};

/* Before a read. Returns the bytes to request from `*from_r` on; mostly 0. */
uint64_t body_streak_add(struct body_streak *streak, uint64_t offset,
			 uint64_t len, uint64_t *from_r);

#endif
