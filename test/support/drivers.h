/*
 * A clock, a source of randomness and an executor that a test controls.
 */
#ifndef TEST_SUPPORT_DRIVERS_H
#define TEST_SUPPORT_DRIVERS_H

#include "base/clock.h"
#include "base/random.h"
#include "base/task.h"

/* A clock that stands until the test moves it. */
struct clock_manual {
	struct clock clock;
	uint64_t mono;
	uint64_t wall;
};

/* Both clocks stand where they are told. */
void clock_manual_init(struct clock_manual *clock, uint64_t mono_ms,
		       uint64_t wall_ms);

/* Moves both forward. */
void clock_manual_advance(struct clock_manual *clock, uint64_t ms);

/* xoshiro256**: the same seed gives the same octets, for ever. */
struct random_seeded {
	struct random random;
	uint64_t state[4];
};

/* Starts the stream of `seed` from its beginning. */
void random_seeded_init(struct random_seeded *random, uint64_t seed);

/*
 * The executor of test drivers: a queue that stands until it is stepped.
 *
 * Init with task_queue_init; its `executor` is what logic sees.
 */
struct task_queue {
	struct executor executor;
	struct list tasks;
};

/* Empty; its tasks run only when it is stepped. */
void task_queue_init(struct task_queue *queue);

/* Runs the oldest task; false if there is none. */
bool task_queue_step(struct task_queue *queue);

/* Runs until none is left; returns how many ran. */
unsigned task_queue_drain(struct task_queue *queue);

#endif
