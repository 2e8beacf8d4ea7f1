/*
 * What a simulated loop is made of, for the files that stand in for src/io.
 */
#ifndef TEST_SIM_IO_LOOP_H
#define TEST_SIM_IO_LOOP_H

#include "io/loop.h"
#include "../clients/posts.h"
#include "../sim.h"

struct io_loop {
	struct sim_event turn;
	struct sim_event end;
	struct sim_process *process;
	struct executor executor;
	struct clock clock;
	struct timers timers;
	uint64_t now_ms;  /* of this turn */
	uint64_t free_us; /* its last turn took until then */
	struct posts posts;
	struct list turn_next; /* hooks that wake the loop */
	struct list turn_end;
	struct task stop_task;
	bool stop_asked;
	bool stopping;
	uint64_t turns;
	bool turning;
	unsigned load; /* connections */
	char name[16];
	void (*ended)(void *arg);
	void *ended_arg;
};

/* Runs the hook at the start of the next turn, which does not wait. */
void loop_at_next_turn(struct io_loop *loop, struct io_hook *hook);

/*
 * Calls `ended` when the loop was stopped and has nothing left to do: what
 * comes behind io_loop_run in a program.
 */
void loop_on_end(struct io_loop *loop, void (*ended)(void *arg), void *arg);

#endif
