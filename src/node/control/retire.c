/*
 * A replica leaves its node.
 *
 * LEAVE (log loop): not here any more, stopped -> PLACE (worker): where its
 * state goes -> DISCARD: log, then state -> WRITE: the identity -> done
 */
#include "node/control/retire.h"

#include <inttypes.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/disk.h"
#include "raft/replica/replica_discard.h"
#include "node/core/node.h"
#include "node/core/node_groups.h"

struct retire {
	struct node *node;
	struct node_group *group;
	retire_done *done;
	void *arg;
	struct buf path;
	struct buf parent; /* of the quarantined */
	struct buf quarantine;
	struct replica_discard discard;
	struct keeper_write write;
	struct task task;
	enum err err;

	/* the log loop's */
	bool leaving;
	retire_over *over;
	void *over_arg;
};

/* ---- WRITE ---- */

static void written(struct keeper_write *write)
{
	struct retire *retire = write->owner;

	retire->done(retire->arg, write->err);
}

static void left(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);
	struct node *node = retire->node;

	LOG_INFO("group %u: removed the local replica", retire->group->number);
	identity_drop_replica(&node->identity, retire->group->number);
	retire->write.owner = retire;
	keeper_write(node->keeper, &retire->write, written);
}

/* ---- DISCARD ---- */

static void discarded(struct replica_discard *discard)
{
	struct retire *retire = container_of(discard, struct retire, discard);

	if (discard->err)
		fail_stop("cannot move a replica to quarantine: %s",
			  err_text(discard->err));
	CRASH_POINT("retire_discarded");
	retire->leaving = false;
	if (retire->over)
		retire->over(retire->over_arg);
	task_post(io_loop_executor(retire->node->main), &retire->task, left);
}

static void discard_run(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);
	struct node *node = retire->node;

	if (retire->err)
		fail_stop("cannot use %s: %s", buf_cstr(&retire->parent),
			  err_text(retire->err));
	retire->discard = (struct replica_discard){
		.group = retire->group->number,
		.wal = node->wal,
		.log_loop = io_loop_executor(node->log),
		.pool = io_pool_executor(node->pool),
		.disk = io_disk(),
		.path = buf_cstr(&retire->path),
		.quarantine = buf_cstr(&retire->quarantine),
		.parents = { node->settings->data, buf_cstr(&retire->parent) },
	};
	replica_discard(&retire->discard, discarded);
}

/* ---- PLACE ---- */

static void ignore(void *arg unused_arg, const char *name unused_arg)
{
}

/*
 * A death between DISCARD and WRITE leaves the state where it was put, and the
 * next start makes an empty one: both are kept.
 */
static enum err find_place(struct retire *retire)
{
	struct buf *path = &retire->quarantine;
	struct disk *disk = io_disk();
	size_t len = path->len;
	enum err err;

	for (unsigned n = 2;; n++) {
		err = disk->list(disk, buf_cstr(path), ignore, NULL);
		if (err)
			return err == ERR_NOTFOUND ? ERR_NONE : err;
		path->len = len;
		buf_printf(path, ".%u", n);
	}
}

/* On a worker. Nothing is applied any more, so its applier goes, too. */
static void place_run(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);
	struct disk *disk = io_disk();

	io_strand_free(&retire->group->applier);
	retire->err = disk->mkdir(disk, buf_cstr(&retire->parent));
	if (!retire->err || retire->err == ERR_EXISTS)
		retire->err = find_place(retire);
	task_post(io_loop_executor(retire->node->log), task, discard_run);
}

/* ---- LEAVE ---- */

static void stopped(struct replica *replica unused_arg, void *arg)
{
	struct retire *retire = arg;

	task_post(io_pool_executor(retire->node->pool), &retire->task,
		  place_run);
}

static void leave_run(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);

	retire->leaving = true;
	presence_end(retire->group);
	replica_stop(atomic_load(&retire->group->replica), stopped, retire);
}

static void set_paths(struct retire *retire)
{
	const struct node_group *group = retire->group;

	node_group_path(retire->node, group->number, &retire->path);
	buf_clear(&retire->parent);
	buf_printf(&retire->parent, "%s/quarantine",
		   retire->node->settings->data);
	buf_clear(&retire->quarantine);
	buf_printf(&retire->quarantine, "%s/g%" PRIu32 "-%" PRIx64,
		   buf_cstr(&retire->parent), group->number, group->raft_id);
}

void retire_begin(struct retire *retire, struct node_group *group,
		  retire_done *done, void *arg)
{
	MUST(group->number != 0);
	node_group_retire(retire->node, group);
	retire->group = group;
	retire->done = done;
	retire->arg = arg;
	set_paths(retire);
	task_post(io_loop_executor(retire->node->log), &retire->task,
		  leave_run);
}

bool retire_wait(const struct node *node, retire_over *over, void *arg)
{
	struct retire *retire = node->retire;

	if (!retire || !retire->leaving)
		return false;
	retire->over = over;
	retire->over_arg = arg;
	return true;
}

/* ---- life ---- */

struct retire *retire_new(struct node *node)
{
	struct retire *retire = mem_zalloc(1, sizeof(*retire));

	retire->node = node;
	return retire;
}

void retire_free(struct retire **retirep)
{
	struct retire *retire = *retirep;

	*retirep = NULL;
	if (!retire)
		return;
	buf_fini(&retire->path);
	buf_fini(&retire->parent);
	buf_fini(&retire->quarantine);
	mem_free(retire);
}
