/*
 * Shares a session loop between users.
 *
 * A step of a long response takes a few milliseconds. Without a bound, a turn
 * of the loop would take one step for each connection of a user who has
 * hundreds, and every other client needs several turns for a command. The pacer
 * runs a few steps of each user in a turn and keeps the rest, in order, for the
 * next turns.
 *
 * Everything happens on the loop.
 */
#ifndef SERVER_PACER_H
#define SERVER_PACER_H

#include <stdint.h>

#include "base/list.h"
#include "base/timer.h"
#include "io/loop.h"

#define PACER_STEPS_PER_TURN 2

/* Users whose ids are equal modulo this share their steps. */
#define PACER_LANES 251

/* The caller's storage; zeroed at first. */
struct pacer_step {
	void (*run)(struct pacer_step *step);
	struct list link; /* next is NULL unless it waits */
};

struct pacer_lane {
	struct list link; /* in `active`; next is NULL otherwise */
	struct list waiting;
	unsigned steps; /* run in this turn */
};

struct pacer {
	struct io_loop *loop;
	struct list active; /* lanes with steps in this turn, or waiting ones */
	struct io_hook turn_end;
	struct timer next_turn;
	struct pacer_lane lanes[PACER_LANES];
};

void pacer_init(struct pacer *pacer, struct io_loop *loop);

/* No step waits. */
void pacer_fini(struct pacer *pacer);

/*
 * Calls step->run, at once or in a later turn; it may free the step. Nothing
 * happens if the step is already waiting.
 */
void pacer_run(struct pacer *pacer, struct pacer_step *step, uint64_t user_id);

/* Also for a step that does not wait. */
void pacer_cancel(struct pacer_step *step);

#endif
