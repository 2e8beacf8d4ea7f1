/*
 * Virtual time: one queue of events for all that happens in a simulated
 * cluster, in one thread.
 *
 * Events run in the order of their times; what is due at the same moment runs
 * in an order that the seed has drawn. Nothing else decides: no clock, no
 * address, no kernel. So a seed replays a run exactly, which sim_hash shows.
 *
 * A running event may take time (sim_spend): what it starts behind that starts
 * later. Its effects on memory are there at once, which is the one difference
 * from threads; a process that dies in its middle dies there (sim_die).
 */
#ifndef TEST_SIM_SIM_H
#define TEST_SIM_SIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/random.h"

#define SIM_MS 1000u /* microseconds */
#define SIM_S (1000u * SIM_MS)

struct sim_event;
struct sim_process;

typedef void sim_run(struct sim_event *event);

/* Embedded in what it belongs to; zeroed before the first use. */
struct sim_event {
	sim_run *run;
	struct sim_process *process; /* NULL: the world */
	uint64_t at_us;
	uint64_t order;
	size_t pos;      /* 1-based place in the queue; 0: not set */
	bool is_put_off; /* until its process goes on */
};

/* What dies together: a murderd, or the clients. Freed by nobody. */
struct sim_process {
	unsigned host;      /* number of its machine (net.h) */
	bool dead;          /* its events do not run any more */
	uint64_t boot_us;   /* its monotonic clock was 0 so long before 0 */
	int64_t wall_ms;    /* how far its wall clock is wrong */
	uint64_t paused_us; /* stands still until then */
	uint32_t level;     /* the feature level that its program supports */
	/* Runs in the world when the process has died by sim_die; or NULL. */
	void (*died)(struct sim_process *process);
	struct sim_event death;
	void *owner;
};

/* Begins the time of a seed, at 0. */
void sim_begin(uint64_t seed);

/* Microseconds since then, with what the running event has taken. */
uint64_t sim_now_us(void);

/* The running event takes time: a write, a hash. */
void sim_spend(uint64_t us);

/*
 * Runs `run` once, `delay_us` from now, in the process that is running or, by
 * sim_set_in, in another one; an event that is set is moved.
 */
void sim_set(struct sim_event *event, uint64_t delay_us, sim_run *run);
void sim_set_in(struct sim_process *process, struct sim_event *event,
		uint64_t delay_us, sim_run *run);

/* Nothing happens if it is not set. */
void sim_cancel(struct sim_event *event);

static inline bool sim_is_set(const struct sim_event *event)
{
	return event->pos != 0;
}

/* Runs the next event; false if there is none. */
bool sim_step(void);

/* Runs all that is due within `us`; then so much time has passed. */
void sim_pass(uint64_t us);

/* The process whose event runs; NULL: the world. */
struct sim_process *sim_here(void);

/*
 * Runs `call` as a part of `process`; false if the process has died in it: its
 * stack is gone then, and its memory is nobody's.
 */
typedef void sim_call(void *arg);
bool sim_run_in(struct sim_process *process, sim_call *call, void *arg);

/* The running process dies at this point of its code. */
_Noreturn void sim_die(void);

/* ---- chance ---- */

/* Each kind of chance has a stream of its own: one does not shift another. */
enum sim_chance {
	SIM_ORDER,  /* of events, and how long each takes */
	SIM_NODES,  /* what processes take for secure randomness */
	SIM_NET,    /* delays, sizes of reads */
	SIM_DISK,   /* what a loss of power leaves */
	SIM_CLIENT, /* what clients do */
	SIM_FAULT,  /* which faults, and when */
	SIM_ODD,    /* what happens at BUGGIFY */
	SIM_CHANCES,
};

struct random *sim_random(enum sim_chance chance);

/* In [min, max]. */
uint64_t sim_draw(enum sim_chance chance, uint64_t min, uint64_t max);

/* True in `percent` of 100 cases. */
bool sim_percent(enum sim_chance chance, unsigned percent);

/* ---- what has happened ---- */

/* Mixes a number into the hash: the order of all events, and what they were. */
void sim_note(uint64_t number);

uint64_t sim_hash(void);
uint64_t sim_events(void);

/* A process that stands still goes on now, or at `at_us` if that is later. */
void sim_resume(struct sim_process *process, uint64_t at_us);

#endif
