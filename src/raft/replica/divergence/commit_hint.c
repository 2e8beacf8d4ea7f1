/*
 * The file `committed`: a record of the history, and its checksum.
 *
 * After a crash the tables go back to their checkpoint, and Raft does not store
 * its commit index. Without this file, the entries of the last minute would
 * pass for uncommitted, and a leader could replace them unnoticed. The file is
 * not synced. One that is old, torn or missing only claims less.
 */
#include "raft/replica/replica_impl.h"

#define HINT_SIZE 40
#define HINT_FIELDS 32
#define HINT_EVERY_MS 20
#define HINT_RETRY_MS 10000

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

static void write_done(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, hint.task);

	replica->hint.busy = false;
	replica_stop_step(replica);
}

/* On the applier. */
static void write_run(struct task *task)
{
	struct replica *replica = container_of(task, struct replica, hint.task);
	struct disk *disk = replica->options.env.disk;
	struct buf bytes = { 0 };
	struct slice piece;
	int fd;
	enum err err = hint_open(replica, DISK_CREATE, &fd);

	history_term_pack(&replica->hint.record, &bytes);
	pack_u64(&bytes, xxh3(buf_slice(&bytes)));
	piece = buf_slice(&bytes);
	if (err == ERR_NONE) {
		err = disk->write(disk, fd, 0, &piece, 1);
		disk->close(disk, fd);
	}
	if (err != ERR_NONE) /* the disk logs each failure */
		replica->hint.due_ms += HINT_RETRY_MS;
	buf_fini(&bytes);
	task_post(replica->options.log_loop, task, write_done);
}

void commit_hint_update(struct replica *replica)
{
	const struct history_term newest =
		history_newest(&replica->applier.history);
	struct commit_hint *hint = &replica->hint;

	if (hint->busy || newest.last <= hint->record.last ||
	    !replica_is_live(replica) || replica->conf.count < 2 ||
	    replica_now(replica) < hint->due_ms)
		return;
	hint->record = newest;
	hint->due_ms = replica_now(replica) + HINT_EVERY_MS;
	hint->busy = true;
	task_post(replica->options.applier, &hint->task, write_run);
}
