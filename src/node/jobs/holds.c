/*
 * The watch over migrations: LOOK at all -> end one that is due -> LOOK.
 */
#include "node/jobs/holds.h"

#include "base/mem.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/jobs/adopt.h"

#define HOLDS_RETRY_MS 1000
#define HOLDS_LOOK_MS (3600u * 1000) /* for abandoned imports */

/* A hold; an extension makes it another. */
struct seen_hold {
	uint64_t hold;
	uint64_t until_ms; /* of the record */
	uint64_t due_ms;   /* by this node's monotonic clock */
};

struct holds {
	struct node *node;
	struct timer timer;
	atomic_bool woken;
	struct task wake;
	bool busy;
	bool stopped;
	struct buf seen; /* struct seen_hold */
	struct adopt_op op;
};

static void look(struct holds *holds);

static void look_in(struct holds *holds, uint64_t ms)
{
	if (!holds->stopped)
		timer_set(io_loop_timers(holds->node->main), &holds->timer, ms);
}

static void ended(struct adopt_op *op)
{
	struct holds *holds = op->owner;

	holds->busy = false;
	look_in(holds, op->err ? HOLDS_RETRY_MS : 0);
}

static void release(struct holds *holds,
		    const struct directory_migration *migration)
{
	struct directory_migration_hold command = {
		.top = migration->top,
		.token = migration->token,
		.hold = migration->hold,
	};

	holds->busy = true;
	adopt_hold(&holds->op, &command, ended);
}

static void purge(struct holds *holds,
		  const struct directory_migration *migration)
{
	struct directory_migration_abort command = { migration->top,
						     migration->token };

	holds->busy = true;
	adopt_abort(&holds->op, &command, ended);
}

static struct seen_hold see(const struct holds *holds,
			    const struct directory_migration *migration,
			    uint64_t now_ms)
{
	struct seen_hold seen;

	for (size_t at = 0; at < holds->seen.len; at += sizeof(seen)) {
		memcpy(&seen, holds->seen.data + at, sizeof(seen));
		if (seen.hold == migration->hold &&
		    seen.until_ms == migration->held_until_ms)
			return seen;
	}
	return (struct seen_hold){ migration->hold, migration->held_until_ms,
				   now_ms + migration->hold_ms };
}

static bool is_abandoned(const struct directory_migration *migration,
			 uint64_t wall_ms)
{
	return migration->kind == DIRECTORY_MIGRATION_FOLDER &&
	       wall_ms > migration->since_ms &&
	       wall_ms - migration->since_ms > HOLDS_IMPORT_KEEP_MS;
}

/* Returns the time until the next hold is due. */
static uint64_t look_at_all(struct holds *holds, struct store_txn *txn)
{
	struct clock *clock = io_loop_clock(holds->node->main);
	uint64_t now_ms = clock_mono_ms(clock);
	uint64_t wait_ms = HOLDS_LOOK_MS;
	struct directory_migration migration;
	struct directory_walk walk;
	struct buf all = { 0 };

	directory_migration_walk(&walk, txn, SLICE_NONE);
	while (directory_migration_next(&walk, &migration)) {
		struct seen_hold seen;

		if (!holds->busy &&
		    is_abandoned(&migration, node_expiry_time_ms(holds->node)))
			purge(holds, &migration);
		if (migration.state != DIRECTORY_MIGRATION_HELD)
			continue;
		seen = see(holds, &migration, now_ms);
		buf_add(&all, &seen, sizeof(seen));
		if (seen.due_ms <= now_ms && !holds->busy)
			release(holds, &migration);
		else if (seen.due_ms > now_ms && seen.due_ms - now_ms < wait_ms)
			wait_ms = seen.due_ms - now_ms;
	}
	directory_walk_end(&walk);
	buf_fini(&holds->seen);
	holds->seen = all;
	return wait_ms;
}

static void look(struct holds *holds)
{
	struct replica *directory = node_directory(holds->node);
	struct store_env *env = directory ? replica_env(directory) : NULL;
	struct store_txn *txn;

	if (holds->stopped)
		return;
	if (!env || store_read_begin(env, &txn)) {
		look_in(holds, HOLDS_RETRY_MS);
		return;
	}
	look_in(holds, look_at_all(holds, txn));
	store_end(&txn);
}

static void fired(struct timer *timer)
{
	look(container_of(timer, struct holds, timer));
}

static void woken(struct task *task)
{
	struct holds *holds = container_of(task, struct holds, wake);

	atomic_store(&holds->woken, false);
	look(holds);
}

static void wake(struct holds *holds)
{
	if (!atomic_exchange(&holds->woken, true))
		task_post(io_loop_executor(holds->node->main), &holds->wake,
			  woken);
}

static void on_migrations(void *arg, const struct node_event *event unused_arg)
{
	wake(arg);
}

struct holds *holds_new(struct node *node)
{
	struct holds *holds = mem_zalloc(1, sizeof(*holds));

	holds->node = node;
	timer_init(&holds->timer, fired);
	adopt_op_init(&holds->op, node, io_loop_executor(node->main), holds);
	node_subscribe(&node->events, NODE_EVENT_MIGRATIONS_CHANGED,
		       on_migrations, holds);
	wake(holds);
	return holds;
}

void holds_stop(struct holds *holds)
{
	holds->stopped = true;
	timer_stop(io_loop_timers(holds->node->main), &holds->timer);
}

bool holds_is_busy(const struct holds *holds)
{
	return holds->busy;
}

void holds_free(struct holds **holdsp)
{
	struct holds *holds = *holdsp;

	*holdsp = NULL;
	holds_stop(holds);
	adopt_op_fini(&holds->op);
	buf_fini(&holds->seen);
	mem_free(holds);
}
