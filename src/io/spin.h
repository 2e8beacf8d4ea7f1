/*
 * Polling before a thread sleeps.
 *
 * A core that has gone idle takes tens of microseconds to wake, more in a
 * virtual machine, and a command passes several threads. A thread whose recent
 * waits were all short therefore polls for a moment and keeps its core awake.
 * It yields between polls, and stops for a while when that shows that other
 * threads need the core.
 *
 * Only spin_poll uses the clock and the scheduler. Times are monotonic
 * microseconds.
 */
#ifndef IO_SPIN_H
#define IO_SPIN_H

#include <stdbool.h>
#include <stdint.h>

/* The longest polling before a sleep. A crew waits for whole round trips. */
#define SPIN_LOOP_US 200
#define SPIN_CREW_US 500

#define SPIN_SHORT_US 800 /* a wait up to this long is short */
#define SPIN_WAITS 16     /* short waits after which polling begins */

/*
 * A longer yield gave another thread its whole time slice. A sleeping thread
 * would have preempted it, so polling pauses for a multiple of that time.
 */
#define SPIN_BUSY_US 600
#define SPIN_REST_TIMES 20
#define SPIN_REST_MAX_US 1000000

/* Of one thread. Zeroed before the first use. */
struct spin {
	unsigned credit;
	uint64_t rest_until_us;
};

bool spin_is_due(const struct spin *spin, uint64_t now_us);

/* After each yield. False: stop polling. */
bool spin_yielded(struct spin *spin, uint64_t from_us, uint64_t to_us);

/* After each wait, with or without polling. */
void spin_waited(struct spin *spin, uint64_t us);

/* Polls for up to `max_us` from `began_us`. True: `ready` returned true. */
bool spin_poll(struct spin *spin, uint64_t began_us, uint64_t max_us,
	       bool (*ready)(void *arg), void *arg);

#endif
