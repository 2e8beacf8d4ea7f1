/*
 * Polling before a loop sleeps.
 *
 * A core that has gone idle takes tens of microseconds to wake, more in a
 * virtual machine, and a command passes several threads. A loop whose recent
 * waits were all short therefore polls for a moment and keeps its core awake.
 * It yields between polls, and stops for a while when that shows that other
 * threads need the core.
 *
 * This file holds the decision; it is pure. Times are monotonic microseconds.
 */
#ifndef IO_SPIN_H
#define IO_SPIN_H

#include <stdbool.h>
#include <stdint.h>

#define SPIN_US 200       /* of polling before a sleep, at most */
#define SPIN_SHORT_US 800 /* a wait up to this long is short */
#define SPIN_WAITS 16     /* short waits after which polling begins */

/*
 * A longer yield gave another thread its whole time slice. A sleeping loop
 * would have preempted it, so the loop rests for a multiple of that time.
 */
#define SPIN_BUSY_US 600
#define SPIN_REST_TIMES 20
#define SPIN_REST_MAX_US 1000000

/* Of one loop. Zeroed before the first use. */
struct spin {
	unsigned credit;
	uint64_t rest_until_us;
};

bool spin_is_due(const struct spin *spin, uint64_t now_us);

/* After each yield. False: stop polling. */
bool spin_yielded(struct spin *spin, uint64_t from_us, uint64_t to_us);

/* After each wait, with or without polling. */
void spin_waited(struct spin *spin, uint64_t us);

#endif
