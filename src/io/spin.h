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

enum spin_kind {
	SPIN_NEVER,
	SPIN_BRIEFLY, /* for a client's next command */
	SPIN_LONG,    /* for the next step of a replicated write */
};

/* The longest polling before a sleep. */
#define SPIN_BRIEF_US 200
#define SPIN_LONG_US 1000

/* A wait is short if it ends no later than this after polling would. */
#define SPIN_MARGIN_US 400

#define SPIN_WAITS 16 /* short waits after which polling begins */

/*
 * A longer yield ran another thread. That one keeps the core awake, so this
 * wait ends in sleep. Pollers would otherwise only yield to each other.
 */
#define SPIN_ALONE_US 3

/*
 * A longer yield gave another thread its whole time slice. A sleeping thread
 * would have preempted it, so polling pauses for a multiple of that time.
 */
#define SPIN_BUSY_US 600
#define SPIN_REST_TIMES 20
#define SPIN_REST_MAX_US 1000000

/*
 * A long yield after this many short ones causes no pause. It is usually the
 * host of a virtual machine that took the core, and then waking is slowest.
 */
#define SPIN_CALM_YIELDS 100

/* Of one thread. Zeroed, except for `kind`, before the first use. */
struct spin {
	enum spin_kind kind;
	unsigned credit;
	uint64_t calm; /* short yields in a row */
	uint64_t rest_until_us;
};

bool spin_is_due(const struct spin *spin, uint64_t now_us);

/* After each yield. False: stop polling. */
bool spin_yielded(struct spin *spin, uint64_t from_us, uint64_t to_us);

/* After each wait, with or without polling. */
void spin_waited(struct spin *spin, uint64_t us);

/* Polls for a while from `began_us`. True: `ready` returned true. */
bool spin_poll(struct spin *spin, uint64_t began_us, bool (*ready)(void *arg),
	       void *arg);

#endif
