/*
 * The file `committed`: a record of the history, and its checksum.
 *
 * After a crash the tables go back to their checkpoint, and Raft does not store
 * its commit index. Without this file, the entries of the last minute would
 * pass for uncommitted, and a leader could replace them unnoticed. Nor could
 * they be shown without a majority. No client waits for its sync. One that is
 * old, torn or missing only claims less.
 *
 * A leader has one entry in flight, so the log itself proves that every entry
 * is committed which has a successor in its term. The file therefore needs a
 * sync only in a new term, and when no successor has come for a second.
 */
#include "raft/replica/replica_impl.h"

#define HINT_SIZE 40
#define HINT_FIELDS 32
#define HINT_EVERY_MS 20
#define HINT_RETRY_MS 10000
#define HINT_SYNC_MS 1000
#define HINT_SYNC_SHARE 20 /* a pause lasts as long as so many syncs */

static enum err hint_open(const struct replica *replica, enum disk_open how,
			  int *fd_r)
{
	struct disk *disk = replica->options.env.disk;
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/committed", replica->path);
	err = disk->open(disk, buf_cstr(&path), how, fd_r);
	buf_fini(&path);
	return err;
}

void commit_hint_read(struct replica *replica)
{
	struct disk *disk = replica->options.env.disk;
	uint8_t bytes[HINT_SIZE] = { 0 };
	struct unpack in = unpack_of(slice_of(bytes, sizeof(bytes)));
	int fd;

	if (hint_open(replica, DISK_READ, &fd) != ERR_NONE)
		return;
	if (disk->read(disk, fd, 0, bytes, sizeof(bytes)) == ERR_NONE) {
		const struct history_term record = history_term_unpack(&in);

		if (unpack_u64(&in) == xxh3(slice_of(bytes, HINT_FIELDS)))
			replica->hint.record = record;
	}
	disk->close(disk, fd);
}

void commit_hint_prove(struct replica *replica, const struct wal_state *log)
{
	struct history_term known = history_newest(&replica->applier.history);
	uint64_t previous = 0;

	replica->hint.proven = replica->hint.record;
	if (known.last <= replica->hint.record.last)
		known = replica->hint.record;
	if (known.term == 0)
		return;
	for (uint64_t index = known.last < log->first ? log->first
						      : known.last + 1;
	     index <= log->last; index++) {
		struct wal_entry entry;

		wal_group_get_entry(replica->io.log, index, &entry);
		if (entry.term != known.term)
			return;
		if (entry.type != RAFT_COMMAND)
			continue;
		if (previous != 0) {
			known.last = previous;
			replica->hint.proven = known;
		}
		previous = index;
	}
}

void commit_hint_replay(struct replica *replica)
{
	for (uint64_t index = replica->applier.handed + 1;
	     index <= replica->hint.record.last; index++) {
		struct wal_entry stored;
		struct entry entry;

		wal_group_get_entry(replica->io.log, index, &stored);
		if (stored.type != RAFT_COMMAND)
			continue;
		if (entry_decode(stored.data, &entry) != ERR_NONE ||
		    entry.index != index ||
		    entry.group != replica->options.group)
			return; /* the replica is parked when raft gets there */
		applier_push(&replica->applier, index, entry.term, stored.data);
	}
}

/* ---- syncing, in turn with the node's other groups and checkpoints ---- */

static void sync_done(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, hint.sync.task);
	struct commit_hint_sync *sync = &replica->hint.sync;
	uint64_t now_ms = replica_now(replica);
	uint64_t pause_ms = HINT_SYNC_SHARE * (now_ms - sync->asked_ms);

	replica->hint.stale |= sync->failed;
	if (pause_ms > HINT_RETRY_MS || sync->failed)
		pause_ms = HINT_RETRY_MS;
	sync->due_ms = now_ms + pause_ms;
	replica_turns_leave(replica->options.turns, &sync->turn);
	replica_stop_step(replica);
}

/* On a worker. After a failure, the next write replaces the whole record. */
static void sync_run(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, hint.sync.task);
	struct commit_hint_sync *sync = &replica->hint.sync;
	struct disk *disk = replica->options.env.disk;
	int fd;
	enum err err = hint_open(replica, DISK_WRITE, &fd);

	if (err == ERR_NONE) {
		err = disk->sync(disk, fd);
		disk->close(disk, fd);
	}
	if (err == ERR_NONE && !sync->has_name)
		err = disk->sync_dir(disk, replica->path);
	sync->failed = err != ERR_NONE;
	sync->has_name = !sync->failed;
	task_post(replica->options.log_loop, task, sync_done);
}

static void sync_granted(struct replica_turn *turn)
{
	struct replica *replica =
		container_of(turn, struct replica, hint.sync.turn);

	task_post(replica->options.pool, &replica->hint.sync.task, sync_run);
}

/* A new term does not wait: a reverted node could use that term again. */
static void sync_if_due(struct replica *replica)
{
	const struct commit_hint *hint = &replica->hint;
	struct commit_hint_sync *sync = &replica->hint.sync;
	uint64_t now_ms = replica_now(replica);
	bool is_due;

	if (hint->busy || hint->stale || sync->turn.asked ||
	    !replica_is_live(replica))
		return;
	is_due = now_ms >= sync->due_ms &&
		 (now_ms >= hint->changed_ms + HINT_SYNC_MS || sync->failed);
	if ((hint->record.last == sync->record.last && !sync->failed) ||
	    (hint->record.term == sync->record.term && !is_due))
		return;
	sync->record = hint->record;
	sync->asked_ms = now_ms;
	replica_turns_ask(replica->options.turns, &sync->turn, sync_granted);
}

/* ---- writing ---- */

void commit_hint_close(struct replica *replica)
{
	struct disk *disk = replica->options.env.disk;

	if (replica->hint.fd >= 0)
		disk->close(disk, replica->hint.fd);
	replica->hint.fd = -1;
}

static void write_done(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, hint.task);

	replica->hint.busy = false;
	replica->hint.stale |= replica->hint.write_failed;
	sync_if_due(replica);
	replica_stop_step(replica);
}

/* On the applier. */
static void write_run(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, hint.task);
	struct disk *disk = replica->options.env.disk;
	struct buf bytes = { 0 };
	struct slice piece;
	enum err err = ERR_NONE;
	int fd;

	if (replica->hint.reopens)
		commit_hint_close(replica);
	fd = replica->hint.fd;
	if (fd < 0)
		err = hint_open(replica, DISK_CREATE, &fd);
	history_term_pack(&replica->hint.record, &bytes);
	pack_u64(&bytes, xxh3(buf_slice(&bytes)));
	piece = buf_slice(&bytes);
	if (err == ERR_NONE) {
		replica->hint.fd = fd;
		err = disk->write(disk, fd, 0, &piece, 1);
	}
	replica->hint.write_failed = err != ERR_NONE;
	if (err != ERR_NONE) { /* the disk logs each failure */
		replica->hint.due_ms += HINT_RETRY_MS;
		commit_hint_close(replica);
	}
	buf_fini(&bytes);
	task_post(replica->options.log_loop, task, write_done);
}

void commit_hint_update(struct replica *replica)
{
	const struct history_term newest =
		history_newest(&replica->applier.history);
	struct commit_hint *hint = &replica->hint;

	sync_if_due(replica);
	if (hint->busy || (newest.last <= hint->record.last && !hint->stale) ||
	    !replica_is_live(replica) || replica->conf.count < 2 ||
	    replica_now(replica) < hint->due_ms)
		return;
	if (newest.last > hint->record.last) {
		hint->record = newest;
		hint->changed_ms = replica_now(replica);
	}
	hint->reopens = hint->stale; /* the file may have been deleted */
	hint->stale = false;
	hint->due_ms = replica_now(replica) + HINT_EVERY_MS;
	hint->busy = true;
	task_post(replica->options.applier, &hint->task, write_run);
}
