/*
 * When a thread polls (spin.h).
 */
#include "io/spin.h"

#include <sched.h>

#include "io/clock.h"

static uint64_t poll_max_us(const struct spin *spin)
{
	return spin->kind == SPIN_LONG ? SPIN_LONG_US : SPIN_BRIEF_US;
}

bool spin_is_due(const struct spin *spin, uint64_t now_us)
{
	return spin->kind != SPIN_NEVER && spin->credit >= SPIN_WAITS &&
	       now_us >= spin->rest_until_us;
}

bool spin_yielded(struct spin *spin, uint64_t from_us, uint64_t to_us)
{
	uint64_t us = to_us - from_us;
	bool was_calm = spin->calm >= SPIN_CALM_YIELDS;

	if (us <= SPIN_BUSY_US) {
		spin->calm++;
		return us <= SPIN_ALONE_US;
	}
	spin->calm = 0;
	if (was_calm)
		return false;
	us *= SPIN_REST_TIMES;
	spin->rest_until_us =
		to_us + (us < SPIN_REST_MAX_US ? us : SPIN_REST_MAX_US);
	return false;
}

void spin_waited(struct spin *spin, uint64_t us)
{
	if (us > poll_max_us(spin) + SPIN_MARGIN_US)
		spin->credit = spin->credit * 3 / 4;
	else if (spin->credit < 2 * SPIN_WAITS)
		spin->credit++;
}

bool spin_poll(struct spin *spin, uint64_t began_us, bool (*ready)(void *arg),
	       void *arg)
{
	uint64_t now_us = began_us;

	do {
		uint64_t from_us = now_us;

		if (ready(arg))
			return true;
		(void)sched_yield();
		now_us = io_clock_us();
		if (!spin_yielded(spin, from_us, now_us))
			return false;
	} while (now_us - began_us < poll_max_us(spin));
	return false;
}
