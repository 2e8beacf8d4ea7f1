/*
 * Periodic timers that fire together. An idle process spends its time on waking
 * up, so its periodic work should share as few wake-ups as possible.
 */
#ifndef BASE_TIMER_REPEAT_H
#define BASE_TIMER_REPEAT_H

#include "base/timer.h"

/* Fires at the clock's next multiple of `period_ms`, which is not 0. */
static inline void timer_align(struct timers *timers, struct timer *timer,
			       uint64_t period_ms)
{
	timer_set(timers, timer,
		  period_ms - clock_mono_ms(timers->clock) % period_ms);
}

/* The time until the multiple of `period_ms` that is about a period away. */
static inline uint64_t timer_repeat_ms(uint64_t now_ms, uint64_t period_ms)
{
	uint64_t half_ms = period_ms / 2;

	return period_ms ? period_ms + half_ms - (now_ms + half_ms) % period_ms
			 : 0;
}

/* For the next round of periodic work; not for a deadline. */
static inline void timer_repeat(struct timers *timers, struct timer *timer,
				uint64_t period_ms)
{
	timer_set(timers, timer,
		  timer_repeat_ms(clock_mono_ms(timers->clock), period_ms));
}

#endif
