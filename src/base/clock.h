/*
 * Time as an argument: the clock is a table that production and tests fill.
 */
#ifndef BASE_CLOCK_H
#define BASE_CLOCK_H

#include <stdint.h>

struct clock {
	/* Milliseconds that never go back; for every deadline and timeout. */
	uint64_t (*mono_ms)(struct clock *clock);
	/* Milliseconds since 1970 UTC; for dates shown to people only. */
	uint64_t (*wall_ms)(struct clock *clock);
};

static inline uint64_t clock_mono_ms(struct clock *clock)
{
	return clock->mono_ms(clock);
}

static inline uint64_t clock_wall_ms(struct clock *clock)
{
	return clock->wall_ms(clock);
}

/*
 * How far two moments are apart, whichever came first: of wall clocks of two
 * machines one may be days ahead.
 */
static inline uint64_t clock_apart_ms(uint64_t a_ms, uint64_t b_ms)
{
	return a_ms > b_ms ? a_ms - b_ms : b_ms - a_ms;
}

#endif
