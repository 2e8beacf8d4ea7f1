/*
 * Each request is four times as long as the last, and is made when half of that
 * one is left.
 */
#include "store/bodies/cold/body_streak.h"

#define GROWTH 4

/* Read-ahead begins after so many reads, or so many bytes. */
#define READS_BEFORE 2
#define BYTES_BEFORE ((uint64_t)32 * 1024)

/* The next piece of a large body may begin in a frame that was read. */
#define OVERLAP_MAX ((uint64_t)128 * 1024)

static bool continues(const struct body_streak *streak, uint64_t offset)
{
	return streak->reads > 0 && offset >= streak->start &&
	       offset <= streak->end + BODY_NEAR &&
	       offset + OVERLAP_MAX >= streak->end;
}

uint64_t body_streak_add(struct body_streak *streak, uint64_t offset,
			 uint64_t len, uint64_t *from_r)
{
	uint64_t bytes = streak->end - streak->start;
	uint64_t end = offset + len;

	if (!continues(streak, offset)) {
		*streak = (struct body_streak){ .start = offset,
						.end = end,
						.reads = 1 };
		return 0;
	}
	if (end <= streak->end)
		return 0;
	streak->end = end;
	if ((streak->reads++ < READS_BEFORE && bytes < BYTES_BEFORE) ||
	    !streak->is_cold || end + streak->window / 2 <= streak->requested)
		return 0;
	streak->window = GROWTH * (streak->window ? streak->window : bytes);
	if (streak->window < BODY_AHEAD_MIN)
		streak->window = BODY_AHEAD_MIN;
	if (streak->window > BODY_AHEAD_MAX)
		streak->window = BODY_AHEAD_MAX;
	*from_r = streak->requested > offset ? streak->requested : offset;
	streak->requested = *from_r + streak->window;
	return streak->window;
}
