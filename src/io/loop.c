/*
 * A loop on libuv: sockets and the alarm clock are libuv's, the order of a turn
 * is ours (io/loop.h).
 *
 * Tasks wait in a list under a mutex. Before the loop waits it looks at the
 * list; if it finds nothing it says that it sleeps, and whoever posts the next
 * task wakes it. So what is posted to a loop at work needs no system call.
 *
 * The loop's thread holds `baton` while it runs. A loop that admits guests
 * releases it while it waits, and a thread that would otherwise wake it takes
 * the baton and runs the tasks (handoff.h).
 *
 * Not uv_async: up to libuv 1.44 a loop that wakes up at once finds the sender
 * still busy with the handle, and gives the processor away for a whole slice.
 *
 * Failures: libuv fails here for lack of memory or descriptors, at start; that
 * panics.
 */
#include "io/loop.h"

#include <stdio.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/clock.h"
#include "io/crew.h"
#include "io/loop_uv.h"
#include "io/sys.h"

/* Rounds of tasks in one turn of a loop that admits guests. */
#define LOOP_CHAIN_MAX 8

/* ---- tasks ---- */

bool io_loop_here(struct io_loop *loop)
{
	return atomic_load(&loop->runner) == (uintptr_t)pthread_self();
}

static void loop_wake(struct io_sleeper *sleeper)
{
	struct io_loop *loop = container_of(sleeper, struct io_loop, sleeper);
	bool wake;

	mutex_lock(&loop->lock);
	wake = loop->sleeps && !list_empty(&loop->posted);
	if (wake)
		loop->sleeps = false;
	mutex_unlock(&loop->lock);
	if (wake)
		MUST(eventfd_write(loop->wakeup_fd, 1) == 0);
}

static void loop_post(struct executor *executor, struct task *task)
{
	struct io_loop *loop = container_of(executor, struct io_loop, executor);
	bool wake;

	mutex_lock(&loop->lock);
	list_append(&loop->posted, &task->link);
	wake = loop->sleeps && !io_loop_here(loop) &&
	       !handoff_defer(&loop->sleeper);
	mutex_unlock(&loop->lock);
	if (wake)
		handoff_wake(&loop->sleeper);
}

/* Takes all that wait; what they post is for the next turn. */
static void loop_take_tasks(struct io_loop *loop, struct list *tasks_r)
{
	list_init(tasks_r);
	mutex_lock(&loop->lock);
	list_splice(tasks_r, &loop->posted);
	loop->sleeps = false;
	mutex_unlock(&loop->lock);
}

static bool loop_has_tasks(struct io_loop *loop)
{
	bool tasks;

	mutex_lock(&loop->lock);
	tasks = !list_empty(&loop->posted);
	mutex_unlock(&loop->lock);
	return tasks;
}

/* False: from now on whoever posts a task wakes the loop. */
static bool loop_has_work(struct io_loop *loop)
{
	bool work;

	mutex_lock(&loop->lock);
	/* Hooks for the end of the turn: set before the first, in no turn. */
	work = !list_empty(&loop->posted) || !list_empty(&loop->turn_next) ||
	       !list_empty(&loop->turn_end);
	loop->sleeps = !work;
	mutex_unlock(&loop->lock);
	return work;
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

static void loop_set_hook(struct list *hooks, struct io_hook *hook)
{
	if (!hook->link.next)
		list_init(&hook->link);
	if (list_empty(&hook->link))
		list_append(hooks, &hook->link);
}

void io_loop_at_turn_end(struct io_loop *loop, struct io_hook *hook)
{
	loop_set_hook(&loop->turn_end, hook);
}

void loop_at_next_turn(struct io_loop *loop, struct io_hook *hook)
{
	loop_set_hook(&loop->turn_next, hook);
}

static void loop_run_hooks(struct list *hooks)
{
	struct list *link;

	while ((link = list_take(hooks))) {
		struct io_hook *hook = LIST_ENTRY(link, struct io_hook, link);

		hook->run(hook);
	}
}

/* ---- shares of a turn ---- */

struct loop_share {
	struct io_loop *loop;
	struct list waiting; /* hooks */
	struct io_hook next_turn;
	struct timer rest;
	uint64_t turn; /* that `used_us` is of */
	uint64_t used_us;
};

static void share_run_step(struct loop_share *share)
{
	struct list *first = list_take(&share->waiting);
	struct io_hook *hook;
	uint64_t began_us = io_clock_us();
	uint64_t took_us;

	MUST(first);
	hook = LIST_ENTRY(first, struct io_hook, link);
	hook->run(hook);
	took_us = io_clock_us() - began_us;
	share->used_us += took_us;
	if (took_us <= LOOP_STEP_US)
		return;
	uv_update_time(&share->loop->uv);
	timer_set(&share->loop->timers, &share->rest,
		  took_us / 1000 < LOOP_REST_MAX_MS ? took_us / 1000
						    : LOOP_REST_MAX_MS);
}

static void share_run(struct loop_share *share)
{
	if (share->turn != share->loop->turns)
		share->used_us = 0;
	share->turn = share->loop->turns;
	while (!list_empty(&share->waiting) && !timer_is_set(&share->rest)) {
		if (share->used_us >= LOOP_SHARE_US) {
			loop_at_next_turn(share->loop, &share->next_turn);
			return;
		}
		share_run_step(share);
	}
}

static void share_next_turn(struct io_hook *hook)
{
	share_run(container_of(hook, struct loop_share, next_turn));
}

static void share_rested(struct timer *timer)
{
	share_run(container_of(timer, struct loop_share, rest));
}

void loop_run_for(struct io_loop *loop, uint64_t party, struct io_hook *hook)
{
	struct loop_share *share = loop->shares[party % LOOP_SHARES];

	if (party == 0) {
		hook->run(hook);
		return;
	}
	if (!share) {
		share = mem_zalloc(1, sizeof(*share));
		share->loop = loop;
		list_init(&share->waiting);
		io_hook_init(&share->next_turn, share_next_turn);
		timer_init(&share->rest, share_rested);
		loop->shares[party % LOOP_SHARES] = share;
	}
	loop_set_hook(&share->waiting, hook);
	share_run(share);
}

static void loop_free_shares(struct io_loop *loop)
{
	for (size_t i = 0; i < LOOP_SHARES; i++) {
		struct loop_share *share = loop->shares[i];

		if (!share)
			continue;
		MUST(list_empty(&share->waiting));
		io_hook_cancel(&share->next_turn);
		timer_stop(&loop->timers, &share->rest);
		mem_free(share);
	}
}

/* ---- a turn ---- */

/*
 * libuv runs this before it waits, if the deadline has passed meanwhile: it
 * must not wait then, for the timers run after it.
 */
static void loop_alarm(uv_timer_t *alarm)
{
	uv_stop(alarm->loop);
}

static void loop_set_alarm(struct io_loop *loop)
{
	uint64_t at_ms = timers_next(&loop->timers);
	uint64_t now_ms = uv_now(&loop->uv);

	if (at_ms == loop->alarm_at_ms &&
	    uv_is_active((uv_handle_t *)&loop->alarm))
		return;
	loop->alarm_at_ms = at_ms;
	if (at_ms == UINT64_MAX)
		MUST(uv_timer_stop(&loop->alarm) == 0);
	else
		MUST(uv_timer_start(&loop->alarm, loop_alarm,
				    at_ms > now_ms ? at_ms - now_ms : 0,
				    0) == 0);
}

/* True: there is an event. libuv's descriptors are level triggered. */
static bool has_event(int fd, int timeout_ms)
{
	struct epoll_event event;

	return epoll_wait(fd, &event, 1, timeout_ms) > 0;
}

static bool has_event_now(void *fd)
{
	return has_event(*(const int *)fd, 0);
}

/* Waits outside of libuv, which guests may use meanwhile. */
static void loop_wait(struct io_loop *loop, uint64_t began_us, bool spins)
{
	int fd = uv_backend_fd(&loop->uv);
	int timeout_ms = uv_backend_timeout(&loop->uv);

	if (timeout_ms == 0)
		return;
	if (loop->hosting) {
		loop->vacant = true;
		mutex_unlock(&loop->baton);
	}
	if (!spins || !spin_poll(&loop->spin, began_us, has_event_now, &fd))
		(void)has_event(fd, timeout_ms);
	if (loop->hosting) {
		mutex_lock(&loop->baton);
		loop->vacant = false;
		atomic_store(&loop->runner, (uintptr_t)pthread_self());
	}
	if (loop->spin.kind != SPIN_NEVER)
		spin_waited(&loop->spin, io_clock_us() - began_us);
}

static void loop_poll(struct io_loop *loop)
{
	bool work = loop_has_work(loop);

	loop_set_alarm(loop);
	if (!work && (loop->hosting || loop->spin.kind != SPIN_NEVER)) {
		uint64_t now_us = io_clock_us();

		loop_wait(loop, now_us, spin_is_due(&loop->spin, now_us));
		work = true;
	}
	(void)uv_run(&loop->uv, work ? UV_RUN_NOWAIT : UV_RUN_ONCE);
}

void io_loop_allow_spin(struct io_loop *loop, enum spin_kind kind)
{
	loop->spin.kind = kind;
}

static void loop_run_tasks(struct io_loop *loop)
{
	struct list tasks, *link;

	loop_take_tasks(loop, &tasks);
	while ((link = list_take(&tasks))) {
		struct task *task = LIST_ENTRY(link, struct task, link);

		task->run(task);
	}
}

/*
 * A write passes the log loop as a chain of tasks, each of which posts the next
 * one. A few links run without polling in between, and share their output.
 */
static void loop_run_chain(struct io_loop *loop)
{
	unsigned rounds = 0;

	do {
		do
			loop_run_tasks(loop);
		while (++rounds < LOOP_CHAIN_MAX && loop_has_tasks(loop));
		loop_run_hooks(&loop->turn_end);
	} while (rounds < LOOP_CHAIN_MAX && loop_has_tasks(loop));
}

void io_loop_turn(struct io_loop *loop)
{
	struct list again;

	atomic_store(&loop->runner, (uintptr_t)pthread_self());
	loop->turns++;
	loop_poll(loop);
	list_init(&again);
	list_splice(&again, &loop->turn_next);
	loop_run_hooks(&again);
	(void)timers_run(&loop->timers);
	if (loop->hosting) {
		loop_run_chain(loop);
		return;
	}
	loop_run_tasks(loop);
	loop_run_hooks(&loop->turn_end);
}

/* An owner that has closed a stream need not wait for it: the loop does. */
void io_loop_run(struct io_loop *loop)
{
	struct handoff handoff = { 0 };

	mutex_lock(&loop->baton);
	loop->hosting = loop->sleeper.visit != NULL;
	handoff.visits_early = !loop->hosting;
	handoff_collect(loop->sleeper.deferrable ? &handoff : NULL);
	while (!loop->stopping || loop->closing > 0 || loop_has_work(loop)) {
		io_loop_turn(loop);
		/* A host stays with its own loop: others' tasks may be long. */
		if (handoff.count > 0)
			handoff_settle(&handoff,
				       !loop->hosting && !loop_has_tasks(loop));
	}
	handoff_collect(NULL);
	loop->hosting = false;
	atomic_store(&loop->runner, 0);
	mutex_unlock(&loop->baton);
}

/* ---- guests ---- */

/* Sockets and timers stay with the loop's thread, which is woken if need be. */
static bool loop_run_as_guest(struct io_loop *loop)
{
	atomic_store(&loop->runner, (uintptr_t)pthread_self());
	uv_update_time(&loop->uv);
	loop_run_chain(loop);
	atomic_store(&loop->runner, 0);
	return loop_has_work(loop) || loop->stopping ||
	       timers_next(&loop->timers) < loop->alarm_at_ms ||
	       uv_backend_timeout(&loop->uv) == 0;
}

static void loop_visit(struct io_sleeper *sleeper)
{
	struct io_loop *loop = container_of(sleeper, struct io_loop, sleeper);
	bool vacant = false;
	bool wake = false;

	if (pthread_mutex_trylock(&loop->baton) == 0) {
		vacant = loop->vacant;
		wake = vacant && loop_run_as_guest(loop);
		mutex_unlock(&loop->baton);
	}
	if (!vacant)
		loop_wake(sleeper);
	else if (wake)
		MUST(eventfd_write(loop->wakeup_fd, 1) == 0);
}

void io_loop_share(struct io_loop *loop, enum io_share how)
{
	loop->sleeper.deferrable = true;
	loop->sleeper.visit = how == IO_SHARE_THREAD ? loop_visit : NULL;
}

/* ---- its own thread ---- */

static void *loop_main(void *arg)
{
	io_loop_run(arg);
	return NULL;
}

void io_loop_start(struct io_loop *loop)
{
	sys_thread_start(&loop->thread, loop->name, loop_main, loop);
}

void io_loop_join(struct io_loop *loop)
{
	sys_thread_join(loop->thread);
}

static void loop_stop(struct task *task)
{
	container_of(task, struct io_loop, stop_task)->stopping = true;
}

void io_loop_stop(struct io_loop *loop)
{
	if (!atomic_exchange(&loop->stop_asked, true))
		task_post(&loop->executor, &loop->stop_task, loop_stop);
}

/* ---- signals ---- */

static void loop_signal(uv_signal_t *uv, int signum)
{
	struct loop_signal *signal = container_of(uv, struct loop_signal, uv);

	signal->handler(signal->arg, signum);
}

void io_loop_on_signal(struct io_loop *loop, int signum, io_signal *handler,
		       void *arg)
{
	struct loop_signal *signal;

	MUST(loop->signal_count < IO_SIGNALS_MAX);
	signal = &loop->signals[loop->signal_count++];
	signal->handler = handler;
	signal->arg = arg;
	MUST(uv_signal_init(&loop->uv, &signal->uv) == 0);
	MUST(uv_signal_start(&signal->uv, loop_signal, signum) == 0);
}

/* ---- life ---- */

static uint64_t loop_mono_ms(struct clock *clock)
{
	return uv_now(&container_of(clock, struct io_loop, clock)->uv);
}

static uint64_t loop_wall_ms(unused_arg struct clock *clock)
{
	return clock_wall_ms(io_clock());
}

/* Waking up is all it does: the turn that follows finds the tasks. */
static void loop_wakeup(uv_poll_t *wakeup, unused_arg int status,
			unused_arg int events)
{
	const struct io_loop *loop =
		container_of(wakeup, struct io_loop, wakeup);
	eventfd_t count;

	(void)eventfd_read(loop->wakeup_fd, &count);
}

static void loop_open_wakeup(struct io_loop *loop)
{
	loop->wakeup_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	MUST(loop->wakeup_fd >= 0);
	MUST(uv_poll_init(&loop->uv, &loop->wakeup, loop->wakeup_fd) == 0);
	MUST(uv_poll_start(&loop->wakeup, UV_READABLE, loop_wakeup) == 0);
}

struct io_loop *io_loop_new(const char *name)
{
	struct io_loop *loop = mem_zalloc(1, sizeof(*loop));

	(void)snprintf(loop->name, sizeof(loop->name), "%s", name);
	MUST(uv_loop_init(&loop->uv) == 0);
	loop_open_wakeup(loop);
	MUST(uv_timer_init(&loop->uv, &loop->alarm) == 0);
	loop->alarm_at_ms = UINT64_MAX;
	loop->executor.post = loop_post;
	loop->clock.mono_ms = loop_mono_ms;
	loop->clock.wall_ms = loop_wall_ms;
	timers_init(&loop->timers, &loop->clock);
	list_init(&loop->turn_end);
	list_init(&loop->turn_next);
	loop->read_buf = mem_alloc(LOOP_READ_SIZE);
	mutex_init(&loop->lock);
	mutex_init(&loop->baton);
	list_init(&loop->posted);
	loop->sleeper.wake = loop_wake;
	return loop;
}

static void loop_close_handles(struct io_loop *loop)
{
	uv_close((uv_handle_t *)&loop->wakeup, NULL);
	uv_close((uv_handle_t *)&loop->alarm, NULL);
	for (size_t i = 0; i < loop->signal_count; i++)
		uv_close((uv_handle_t *)&loop->signals[i].uv, NULL);
	(void)uv_run(&loop->uv, UV_RUN_NOWAIT);
	MUST(close(loop->wakeup_fd) == 0);
	if (uv_loop_close(&loop->uv) != 0)
		PANIC("loop %s: a connection or listener is still open",
		      loop->name);
}

void io_loop_free(struct io_loop **loopp)
{
	struct io_loop *loop = *loopp;

	*loopp = NULL;
	handoff_await(&loop->sleeper);
	loop_free_shares(loop);
	MUST(list_empty(&loop->posted));
	MUST(list_empty(&loop->turn_end));
	MUST(list_empty(&loop->turn_next));
	loop_close_handles(loop);
	timers_fini(&loop->timers);
	mutex_fini(&loop->lock);
	mutex_fini(&loop->baton);
	mem_free(loop->read_buf);
	mem_free(loop);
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
