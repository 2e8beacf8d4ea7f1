/*
 * Strands on shared threads (crew.h), under one mutex.
 *
 * A worker is *attending* while it runs a quick task or carries out wake-ups:
 * it will look at the ready strands again soon, so no other is woken for a
 * quick strand. A blocking strand gets a worker of its own at once.
 *
 * The watcher bounds the harm of a quick task that turns out to be slow. It
 * ticks only while work waits behind an attending worker. A worker that it
 * finds in the same task twice no longer counts as attending, and a strand that
 * it finds ready twice gets another worker.
 */
#include "io/crew.h"

#include <errno.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/handoff.h"
#include "io/sys.h"

/* Quick tasks in a row whose results share their wake-ups. */
#define CREW_RUN_MAX 16

struct worker {
	struct io_crew *crew;
	struct worker *next; /* of all workers */
	struct list link;    /* in `idle`, or about to be woken */
	pthread_t thread;
	sem_t woken;
	bool attending;
	uint64_t tick; /* of the watcher, when it began to attend */
	struct handoff handoff;
};

struct io_strand {
	struct executor executor;
	struct io_crew *crew;
	enum io_strand_kind kind;
	struct list tasks;
	struct list link; /* in a list of ready strands */
	uint64_t tick;    /* of the watcher, when it became ready */
	bool active;      /* ready or running */
};

struct io_crew {
	struct io_sleeper sleeper;
	char name[16];
	pthread_t watcher;
	int watch_fd; /* a timer: setting it does not wake the watcher */
	pthread_mutex_t lock;  /* of all below, of workers and of strands */
	pthread_cond_t rested; /* a strand is no longer active */

	struct list quick; /* ready strands */
	struct list blocking;
	unsigned blocking_count;
	unsigned strand_count;

	struct worker *workers;
	unsigned worker_count;
	struct list idle; /* the last one to stop is first: its cache is warm */
	unsigned attending;
	unsigned waking;

	struct handoff owed; /* wake-ups for quick tasks that have run */
	uint64_t tick;
	bool watching; /* the timer is set */
	bool stopping;
};

/* tidy: allow globals: task_post has no argument for the posting thread */
static _Thread_local const struct io_crew *settling_for;

static void watch_in(struct io_crew *crew, long ns)
{
	const struct itimerspec once = { .it_value.tv_nsec = ns };

	MUST(timerfd_settime(crew->watch_fd, 0, &once, NULL) == 0);
}

/* ---- waking workers ---- */

/* Wakes the workers that ready strands need, and `extra` more; unlocks. */
static void dispatch_and_unlock(struct io_crew *crew, unsigned extra)
{
	bool quick = !list_empty(&crew->quick);
	unsigned wanted =
		crew->blocking_count + (quick && crew->attending == 0) + extra;
	bool watch = false;
	struct list woken, *link;

	list_init(&woken);
	while (crew->waking < wanted && (link = list_take(&crew->idle))) {
		list_append(&woken, link);
		crew->waking++;
	}
	if (crew->attending > 0 && (quick || crew->owed.count > 0)) {
		watch = !crew->watching;
		crew->watching = true;
	}
	mutex_unlock(&crew->lock);
	while ((link = list_take(&woken)))
		MUST(sem_post(&LIST_ENTRY(link, struct worker, link)->woken) ==
		     0);
	if (watch)
		watch_in(crew, CREW_WATCH_MS * 1000000L);
}

static void crew_wake(struct io_sleeper *sleeper)
{
	struct io_crew *crew = container_of(sleeper, struct io_crew, sleeper);

	mutex_lock(&crew->lock);
	dispatch_and_unlock(crew, 0);
}

static void strand_ready(struct io_strand *strand)
{
	struct io_crew *crew = strand->crew;
	bool blocks = strand->kind == IO_STRAND_BLOCKS;

	strand->active = true;
	strand->tick = crew->tick;
	list_append(blocks ? &crew->blocking : &crew->quick, &strand->link);
	crew->blocking_count += blocks;
}

static void strand_post(struct executor *executor, struct task *task)
{
	struct io_strand *strand =
		container_of(executor, struct io_strand, executor);
	struct io_crew *crew = strand->crew;
	bool wake = false;

	mutex_lock(&crew->lock);
	list_append(&strand->tasks, &task->link);
	if (!strand->active) {
		strand_ready(strand);
		/* A worker that visits a loop looks at the strands next. */
		wake = settling_for != crew && !handoff_defer(&crew->sleeper);
	}
	mutex_unlock(&crew->lock);
	if (wake)
		handoff_wake(&crew->sleeper);
}

/* ---- workers: these functions are entered and left with the lock ---- */

static void set_attending(struct worker *worker, bool attending)
{
	struct io_crew *crew = worker->crew;

	crew->attending -= worker->attending;
	crew->attending += attending;
	worker->attending = attending;
	worker->tick = crew->tick;
}

static struct list *take_first(struct list *list)
{
	struct list *link = list_take(list);

	MUST(link != NULL);
	return link;
}

static void worker_run(struct worker *worker, struct list *ready)
{
	struct io_crew *crew = worker->crew;
	struct io_strand *strand =
		LIST_ENTRY(take_first(ready), struct io_strand, link);
	struct task *task =
		LIST_ENTRY(take_first(&strand->tasks), struct task, link);

	crew->blocking_count -= strand->kind == IO_STRAND_BLOCKS;
	set_attending(worker, strand->kind == IO_STRAND_QUICK);
	dispatch_and_unlock(crew, 0);
	task->run(task);
	mutex_lock(&crew->lock);
	if (!list_empty(&strand->tasks)) {
		strand_ready(strand);
		return;
	}
	strand->active = false;
	MUST(pthread_cond_broadcast(&crew->rested) == 0);
}

static void worker_settle(struct worker *worker)
{
	struct io_crew *crew = worker->crew;

	handoff_move(&worker->handoff, &crew->owed);
	set_attending(worker, true);
	mutex_unlock(&crew->lock);
	settling_for = crew;
	handoff_settle(&worker->handoff, true);
	settling_for = NULL;
	mutex_lock(&crew->lock);
}

/*
 * Between two tasks the crew keeps the wake-ups, where the watcher sees them.
 */
static void worker_run_quick(struct worker *worker)
{
	struct io_crew *crew = worker->crew;

	for (unsigned i = 0; i < CREW_RUN_MAX; i++) {
		worker_run(worker, &crew->quick);
		handoff_move(&crew->owed, &worker->handoff);
		if (list_empty(&crew->quick) || !worker->attending ||
		    worker->handoff.count > 0)
			return;
	}
}

static void worker_sleep(struct worker *worker)
{
	struct io_crew *crew = worker->crew;

	set_attending(worker, false);
	list_prepend(&crew->idle, &worker->link);
	mutex_unlock(&crew->lock);
	while (sem_wait(&worker->woken) != 0)
		MUST(errno == EINTR);
	mutex_lock(&crew->lock);
	crew->waking--;
}

static void *worker_main(void *arg)
{
	struct worker *worker = arg;
	struct io_crew *crew = worker->crew;

	handoff_collect(&worker->handoff);
	mutex_lock(&crew->lock);
	while (!crew->stopping) {
		if (!list_empty(&crew->blocking)) {
			worker_run(worker, &crew->blocking);
			worker_settle(worker);
		} else if (!list_empty(&crew->quick)) {
			worker_run_quick(worker);
			worker_settle(worker);
		} else if (crew->owed.count > 0) {
			worker_settle(worker);
		} else {
			worker_sleep(worker);
		}
	}
	mutex_unlock(&crew->lock);
	return NULL;
}

/* ---- the watcher ---- */

static void watch_tick(struct io_crew *crew)
{
	struct handoff owed = { 0 };
	unsigned overdue = 0;

	for (struct worker *it = crew->workers; it; it = it->next) {
		if (!it->attending || it->tick == crew->tick)
			continue;
		set_attending(it, false);
		handoff_move(&owed, &crew->owed);
	}
	LIST_FOREACH (&crew->quick, it)
		overdue += LIST_ENTRY(it, struct io_strand, link)->tick <
			   crew->tick;
	crew->tick++;
	crew->watching = false;
	dispatch_and_unlock(crew, overdue);
	handoff_settle(&owed, false);
	mutex_lock(&crew->lock);
}

static void *watcher_main(void *arg)
{
	struct io_crew *crew = arg;
	uint64_t count;

	mutex_lock(&crew->lock);
	while (!crew->stopping) {
		mutex_unlock(&crew->lock);
		while (read(crew->watch_fd, &count, sizeof(count)) < 0)
			MUST(errno == EINTR);
		mutex_lock(&crew->lock);
		watch_tick(crew);
	}
	mutex_unlock(&crew->lock);
	return NULL;
}

/* ---- life ---- */

struct io_crew *io_crew_new(const char *name)
{
	struct io_crew *crew = mem_zalloc(1, sizeof(*crew));

	(void)snprintf(crew->name, sizeof(crew->name), "%s", name);
	crew->sleeper.wake = crew_wake;
	crew->sleeper.deferrable = true;
	mutex_init(&crew->lock);
	crew->watch_fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	MUST(crew->watch_fd >= 0);
	MUST(pthread_cond_init(&crew->rested, NULL) == 0);
	list_init(&crew->quick);
	list_init(&crew->blocking);
	list_init(&crew->idle);
	sys_thread_start(&crew->watcher, name, watcher_main, crew);
	return crew;
}

void io_crew_free(struct io_crew **crewp)
{
	struct io_crew *crew = *crewp;

	*crewp = NULL;
	mutex_lock(&crew->lock);
	MUST(crew->strand_count == 0);
	crew->stopping = true;
	watch_in(crew, 1);
	dispatch_and_unlock(crew, crew->worker_count);
	sys_thread_join(crew->watcher);
	for (struct worker *it = crew->workers; it; it = it->next)
		sys_thread_join(it->thread);
	handoff_settle(&crew->owed, false);
	handoff_await(&crew->sleeper);
	while (crew->workers) {
		struct worker *worker = crew->workers;

		crew->workers = worker->next;
		MUST(sem_destroy(&worker->woken) == 0);
		mem_free(worker);
	}
	MUST(pthread_cond_destroy(&crew->rested) == 0);
	MUST(close(crew->watch_fd) == 0);
	mutex_fini(&crew->lock);
	mem_free(crew);
}

static void worker_add(struct io_crew *crew)
{
	struct worker *worker = mem_zalloc(1, sizeof(*worker));

	worker->crew = crew;
	worker->next = crew->workers;
	crew->workers = worker;
	crew->worker_count++;
	MUST(sem_init(&worker->woken, 0, 0) == 0);
	sys_thread_start(&worker->thread, crew->name, worker_main, worker);
}

struct io_strand *io_strand_new(struct io_crew *crew, enum io_strand_kind kind)
{
	struct io_strand *strand = mem_zalloc(1, sizeof(*strand));

	strand->executor.post = strand_post;
	strand->crew = crew;
	strand->kind = kind;
	list_init(&strand->tasks);
	mutex_lock(&crew->lock);
	if (++crew->strand_count > crew->worker_count)
		worker_add(crew);
	mutex_unlock(&crew->lock);
	return strand;
}

void io_strand_free(struct io_strand **strandp)
{
	struct io_strand *strand = *strandp;
	struct io_crew *crew = strand->crew;

	mutex_lock(&crew->lock);
	while (strand->active)
		MUST(pthread_cond_wait(&crew->rested, &crew->lock) == 0);
	crew->strand_count--;
	mutex_unlock(&crew->lock);
	mem_free(strand);
	*strandp = NULL;
}

struct executor *io_strand_executor(struct io_strand *strand)
{
	return &strand->executor;
}
