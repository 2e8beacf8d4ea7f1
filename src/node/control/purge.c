/*
 * The queue of retired replicas (purge.h). A worker takes one at a time. One
 * that is still being read, or cannot be deleted, is queued again.
 */
#include "node/control/purge.h"

#include <errno.h>
#include <ftw.h>
#include <string.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/plan/balance/placement_settings.h"
#include "io/disk.h"
#include "node/core/node_read.h"
#include "node/core/quarantine.h"
#include "node/jobs/upkeep/upkeep.h"
#include "raft/replica/divergence/divergence.h"
#include "raft/replica/replica_discard.h"
#include "store/flag_file.h"
#include "upgrade/defaults/created.h"

/* For commands that began to read the replica before it left. */
#define GRACE_MS (600ull * 1000)

#define LOOK_MS 1000
#define OPEN_FOLDERS_MAX 4

struct leftover {
	struct list link;
	struct replica *replica; /* NULL: of an earlier run */
	struct buf path;
	uint64_t sweeps;
	uint64_t due_ms;
	bool done;
};

struct purge {
	struct node *node;
	struct list queue;
	struct leftover *current; /* the worker's */
	struct timer timer;
	struct task task;
	bool stopped;
};

/* ---- on a worker ---- */

/* The flag goes last, so the next start finishes an interrupted deletion. */
static int remove_entry(const char *path, const struct stat *st unused_arg,
			int type, struct FTW *place)
{
	struct disk *disk = io_disk();

	if (strcmp(path + place->base, PURGE_FLAG_FILE) == 0)
		return 0;
	if (type != FTW_DP)
		return disk->unlink(disk, path) ? -1 : 0;
	if (disk->sync_dir(disk, path) ||
	    (place->level == 0 && flag_file_clear(disk, path, PURGE_FLAG_FILE)))
		return -1;
	/* tidy: allow rmdir: the table of files cannot remove folders */
	return rmdir(path);
}

static bool delete_if_flagged(const char *path)
{
	enum err err = flag_file_find(io_disk(), path, PURGE_FLAG_FILE);

	if (err)
		return err == ERR_NOTFOUND;
	/* It may have been parked while it stopped, or after a crash. */
	err = flag_file_find(io_disk(), path, QUARANTINE_PARKED_FILE);
	if (err == ERR_NOTFOUND)
		err = flag_file_find(io_disk(), path, DIVERGED_FILE);
	if (err != ERR_NOTFOUND)
		return err == ERR_NONE;
	if (nftw(path, remove_entry, OPEN_FOLDERS_MAX, FTW_DEPTH | FTW_PHYS)) {
		LOG_WARN("cannot delete %s: %s; trying again later", path,
			 strerror(errno));
		return false;
	}
	LOG_INFO("deleted %s: the replica has moved to another node", path);
	return true;
}

static void worked(struct task *task);

static void work(struct task *task)
{
	struct purge *purge = container_of(task, struct purge, task);
	struct leftover *leftover = purge->current;

	leftover->done = (!leftover->replica ||
			  replica_release_files(leftover->replica)) &&
			 delete_if_flagged(buf_cstr(&leftover->path));
	task_post(io_loop_executor(purge->node->main), task, worked);
}

/* ---- the queue ---- */

static uint64_t now_ms(const struct purge *purge)
{
	return clock_mono_ms(io_loop_clock(purge->node->main));
}

static void schedule(struct purge *purge)
{
	if (!purge->stopped && !purge->current && !list_empty(&purge->queue))
		timer_set(io_loop_timers(purge->node->main), &purge->timer,
			  LOOK_MS);
}

static void enqueue(struct purge *purge, struct leftover *leftover)
{
	leftover->due_ms = now_ms(purge) + TUNED(purge_grace_ms, GRACE_MS);
	list_append(&purge->queue, &leftover->link);
}

static void leftover_free(struct leftover *leftover)
{
	buf_fini(&leftover->path);
	mem_free(leftover);
}

static void worked(struct task *task)
{
	struct purge *purge = container_of(task, struct purge, task);

	if (purge->current->done)
		leftover_free(purge->current);
	else
		enqueue(purge, purge->current);
	purge->current = NULL;
	schedule(purge);
}

/* The sweep then keeps the bodies of all replicas (quarantine_bodies.c). */
static bool has_diverged(const struct node *node)
{
	struct buf trouble = { 0 };
	bool found;

	quarantine_describe(node->quarantine, &trouble);
	found = trouble.len > 0;
	buf_fini(&trouble);
	return found;
}

static void look(struct timer *timer)
{
	struct purge *purge = container_of(timer, struct purge, timer);
	struct leftover *first =
		LIST_ENTRY(purge->queue.next, struct leftover, link);
	struct node *node = purge->node;

	if (now_ms(purge) < first->due_ms ||
	    upkeep_sweep_count(node->upkeep) == first->sweeps ||
	    has_diverged(node)) {
		schedule(purge);
		return;
	}
	list_remove(&first->link);
	purge->current = first;
	task_post(io_pool_executor(node->pool), &purge->task, work);
}

bool purge_is_allowed(const struct node *node)
{
	struct store_txn *txn;
	bool allowed;

	if (!node_read_begin(node, 0, &txn))
		return false;
	allowed = !upgrade_keeps_closed(txn, CLOSED_PLACEMENT) ||
		  placement_switches_get(txn, false).automatic;
	return node_read_end(&txn) && allowed;
}

void purge_add(struct purge *purge, struct replica *replica, const char *path,
	       uint64_t sweeps)
{
	struct leftover *leftover = mem_zalloc(1, sizeof(*leftover));

	leftover->replica = replica;
	leftover->sweeps = sweeps;
	buf_add_str(&leftover->path, path);
	enqueue(purge, leftover);
	schedule(purge);
}

/* ---- the life cycle ---- */

static enum err add_listed(void *arg, const struct quarantine_entry *entry)
{
	purge_add(arg, NULL, entry->path, 0);
	return ERR_NONE;
}

struct purge *purge_new(struct node *node)
{
	struct purge *purge = mem_zalloc(1, sizeof(*purge));

	purge->node = node;
	list_init(&purge->queue);
	timer_init(&purge->timer, look);
	if (!node->init && !node->join &&
	    quarantine_list(node->settings->data, add_listed, purge))
		LOG_WARN("cannot list " QUARANTINE_NAME
			 "/; its replicas stay until the next start");
	return purge;
}

void purge_stop(struct purge *purge)
{
	purge->stopped = true;
	timer_stop(io_loop_timers(purge->node->main), &purge->timer);
}

bool purge_is_busy(const struct purge *purge)
{
	return purge->current != NULL;
}

void purge_free(struct purge **purgep)
{
	struct list *link;

	while ((link = list_take(&(*purgep)->queue)) != NULL)
		leftover_free(LIST_ENTRY(link, struct leftover, link));
	mem_free(*purgep);
	*purgep = NULL;
}
