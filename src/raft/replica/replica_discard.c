/*
 * Throwing a replica away (replica_discard.h).
 */
#include "raft/replica/replica_discard.h"

#include "base/fault.h"
#include "base/log.h"
#include "raft/replica/replica_impl.h"
#include "store/tables/compaction.h"
#include "store/tables/copy.h"
#include "store/tables/env_files.h"

static struct replica_discard *discard_of(struct task *task)
{
	return container_of(task, struct replica_discard, task);
}

static void discard_end(struct task *task)
{
	struct replica_discard *discard = discard_of(task);

	discard->done(discard); /* may free it */
}

/*
 * A compaction or a snapshot may have been under way. No start looks into the
 * quarantine, and a compaction that ends later uses the old path.
 */
static void copies_remove(const struct replica_discard *discard)
{
	enum err err = store_side_settle(discard->disk, discard->quarantine);

	if (err == ERR_NONE)
		err = store_compaction_settle(discard->disk,
					      discard->quarantine);
	if (err != ERR_NONE)
		LOG_WARN("%s: cannot remove an unfinished copy: %s",
			 discard->quarantine, err_text(err));
}

/* On a worker. */
static void state_move(struct task *task)
{
	struct replica_discard *discard = discard_of(task);
	struct disk *disk = discard->disk;
	enum err err = disk->rename(disk, discard->path, discard->quarantine);

	if (err == ERR_NOTFOUND)
		err = ERR_NONE;
	CRASH_POINT("discard_moved");
	for (unsigned i = 0; i < 2 && err == ERR_NONE; i++)
		err = disk->sync_dir(disk, discard->parents[i]);
	if (err == ERR_NONE)
		copies_remove(discard);
	discard->err = err;
	task_post(discard->log_loop, task, discard_end);
}

static void log_dropped(struct wal_op *op)
{
	struct replica_discard *discard =
		container_of(op, struct replica_discard, op);

	CRASH_POINT("discard_log_dropped");
	task_post(discard->pool, &discard->task, state_move);
}

void replica_discard(struct replica_discard *discard,
		     replica_discard_done *done)
{
	LOG_WARN("group %u: discarding the replica; its state is moved to %s",
		 discard->group, discard->quarantine);
	discard->done = done;
	wal_drop_group(wal_group_open(discard->wal, discard->group),
		       &discard->op, log_dropped);
}

bool replica_release_files(struct replica *replica)
{
	bool closed = !replica->env || store_env_release(replica->env);

	for (unsigned i = 0; i < replica->import.retired_count; i++)
		closed &= store_env_release(replica->import.retired[i]);
	return closed;
}
