/*
 * The queue is a binary heap by time and order; events know their place in it.
 *
 * A process dies by a jump to the step, or the call, in which it runs. Steps
 * may be nested (a node that waits for one of its loops lets the world go on),
 * so each checks behind the inner one whether its own process still lives.
 */
#include "sim.h"

#include <setjmp.h>
#include <string.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"
#include "../support/drivers.h"

/* Of a seed; more than there are, so that a new one changes no old one. */
#define STREAMS 64

_Static_assert(SIM_CHANCES <= STREAMS, "each seed has its own");

/* Where a process that dies goes on: in the world. */
struct frame {
	jmp_buf back;
	struct frame *outer;
	struct sim_process *process;
	uint64_t spent_us;
};

static struct {
	struct sim_event **heap;
	size_t count;
	size_t cap;
	uint64_t now_us;
	uint64_t spent_us; /* by the running event */
	uint64_t events;
	uint64_t hash;
	struct sim_process *here;
	struct frame *frame;
	struct random_seeded chances[SIM_CHANCES];
} sim;

/* ---- chance ---- */

struct random *sim_random(enum sim_chance chance)
{
	return &sim.chances[chance].random;
}

uint64_t sim_draw(enum sim_chance chance, uint64_t min, uint64_t max)
{
	return random_range(sim_random(chance), min, max);
}

bool sim_percent(enum sim_chance chance, unsigned percent)
{
	return sim_draw(chance, 0, 99) < percent;
}

void sim_note(uint64_t number)
{
	sim.hash = (sim.hash ^ number) * 0x9e3779b97f4a7c15u;
	sim.hash ^= sim.hash >> 29;
}

uint64_t sim_hash(void)
{
	return sim.hash;
}

uint64_t sim_events(void)
{
	return sim.events;
}

/* ---- the queue ---- */

static bool is_before(const struct sim_event *a, const struct sim_event *b)
{
	if (a->at_us != b->at_us)
		return a->at_us < b->at_us;
	return a->order < b->order;
}

static void place(struct sim_event *event, size_t pos)
{
	sim.heap[pos - 1] = event;
	event->pos = pos;
}

static void rise(struct sim_event *event, size_t pos)
{
	while (pos > 1 && is_before(event, sim.heap[pos / 2 - 1])) {
		place(sim.heap[pos / 2 - 1], pos);
		pos /= 2;
	}
	place(event, pos);
}

static void sink(struct sim_event *event, size_t pos)
{
	size_t child;

	while ((child = 2 * pos) <= sim.count) {
		if (child < sim.count &&
		    is_before(sim.heap[child], sim.heap[child - 1]))
			child++;
		if (!is_before(sim.heap[child - 1], event))
			break;
		place(sim.heap[child - 1], pos);
		pos = child;
	}
	place(event, pos);
}

void sim_cancel(struct sim_event *event)
{
	size_t pos = event->pos;
	struct sim_event *last;

	if (pos == 0)
		return;
	event->pos = 0;
	last = sim.heap[--sim.count];
	if (last == event)
		return;
	if (pos > 1 && is_before(last, sim.heap[pos / 2 - 1]))
		rise(last, pos);
	else
		sink(last, pos);
}

void sim_set_in(struct sim_process *process, struct sim_event *event,
		uint64_t delay_us, sim_run *run)
{
	sim_cancel(event);
	event->run = run;
	event->process = process;
	event->is_put_off = false;
	event->at_us = sim_now_us() + delay_us;
	event->order = random_u64(sim_random(SIM_ORDER));
	if (sim.count == sim.cap) {
		sim.cap = sim.cap ? 2 * sim.cap : 1024;
		sim.heap = mem_realloc(sim.heap, sim.cap * sizeof(*sim.heap));
	}
	sim.count++;
	rise(event, sim.count);
}

void sim_set(struct sim_event *event, uint64_t delay_us, sim_run *run)
{
	sim_set_in(sim.here, event, delay_us, run);
}

/* ---- time ---- */

uint64_t sim_now_us(void)
{
	return sim.now_us + sim.spent_us;
}

void sim_spend(uint64_t us)
{
	sim.spent_us += us;
}

struct sim_process *sim_here(void)
{
	return sim.here;
}

/* ---- running ---- */

static void enter(struct frame *frame, struct sim_process *process)
{
	frame->outer = sim.frame;
	frame->process = sim.here;
	frame->spent_us = sim.spent_us;
	sim.frame = frame;
	sim.here = process;
}

/* Back in what ran before, which may have died in the meantime. */
static void leave(struct frame *frame)
{
	sim.frame = frame->outer;
	sim.here = frame->process;
	sim.spent_us = frame->spent_us;
	if (sim.here && sim.here->dead)
		sim_die();
}

static void tell_death(struct sim_event *event)
{
	struct sim_process *process =
		container_of(event, struct sim_process, death);

	process->died(process);
}

_Noreturn void sim_die(void)
{
	MUST(sim.here && sim.frame);
	if (!sim.here->dead && sim.here->died)
		sim_set_in(NULL, &sim.here->death, 0, tell_death);
	sim.here->dead = true;
	/* tidy: allow longjmp: nothing of a dead process is looked at again */
	longjmp(sim.frame->back, 1);
}

bool sim_run_in(struct sim_process *process, sim_call *call, void *arg)
{
	struct frame frame;

	enter(&frame, process);
	/* tidy: allow setjmp: where a process that dies goes on */
	if (setjmp(frame.back) == 0)
		call(arg);
	leave(&frame);
	return !process || !process->dead;
}

static void run_event(void *arg)
{
	struct sim_event *event = arg;

	event->run(event);
}

/* A process that stands still does later what it had to do. */
static bool is_put_off(struct sim_event *event)
{
	struct sim_process *process = event->process;

	if (!process || process->paused_us <= sim.now_us)
		return false;
	sim_set_in(process, event, process->paused_us - sim.now_us, event->run);
	event->is_put_off = true;
	return true;
}

void sim_resume(struct sim_process *process, uint64_t at_us)
{
	process->paused_us = at_us;
	for (size_t pos = 1; pos <= sim.count; pos++) {
		struct sim_event *event = sim.heap[pos - 1];

		if (event->process == process && event->is_put_off) {
			event->at_us = sim.now_us;
			rise(event, pos);
		}
	}
}

static void run(struct sim_event *event)
{
	struct sim_process *process = event->process;

	sim.events++;
	sim_note(event->at_us + (process ? process->host : 0));
	(void)sim_run_in(process, run_event, event);
}

bool sim_step(void)
{
	uint64_t spent_us = sim.spent_us;
	struct sim_event *event;

	if (sim.count == 0)
		return false;
	event = sim.heap[0];
	sim_cancel(event);
	if (event->at_us > sim.now_us)
		sim.now_us = event->at_us;
	sim.spent_us = 0;
	if ((!event->process || !event->process->dead) && !is_put_off(event))
		run(event);
	sim.spent_us = spent_us;
	return true;
}

void sim_pass(uint64_t us)
{
	uint64_t until_us = sim.now_us + us;

	while (sim.count > 0 && sim.heap[0]->at_us <= until_us)
		(void)sim_step();
	/* A start that fails runs events itself, maybe later ones. */
	if (sim.now_us < until_us)
		sim.now_us = until_us;
}

void sim_begin(uint64_t seed)
{
	memset(&sim, 0, sizeof(sim));
	for (unsigned i = 0; i < SIM_CHANCES; i++)
		random_seeded_init(&sim.chances[i], seed * STREAMS + i);
}
