/*
 * The job that watches for damaged LMDB files (damage_watch.h).
 *
 * Each run of the watch starts the rebuilds that are possible. Beside it, one
 * worker at a time brings the file `damaged` of a group in line with what is
 * known; if that fails, a later run tries again.
 */
#include "node/control/damage_watch.h"

#include "base/arena.h"
#include "base/log.h"
#include "cluster/plan/plan.h"
#include "io/disk.h"
#include "node/control/reports.h"
#include "node/core/node_groups.h"
#include "node/flow/job.h"
#include "raft/replica/replica_import.h"
#include "store/tables/check.h"
#include "store/bodies/index_rebuild.h"

#define WATCH_MS 500
#define INDEX_RETRY_MS 60000
#define SOURCE_HEARD_MS 3000 /* an older report does not show a source */

struct damage_watch {
	struct job job;
	atomic_bool stopped; /* for the workers */

	struct index_rebuild index; /* under way while its store is set */
	uint64_t index_retry_ms;

	/* The worker's, while `group` is set. */
	struct task task;
	struct node_group *group;
	struct store_env *env;
	enum damage_mark mark;
};

static struct store_env *env_of(const struct node_group *group)
{
	struct replica *replica = atomic_load(&group->replica);

	return replica ? replica_env(replica) : NULL;
}

static bool is_damaged(const struct node_group *group)
{
	const struct store_env *env = env_of(group);

	return env != NULL && store_env_is_damaged(env);
}

static bool is_rebuilding(const struct node_group *group)
{
	const struct replica *replica = atomic_load(&group->replica);

	return replica != NULL && replica_is_rebuilding(replica);
}

bool damage_watch_suspects(const struct node_group *group)
{
	return group->damage_mark == DAMAGE_MARK_PRESENT ||
	       is_rebuilding(group) || is_damaged(group);
}

/* ---- rebuilding ---- */

/*
 * A rebuild ends all local reads, so it runs only while it can succeed. A
 * replica that is damaged itself reports no frontier.
 */
static bool has_source(const struct node_group *group)
{
	struct node *node = group->node;
	struct plan_group known = { .group = group->number };
	struct plan_cluster cluster = { .groups = &known, .group_count = 1 };
	struct arena arena = { 0 };
	bool found = false;

	reports_fill(node->reports, &cluster,
		     clock_mono_ms(io_loop_clock(node->main)), &arena);
	for (unsigned i = 0; i < known.replica_count && !found; i++) {
		const struct plan_replica *other = &known.replicas[i];

		found = other->raft_id != group->raft_id && other->open &&
			!other->parked && !other->importing &&
			other->applied_index > 0 &&
			(other->frontier > 0 || other->missing_bodies > 0) &&
			reports_age_ms(node->reports, other->node) <
				SOURCE_HEARD_MS;
	}
	arena_fini(&arena);
	return found;
}

/* ---- the body index ---- */

static void index_done(struct task *task)
{
	struct damage_watch *watch =
		container_of(task, struct damage_watch, index.task);
	enum err err = watch->index.err;

	watch->index.store = NULL;
	if (err == ERR_NONE || err == ERR_BUSY || err == ERR_CANCELLED)
		return;
	LOG_ERROR("cannot rebuild the body index: %s; check the disk and "
		  "restart murderd",
		  err_text(err));
	watch->index_retry_ms = job_now_ms(&watch->job) + INDEX_RETRY_MS;
}

static void index_look(struct damage_watch *watch)
{
	struct node *node = watch->job.node;

	if (watch->index.store != NULL || !index_rebuild_is_due(node->bodies) ||
	    job_now_ms(&watch->job) < watch->index_retry_ms)
		return;
	watch->index = (struct index_rebuild){
		.store = node->bodies,
		.home = io_loop_executor(node->main),
		.stop = &watch->stopped,
		.done = index_done,
	};
	index_rebuild(&watch->index);
}

/* ---- the file `damaged` ---- */

static void mark_next(struct damage_watch *watch);

static void mark_done(struct task *task)
{
	struct damage_watch *watch =
		container_of(task, struct damage_watch, task);
	bool changed = watch->group->damage_mark != watch->mark;

	watch->group->damage_mark = watch->mark;
	watch->group = NULL;
	if (changed && !atomic_load(&watch->stopped))
		mark_next(watch);
}

static enum damage_mark mark_update(struct damage_watch *watch,
				    const char *path)
{
	struct disk *disk = io_disk();
	bool damaged = store_env_is_damaged(watch->env);
	enum err err;
	int fd;

	if (watch->mark == DAMAGE_MARK_PRESENT) {
		if (store_env_check(watch->env, &watch->stopped) != ERR_NONE)
			return DAMAGE_MARK_PRESENT;
		/* If it stays, the next start checks once more. */
		(void)!disk->unlink(disk, path);
		return DAMAGE_MARK_ABSENT;
	}
	err = disk->open(disk, path, damaged ? DISK_CREATE : DISK_READ, &fd);
	if (err == ERR_NONE)
		disk->close(disk, fd);
	if (err == ERR_NONE || damaged)
		return DAMAGE_MARK_PRESENT;
	return err == ERR_NOTFOUND ? DAMAGE_MARK_ABSENT : watch->mark;
}

static void mark_run(struct task *task)
{
	struct damage_watch *watch =
		container_of(task, struct damage_watch, task);
	struct buf path = { 0 };

	node_group_path(watch->job.node, watch->group->number, &path);
	buf_add_str(&path, "/damaged");
	watch->mark = mark_update(watch, buf_cstr(&path));
	buf_fini(&path);
	task_post(io_loop_executor(watch->job.node->main), task, mark_done);
}

static void mark_next(struct damage_watch *watch)
{
	struct node *node = watch->job.node;

	for (unsigned i = 0; i < node->group_count && !watch->group; i++) {
		struct node_group *group = node_group(node, i);
		struct store_env *env = env_of(group);

		if (env == NULL ||
		    group->damage_mark == (store_env_is_damaged(env)
						   ? DAMAGE_MARK_PRESENT
						   : DAMAGE_MARK_ABSENT))
			continue;
		watch->group = group;
		watch->env = env;
		watch->mark = group->damage_mark;
		task_post(io_pool_executor(node->pool), &watch->task, mark_run);
	}
}

/* ---- the job ---- */

static enum err tick(struct job *job)
{
	struct damage_watch *watch = job->state;
	struct node *node = watch->job.node;

	mark_next(watch);
	index_look(watch);
	for (unsigned i = 0; i < node->group_count; i++) {
		const struct node_group *group = node_group(node, i);

		if (is_damaged(group) && has_source(group))
			node_group_post(group, replica_rebuild);
		else if (is_rebuilding(group) && !has_source(group))
			node_group_post(group, replica_rebuild_cancel);
	}
	return ERR_NONE;
}

static void stop(struct job *job)
{
	struct damage_watch *watch = job->state;

	atomic_store(&watch->stopped, true);
	mark_next(watch); /* damage that was met since the last run */
}

static bool is_busy(struct job *job)
{
	const struct damage_watch *watch = job->state;

	return watch->group != NULL || watch->index.store != NULL;
}

const struct job_type damage_watch_job = {
	.name = "damaged-tables",
	JOB_STATE(struct damage_watch),
	.run = tick,
	.first_ms = 1,
	.every_ms = WATCH_MS,
	.is_basic = true,
	.stop = stop,
	.is_busy = is_busy,
};
