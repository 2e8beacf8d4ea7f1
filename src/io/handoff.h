/*
 * Deferred wake-ups, for the files of this folder.
 *
 * Waking a thread costs more than most tasks do, and the woken thread often
 * preempts the one that woke it. A thread on the path of writes therefore
 * collects the executors that it has posted to, and wakes each of them once,
 * when its turn or task ends. If it has nothing else to do then, it runs a loop
 * that admits guests by itself and wakes no thread at all.
 *
 * A deferred wake-up reserves nothing: any other poster still wakes the target.
 */
#ifndef IO_HANDOFF_H
#define IO_HANDOFF_H

#include <stdatomic.h>
#include <stdbool.h>

/* Targets that one thread collects; further ones are woken at once. */
#define HANDOFF_MAX 16

/* Embedded in an executor whose threads may be asleep. */
struct io_sleeper {
	/* Both do nothing if the work has been taken meanwhile. */
	void (*wake)(struct io_sleeper *sleeper);
	void (*visit)(struct io_sleeper *sleeper); /* runs it; may be NULL */

	bool deferrable;    /* false: it is always woken at once */
	atomic_uint wakers; /* threads that are about to call one of them */
};

/* Zeroed before the first use. */
struct handoff {
	struct io_sleeper *sleepers[HANDOFF_MAX];
	unsigned count;
	bool visits_early; /* io_hand_over may visit; not during a visit */
};

/* The calling thread collects its wake-ups there from now on; NULL: nowhere. */
void handoff_collect(struct handoff *handoff);

/*
 * Call it with the sleeper's lock held, after queueing work. False: the
 * wake-up is not deferred; call handoff_wake after unlocking.
 */
bool handoff_defer(struct io_sleeper *sleeper);
void handoff_wake(struct io_sleeper *sleeper);

/* Moves as many wake-ups as fit. */
void handoff_move(struct handoff *to, struct handoff *from);

/* Carries out all wake-ups. `idle`: the thread has time for visits. */
void handoff_settle(struct handoff *handoff, bool idle);

/* Before a sleeper is freed: its work may have run before it was woken. */
void handoff_await(struct io_sleeper *sleeper);

#endif
