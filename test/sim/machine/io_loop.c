/*
 * io/loop.h on virtual time: a turn is an event.
 *
 * The order of a turn is that of src/io/loop.c. A loop that has something to do
 * has its turn a moment later, by chance sooner or later than others; one that
 * waits for a timer has it then, and a little late, as on a machine.
 */
#include "io_loop.h"

#include <stdio.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/clock.h"

#define TURN_US_MIN 2 /* a system call, the switch to the thread */
#define TURN_US_MAX 60
#define LATE_US_MAX 500 /* of a timer */

static bool has_hooks(const struct io_loop *loop)
{
	return !list_empty(&loop->turn_next) || !list_empty(&loop->turn_end);
}

/* Now, or as soon as it is there. */
static bool has_work(const struct io_loop *loop)
{
	return has_hooks(loop) || posts_next_us(&loop->posts) != UINT64_MAX;
}

static bool has_work_now(const struct io_loop *loop)
{
	return has_hooks(loop) || posts_next_us(&loop->posts) <= sim_now_us();
}

static void turn_event(struct sim_event *event);

/* A thread does one thing at a time. */
static uint64_t when_free(const struct io_loop *loop, uint64_t delay_us)
{
	uint64_t now_us = sim_now_us();

	return loop->free_us > now_us + delay_us ? loop->free_us - now_us
						 : delay_us;
}

/* Its next turn is due in `delay_us`, or as soon as it can be. */
static void wake(struct io_loop *loop, uint64_t delay_us)
{
	if (loop->turning || loop->process->dead)
		return; /* it looks again behind its turn */
	delay_us = when_free(loop, delay_us);
	if (sim_is_set(&loop->turn) &&
	    loop->turn.at_us <= sim_now_us() + delay_us)
		return;
	sim_set_in(loop->process, &loop->turn, delay_us, turn_event);
}

static void wake_soon(struct io_loop *loop)
{
	if (!sim_is_set(&loop->turn) ||
	    loop->turn.at_us > sim_now_us() + TURN_US_MAX)
		wake(loop, sim_draw(SIM_ORDER, TURN_US_MIN, TURN_US_MAX));
}

static uint64_t machine_ms(const struct sim_process *process)
{
	return (sim_now_us() + process->boot_us) / SIM_MS;
}

/* Of the simulator's time; UINT64_MAX: there is none. */
static uint64_t next_timer_us(const struct io_loop *loop)
{
	uint64_t at_ms = timers_next(&loop->timers);
	uint64_t boot_us = loop->process->boot_us;

	if (at_ms == UINT64_MAX)
		return UINT64_MAX;
	return at_ms * SIM_MS > boot_us ? at_ms * SIM_MS - boot_us : 0;
}

/* Until a timer, or a task that somebody else is still about to post. */
static void sleep_until_next(struct io_loop *loop)
{
	uint64_t timer_us = next_timer_us(loop);
	uint64_t at_us = posts_next_us(&loop->posts);
	uint64_t now_us = sim_now_us();

	if (timer_us < at_us)
		at_us = timer_us;
	if (at_us == UINT64_MAX) {
		sim_cancel(&loop->turn);
		return;
	}
	at_us = at_us > now_us ? at_us - now_us : 0;
	at_us += sim_draw(SIM_ORDER, 1, LATE_US_MAX);
	sim_set_in(loop->process, &loop->turn, when_free(loop, at_us),
		   turn_event);
}

static void run_hooks(struct list *hooks)
{
	struct list *link;

	while ((link = list_take(hooks))) {
		struct io_hook *hook = LIST_ENTRY(link, struct io_hook, link);

		hook->run(hook);
	}
}

static void run_tasks(struct io_loop *loop)
{
	struct list tasks, *link;

	list_init(&tasks);
	posts_take(&loop->posts, sim_now_us(), &tasks);
	while ((link = list_take(&tasks))) {
		struct task *task = LIST_ENTRY(link, struct task, link);

		task->run(task);
	}
}

static void turn(struct io_loop *loop)
{
	struct list hooks;

	loop->turning = true;
	loop->turns++;
	loop->now_ms = machine_ms(loop->process);
	list_init(&hooks);
	list_splice(&hooks, &loop->turn_next);
	run_hooks(&hooks);
	(void)timers_run(&loop->timers);
	run_tasks(loop);
	run_hooks(&loop->turn_end);
	loop->turning = false;
	loop->free_us = sim_now_us();
}

static void end_event(struct sim_event *event)
{
	struct io_loop *loop = container_of(event, struct io_loop, end);

	loop->ended(loop->ended_arg);
}

static void turn_event(struct sim_event *event)
{
	struct io_loop *loop = container_of(event, struct io_loop, turn);

	turn(loop);
	if (has_work_now(loop))
		wake_soon(loop);
	else if (!loop->stopping || has_work(loop))
		sleep_until_next(loop);
	else if (loop->ended)
		sim_set(&loop->end, 1, end_event);
}

void loop_on_end(struct io_loop *loop, void (*ended)(void *arg), void *arg)
{
	loop->ended = ended;
	loop->ended_arg = arg;
}

/* ---- io/loop.h ---- */

/*
 * Who waits for a loop with nothing to do lets the world go on. The loop's own
 * event may then run the turn that the caller waits for.
 */
void io_loop_turn(struct io_loop *loop)
{
	uint64_t turns = loop->turns;

	while (!has_work_now(loop) &&
	       timers_next(&loop->timers) > machine_ms(loop->process)) {
		MUST(sim_step());
		if (loop->turns != turns)
			return;
	}
	turn(loop);
}

void io_loop_run(struct io_loop *loop)
{
	while (!loop->stopping || has_work(loop))
		io_loop_turn(loop);
	sim_cancel(&loop->turn);
}

void io_loop_start(struct io_loop *loop)
{
	wake_soon(loop);
}

void io_loop_join(struct io_loop *loop)
{
	io_loop_run(loop);
}

static void stop(struct task *task)
{
	container_of(task, struct io_loop, stop_task)->stopping = true;
}

void io_loop_stop(struct io_loop *loop)
{
	if (loop->stop_asked)
		return;
	loop->stop_asked = true;
	task_post(&loop->executor, &loop->stop_task, stop);
}

static void post(struct executor *executor, struct task *task)
{
	struct io_loop *loop = container_of(executor, struct io_loop, executor);

	posts_add(&loop->posts, task);
	wake_soon(loop);
}

struct executor *io_loop_executor(struct io_loop *loop)
{
	return &loop->executor;
}

struct timers *io_loop_timers(struct io_loop *loop)
{
	return &loop->timers;
}

struct clock *io_loop_clock(struct io_loop *loop)
{
	return &loop->clock;
}

bool io_loop_here(struct io_loop *loop)
{
	return loop->turning;
}

/* ---- hooks ---- */

void io_hook_init(struct io_hook *hook, io_hook_run *run)
{
	list_init(&hook->link);
	hook->run = run;
}

void io_hook_cancel(struct io_hook *hook)
{
	if (hook->link.next)
		list_remove(&hook->link);
}

static void set_hook(struct io_loop *loop, struct list *hooks,
		     struct io_hook *hook)
{
	if (!hook->link.next)
		list_init(&hook->link);
	if (list_empty(&hook->link))
		list_append(hooks, &hook->link);
	wake_soon(loop);
}

void io_loop_at_turn_end(struct io_loop *loop, struct io_hook *hook)
{
	set_hook(loop, &loop->turn_end, hook);
}

void loop_at_next_turn(struct io_loop *loop, struct io_hook *hook)
{
	set_hook(loop, &loop->turn_next, hook);
}

/* There are no signals here: who wants a node to stop calls node_stop. */
void io_loop_on_signal(unused_arg struct io_loop *loop, unused_arg int signum,
		       unused_arg io_signal *handler, unused_arg void *arg)
{
}

/* ---- life ---- */

static uint64_t loop_mono_ms(struct clock *clock)
{
	return container_of(clock, struct io_loop, clock)->now_ms;
}

static uint64_t loop_wall_ms(unused_arg struct clock *clock)
{
	return clock_wall_ms(io_clock());
}

static void timers_changed(struct timers *timers)
{
	struct io_loop *loop = container_of(timers, struct io_loop, timers);

	if (!loop->turning && !has_work_now(loop) && !loop->process->dead)
		sleep_until_next(loop);
}

struct io_loop *io_loop_new(const char *name)
{
	struct io_loop *loop = mem_zalloc(1, sizeof(*loop));

	MUST(sim_here());
	loop->process = sim_here();
	(void)snprintf(loop->name, sizeof(loop->name), "%s", name);
	loop->now_ms = machine_ms(loop->process);
	loop->executor.post = post;
	loop->clock.mono_ms = loop_mono_ms;
	loop->clock.wall_ms = loop_wall_ms;
	timers_init(&loop->timers, &loop->clock);
	loop->timers.changed = timers_changed;
	posts_init(&loop->posts);
	list_init(&loop->turn_next);
	list_init(&loop->turn_end);
	return loop;
}

void io_loop_free(struct io_loop **loopp)
{
	struct io_loop *loop = *loopp;

	*loopp = NULL;
	MUST(!has_work(loop));
	MUST(loop->load == 0);
	sim_cancel(&loop->turn);
	sim_cancel(&loop->end);
	timers_fini(&loop->timers);
	mem_free(loop);
}
