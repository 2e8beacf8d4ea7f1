/*
 * When a loop polls (spin.h).
 */
#include "io/spin.h"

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
