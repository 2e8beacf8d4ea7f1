/*
 * The job on the queue of retired replicas (purge.h). It begins with what
 * earlier processes have left. One that is still being read, or cannot be
 * deleted, is queued again.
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
#include "base/panic.h"
#include "cluster/plan/balance/placement_settings.h"
#include "io/disk.h"
#include "node/core/node_read.h"
#include "node/core/quarantine.h"
#include "node/flow/job.h"
#include "node/jobs/quarantine_watch.h"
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
};

extern const struct job_type purge_job;

struct purge {
	struct job job;
	struct list queue;
	struct leftover *current; /* the first of it */
};

enum {
	DELETE,
	DELETED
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

static enum err delete_current(struct flow *flow)
{
	struct leftover *leftover = ((struct purge *)flow->owner)->current;

	if (leftover->replica && !replica_release_files(leftover->replica))
		return ERR_INUSE;
	return delete_if_flagged(buf_cstr(&leftover->path)) ? ERR_NONE : ERR_IO;
}

/* ---- the queue ---- */

static void enqueue(struct purge *purge, struct leftover *leftover)
{
	leftover->due_ms =
		job_now_ms(&purge->job) + TUNED(purge_grace_ms, GRACE_MS);
	list_append(&purge->queue, &leftover->link);
	job_run_within(&purge->job, LOOK_MS);
}

static void leftover_free(struct leftover *leftover)
{
	buf_fini(&leftover->path);
	mem_free(leftover);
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

static struct flow_next delete_if_due(struct flow *flow)
{
	struct purge *purge = flow->owner;
	struct leftover *first =
		LIST_ENTRY(purge->queue.next, struct leftover, link);

	MUST(!list_empty(&purge->queue));
	if (purge->job.began_ms < first->due_ms ||
	    upkeep_sweep_count(flow->node->upkeep) == first->sweeps ||
	    has_diverged(flow->node))
		return flow_end(flow, ERR_NONE);
	purge->current = first;
	return flow_on_pool(flow, delete_current, DELETED);
}

static struct flow_next deleted(struct flow *flow)
{
	struct purge *purge = flow->owner;

	list_remove(&purge->current->link);
	if (flow->err)
		enqueue(purge, purge->current);
	else
		leftover_free(purge->current);
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[DELETE] = { "delete one", delete_if_due, THEN(DELETED), WAITS_LONG },
	[DELETED] = { "delete a replica", deleted, THEN_END, TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("retired replicas", steps);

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

static void add(struct purge *purge, struct replica *replica, const char *path,
		uint64_t sweeps)
{
	struct leftover *leftover = mem_zalloc(1, sizeof(*leftover));

	leftover->replica = replica;
	leftover->sweeps = sweeps;
	buf_add_str(&leftover->path, path);
	enqueue(purge, leftover);
}

void purge_add(struct node *node, struct replica *replica, const char *path,
	       uint64_t sweeps)
{
	add(job_state(node, &purge_job), replica, path, sweeps);
}

/* ---- the job ---- */

static enum err add_listed(void *arg, const struct quarantine_entry *entry)
{
	add(arg, NULL, entry->path, 0);
	return ERR_NONE;
}

static void init(struct job *job)
{
	struct purge *purge = job->state;
	const struct node *node = job->node;

	list_init(&purge->queue);
	if (!node->init && !node->join &&
	    quarantine_list(node->settings->data, add_listed, purge))
		LOG_WARN("cannot list " QUARANTINE_NAME
			 "/; its replicas stay until the next start");
}

static bool is_wanted(struct job *job)
{
	const struct purge *purge = job->state;

	return !list_empty(&purge->queue);
}

static void fini(struct job *job)
{
	struct purge *purge = job->state;
	struct list *link;

	while ((link = list_take(&purge->queue)) != NULL)
		leftover_free(LIST_ENTRY(link, struct leftover, link));
}

const struct job_type purge_job = {
	.name = "retired-replicas",
	JOB_STATE(struct purge),
	.table = &table,
	.is_wanted = is_wanted,
	.every_ms = LOOK_MS,
	.is_basic = true,
	.init = init,
	.fini = fini,
};
