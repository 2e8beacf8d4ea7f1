/*
 * When a thread polls (spin.h).
 */
#include "io/spin.h"

#include <sched.h>

#include "io/clock.h"

bool spin_is_due(const struct spin *spin, uint64_t now_us)
{
	return spin->credit >= SPIN_WAITS && now_us >= spin->rest_until_us;
}

bool spin_yielded(struct spin *spin, uint64_t from_us, uint64_t to_us)
{
	uint64_t us = to_us - from_us;

	if (us <= SPIN_BUSY_US)
		return true;
	us *= SPIN_REST_TIMES;
	spin->rest_until_us =
		to_us + (us < SPIN_REST_MAX_US ? us : SPIN_REST_MAX_US);
	return false;
}

void spin_waited(struct spin *spin, uint64_t us)
{
	if (us > SPIN_SHORT_US)
		spin->credit = spin->credit * 3 / 4;
	else if (spin->credit < 2 * SPIN_WAITS)
		spin->credit++;
}

bool spin_poll(struct spin *spin, uint64_t began_us, uint64_t max_us,
	       bool (*ready)(void *arg), void *arg)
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
	} while (now_us - began_us < max_us);
	return false;
}
