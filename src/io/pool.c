/*
 * Worker threads on three queues, under one mutex: a task here costs
 * microseconds at least (a system call, a hash), a lock some tens of
 * nanoseconds.
 *
 * Happy path: post, signal, a worker picks a task (pool_pick) and runs it.
 * Stopping: workers go on until the queue is empty; a task that posts again
 * does so from a worker, which looks at the queue before it ends.
 */
#include "io/pool.h"

#include <pthread.h>
#include <stdio.h>

#include "base/attr.h"
#include "base/fair.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "base/threads/mutex.h"
#include "io/sys.h"

#define POOL_NAME_MAX 32 /* octets; the kernel shows 15 */

struct io_pool {
	struct executor executor;
	unsigned threads;
	pthread_mutex_t lock;
	pthread_cond_t more;
	struct list queue; /* and all below: under `lock` */
	struct fair_queue logins;
	struct fair_queue bulk;
	struct list checks;    /* of struct turn: logins */
	bool bulk_was_first;   /* in the last pick */
	unsigned waiting;      /* tasks in all three */
	unsigned running;      /* tasks */
	unsigned running_bulk; /* of them */
	bool logins_next;      /* if both `queue` and `logins` have tasks */
	bool stopping;
	struct list aside; /* of struct turn; they do not count as running */
	unsigned aside_count;
	unsigned stuck;
	unsigned started; /* threads, with the spare ones */
	pthread_t thread[IO_POOL_THREADS_MAX + IO_POOL_ASIDE_MAX];
	bool relieved;
	bool relief_ends;
	pthread_cond_t more_relief;
	unsigned relief_count; /* started; only the owner's thread uses it */
	pthread_t relief[IO_POOL_RELIEF_THREADS];
};

/* A task that is being run. */
struct turn {
	struct list link;
	struct io_pool *pool;
	uint64_t user; /* of bulk work; the client of a login */
	bool is_login;
	bool is_bulk;
	bool is_aside;
	bool is_stuck; /* it waits without a spare thread */
};

/* tidy: allow globals: code that waits does not know whose thread it has */
static _Thread_local struct turn *own_turn;

static void pool_added(struct io_pool *pool)
{
	pool->waiting++;
	MUST(pthread_cond_signal(&pool->more) == 0);
	if (pool->relieved)
		MUST(pthread_cond_signal(&pool->more_relief) == 0);
}

static void pool_post(struct executor *executor, struct task *task)
{
	struct io_pool *pool = container_of(executor, struct io_pool, executor);

	mutex_lock(&pool->lock);
	list_append(&pool->queue, &task->link);
	pool_added(pool);
	mutex_unlock(&pool->lock);
}

void io_pool_post_login(struct io_pool *pool, uint64_t client,
			struct task *task, task_run *run)
{
	task->run = run;
	mutex_lock(&pool->lock);
	fair_queue_add(&pool->logins, client, task);
	pool_added(pool);
	mutex_unlock(&pool->lock);
}

void io_pool_post_bulk(struct io_pool *pool, uint64_t user, struct task *task,
		       task_run *run)
{
	task->run = run;
	mutex_lock(&pool->lock);
	fair_queue_add(&pool->bulk, user, task);
	pool_added(pool);
	mutex_unlock(&pool->lock);
}

/* An imported hash can take seconds. */
static bool has_other_threads(const void *arg, uint64_t client)
{
	const struct io_pool *pool = arg;
	unsigned count = 0;

	for (struct list *at = pool->checks.next; at != &pool->checks;
	     at = at->next)
		count += LIST_ENTRY(at, struct turn, link)->user == client;
	return client != 0 && count > 0 && count >= pool->threads - 1;
}

/* The node's work and logins, in turn; NULL if neither waits. */
static struct task *pool_pick_urgent(struct io_pool *pool, struct turn *turn)
{
	uint64_t client = 0;
	bool login = fair_queue_skip(&pool->logins, has_other_threads, pool,
				     &client) &&
		     (pool->logins_next || list_empty(&pool->queue));
	struct list *link;

	pool->logins_next = !login;
	if (login) {
		turn->user = client;
		turn->is_login = true;
		list_append(&pool->checks, &turn->link);
		return fair_queue_take(&pool->logins);
	}
	link = list_take(&pool->queue);
	return link ? LIST_ENTRY(link, struct task, link) : NULL;
}

static unsigned count_aside(const struct io_pool *pool, uint64_t user)
{
	unsigned count = 0;

	for (struct list *at = pool->aside.next; at != &pool->aside;
	     at = at->next) {
		const struct turn *turn = LIST_ENTRY(at, struct turn, link);

		count += turn->is_bulk && turn->user == user;
	}
	return count;
}

static bool is_held(const void *arg, uint64_t user)
{
	const struct io_pool *pool = arg;

	return count_aside(pool, user) >=
	       (pool->aside_count < IO_POOL_ASIDE_MAX / 2
			? IO_POOL_USER_ASIDE_MAX
			: 1);
}

/* The task for a free thread; NULL if there is none that it may run. */
static struct task *pool_pick(struct io_pool *pool, struct turn *turn)
{
	bool last = pool->threads > 1 && pool->running == pool->threads - 1;
	bool no_bulk =
		!fair_queue_skip(&pool->bulk, is_held, pool, &turn->user) ||
		(last && pool->running_bulk == pool->running);
	bool bulk_first = !no_bulk && last && pool->running_bulk == 0 &&
			  !pool->bulk_was_first;
	struct task *task = bulk_first ? NULL : pool_pick_urgent(pool, turn);

	pool->bulk_was_first = bulk_first;
	turn->is_bulk = !task && !no_bulk;
	return turn->is_bulk ? fair_queue_take(&pool->bulk) : task;
}

static void turn_leave(struct io_pool *pool, struct turn *turn)
{
	if (turn->is_aside || turn->is_login)
		list_remove(&turn->link);
	if (turn->is_aside) {
		pool->aside_count--;
	} else {
		pool->running--;
		pool->running_bulk -= turn->is_bulk;
		pool->stuck -= turn->is_stuck;
	}
}

/*
 * A thread may sleep or end while bulk work waits, but only while others run
 * bulk work: they pick again when they are done.
 */
static void *pool_main(void *arg)
{
	struct io_pool *pool = arg;

	mutex_lock(&pool->lock);
	for (;;) {
		struct turn turn = { .pool = pool };
		struct task *task = pool->running < pool->threads
					    ? pool_pick(pool, &turn)
					    : NULL;

		if (!task && pool->stopping)
			break;
		if (!task) {
			MUST(pthread_cond_wait(&pool->more, &pool->lock) == 0);
			continue;
		}
		pool->waiting--;
		pool->running++;
		pool->running_bulk += turn.is_bulk;
		/* What was held back may have become another thread's turn. */
		if (pool->waiting > 0)
			MUST(pthread_cond_signal(&pool->more) == 0);
		mutex_unlock(&pool->lock);
		own_turn = &turn;
		task->run(task);
		own_turn = NULL;
		mutex_lock(&pool->lock);
		turn_leave(pool, &turn);
	}
	mutex_unlock(&pool->lock);
	return NULL;
}

bool io_pool_step_aside(void)
{
	struct turn *turn = own_turn;
	struct io_pool *pool = turn ? turn->pool : NULL;
	bool may_stay;

	if (!pool || turn->is_aside || pool->threads == 1)
		return true;
	mutex_lock(&pool->lock);
	if (!pool->stopping && pool->aside_count < IO_POOL_ASIDE_MAX &&
	    !(turn->is_bulk && is_held(pool, turn->user))) {
		turn_leave(pool, turn);
		turn->is_aside = true;
		list_append(&pool->aside, &turn->link);
		if (pool->started < pool->threads + ++pool->aside_count)
			sys_thread_start(&pool->thread[pool->started++],
					 "spare", pool_main, pool);
		MUST(pthread_cond_signal(&pool->more) == 0);
	} else if (!turn->is_stuck && pool->stuck + 2 < pool->threads) {
		turn->is_stuck = true;
		pool->stuck++;
	}
	may_stay = turn->is_aside || turn->is_stuck;
	if (!may_stay && pool->aside_count == IO_POOL_ASIDE_MAX)
		fixed_pool_refuse(POOL_SPARE_THREADS);
	mutex_unlock(&pool->lock);
	return may_stay;
}

bool io_pool_user_is_busy(void)
{
	const struct turn *turn = own_turn;
	bool is_busy;

	if (!turn || !turn->is_bulk)
		return false;
	mutex_lock(&turn->pool->lock);
	is_busy =
		count_aside(turn->pool, turn->user) > (unsigned)turn->is_aside;
	mutex_unlock(&turn->pool->lock);
	return is_busy;
}

/* Logins and bulk work take turns. */
static struct task *relief_pick(struct io_pool *pool, bool login_first)
{
	bool has_bulk = !fair_queue_empty(&pool->bulk);

	if (!fair_queue_empty(&pool->logins) && (login_first || !has_bulk))
		return fair_queue_take(&pool->logins);
	return has_bulk ? fair_queue_take(&pool->bulk) : NULL;
}

static void *relief_main(void *arg)
{
	struct io_pool *pool = arg;

	mutex_lock(&pool->lock);
	for (unsigned turn = 0; !pool->relief_ends; turn++) {
		struct task *task =
			pool->relieved ? relief_pick(pool, turn % 2) : NULL;

		if (!task) {
			MUST(pthread_cond_wait(&pool->more_relief,
					       &pool->lock) == 0);
			continue;
		}
		pool->waiting--;
		mutex_unlock(&pool->lock);
		task->run(task);
		mutex_lock(&pool->lock);
	}
	mutex_unlock(&pool->lock);
	return NULL;
}

void io_pool_relieve(struct io_pool *pool, bool on)
{
	mutex_lock(&pool->lock);
	if (on && !pool->relieved)
		MUST(pthread_cond_broadcast(&pool->more_relief) == 0);
	pool->relieved = on;
	mutex_unlock(&pool->lock);
	while (on && pool->relief_count < IO_POOL_RELIEF_THREADS)
		sys_thread_start(&pool->relief[pool->relief_count++], "relief",
				 relief_main, pool);
}

/* Before the workers end, which run what a last task here posts. */
static void relief_end(struct io_pool *pool)
{
	mutex_lock(&pool->lock);
	pool->relieved = false;
	pool->relief_ends = true;
	MUST(pthread_cond_broadcast(&pool->more_relief) == 0);
	mutex_unlock(&pool->lock);
	for (unsigned i = 0; i < pool->relief_count; i++)
		sys_thread_join(pool->relief[i]);
	MUST(pthread_cond_destroy(&pool->more_relief) == 0);
}

struct io_pool *io_pool_new(const char *name, unsigned threads)
{
	struct io_pool *pool = mem_zalloc(1, sizeof(*pool));
	char thread_name[POOL_NAME_MAX];

	MUST(threads >= 1 && threads <= IO_POOL_THREADS_MAX);
	pool->executor.post = pool_post;
	pool->threads = pool->started = threads;
	list_init(&pool->aside);
	mutex_init(&pool->lock);
	MUST(pthread_cond_init(&pool->more, NULL) == 0);
	MUST(pthread_cond_init(&pool->more_relief, NULL) == 0);
	list_init(&pool->queue);
	fair_queue_init(&pool->logins);
	fair_queue_init(&pool->bulk);
	list_init(&pool->checks);
	for (unsigned i = 0; i < threads; i++) {
		(void)snprintf(thread_name, sizeof(thread_name),
			       threads == 1 ? "%s" : "%s-%u", name, i);
		sys_thread_start(&pool->thread[i], thread_name, pool_main,
				 pool);
	}
	return pool;
}

void io_pool_free(struct io_pool **poolp)
{
	struct io_pool *pool = *poolp;

	*poolp = NULL;
	relief_end(pool);
	mutex_lock(&pool->lock);
	pool->stopping = true;
	MUST(pthread_cond_broadcast(&pool->more) == 0);
	mutex_unlock(&pool->lock);
	for (unsigned i = 0; i < pool->started; i++)
		sys_thread_join(pool->thread[i]);
	MUST(pool->waiting == 0);
	MUST(pthread_cond_destroy(&pool->more) == 0);
	mutex_fini(&pool->lock);
	mem_free(pool);
}

struct executor *io_pool_executor(struct io_pool *pool)
{
	return &pool->executor;
}

unsigned io_pool_waiting(struct io_pool *pool)
{
	unsigned waiting;

	mutex_lock(&pool->lock);
	waiting = pool->waiting;
	mutex_unlock(&pool->lock);
	return waiting;
}
