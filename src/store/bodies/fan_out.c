/*
 * One round of the fan-out (fan_out.h).
 *
 *   LIST (pool)      the top directory, if the backlog is used up
 *   SELECT (serial)  closed and dropped segments; raises the round in the index
 *   CHECKPOINT
 *   PUBLISH (pool)   writes the file `round`
 *   MOVE (pool)      one leaf directory at a time
 *   PURGE (pool)     likewise, the files of dropped segments
 *   FORGET (serial)  their rows
 *
 * Compaction deletes those files itself, but a crash may prevent or undo that,
 * and no start would find them. Any step may fail or be cut off: a later round
 * finds the same work.
 */
#include "store/bodies/fan_out.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/pack.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"

#define TOP_FILES_MAX 512     /* with fewer, nothing moves */
#define ROUND_FILES_MAX 16384 /* moves of one round */
#define ROUND_PURGES_MAX 1024 /* each may need a sync */
#define PROGRESS_ROUNDS 16    /* between lines in the log */

#define ROUND_NAME "round"
#define ROUND_FIELDS_SIZE 16
#define ROUND_SIZE (ROUND_FIELDS_SIZE + 8)

struct round {
	struct body_store *store;
	uint64_t number;
	struct segment_list closed;
	struct segment_list dropped;
	size_t moved;  /* of `closed` */
	size_t purged; /* of `dropped` */
	struct body_checkpoint checkpoint;
	struct task task;
};

static void select_run(struct task *task);
static void checkpoint_done(struct body_checkpoint *checkpoint);
static void publish_run(struct task *task);
static void move_run(struct task *task);
static void purge_run(struct task *task);
static void forget_run(struct task *task);

/* ---- the file `round` ---- */

void round_file_encode(const struct round_file *file, struct buf *out)
{
	size_t start = out->len;

	pack_u64(out, file->round);
	pack_u64(out, file->moved_below);
	pack_u64(out, xxh3(slice_from(buf_slice(out), start)));
}

struct round_file round_file_decode(struct slice bytes)
{
	struct unpack in = unpack_of(bytes);
	struct round_file file;

	file.round = unpack_u64(&in);
	file.moved_below = unpack_u64(&in);
	if (bytes.len != ROUND_SIZE ||
	    unpack_u64(&in) != xxh3(slice_first(bytes, ROUND_FIELDS_SIZE)))
		return (struct round_file){ 0 };
	return file;
}

static enum err file_open(struct body_store *store, enum disk_open how,
			  int *fd_r)
{
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/" ROUND_NAME, store->path);
	err = store->disk->open(store->disk, buf_cstr(&path), how, fd_r);
	buf_fini(&path);
	return err;
}

void fan_out_load(struct body_store *store)
{
	struct disk *disk = store->disk;
	uint8_t bytes[ROUND_SIZE];
	int fd;

	if (file_open(store, DISK_READ, &fd))
		return;
	if (!disk->read(disk, fd, 0, bytes, sizeof(bytes)))
		store->fan_out.file =
			round_file_decode(slice_of(bytes, sizeof(bytes)));
	disk->close(disk, fd);
}

static enum err file_write(struct body_store *store,
			   const struct round_file *file)
{
	struct disk *disk = store->disk;
	struct buf bytes = { 0 };
	struct slice piece;
	int fd;
	enum err err = file_open(store, DISK_CREATE, &fd);

	if (err)
		return err;
	round_file_encode(file, &bytes);
	piece = buf_slice(&bytes);
	err = disk->write(disk, fd, 0, &piece, 1);
	if (!err)
		err = disk->sync(disk, fd);
	disk->close(disk, fd);
	buf_fini(&bytes);
	return err;
}

/* ---- what is due ---- */

static uint64_t top_files_max(void)
{
	return TUNED(body_top_files, TOP_FILES_MAX);
}

static bool listing_is_due(struct body_store *store)
{
	const struct fan_out *fan = &store->fan_out;
	uint64_t created = atomic_load(&store->next_segment) - fan->listed_at;

	return fan->backlog.count == 0 && !body_store_is_full(store) &&
	       fan->left + created >= top_files_max();
}

/* Under the lock, or on the serial executor. */
static bool has_work(struct body_store *store)
{
	const struct fan_out *fan = &store->fan_out;

	if (store->totals.dropped > 0)
		return true;
	return !body_store_is_full(store) &&
	       (fan->backlog.count > 0 ||
		fan->file.round != store->totals.round);
}

/* ---- the steps ---- */

static void round_end(struct round *round, enum err err)
{
	struct body_store *store = round->store;
	struct fan_out *fan = &store->fan_out;

	if (body_store_error(store, err)) {
		LOG_WARN("%s: cannot move segments into subdirectories: %s; "
			 "it will be tried again",
			 store->path, err_text(err));
		fan->left += round->closed.count;
	}
	if (fan->taken == fan->backlog.count) {
		segment_list_fini(&fan->backlog);
		fan->taken = 0;
	} else if (round->number % PROGRESS_ROUNDS == 1) {
		LOG_INFO("%s: moving segments into subdirectories: %zu of %zu",
			 store->path, fan->taken, fan->backlog.count);
	}
	segment_list_fini(&round->closed);
	segment_list_fini(&round->dropped);
	mem_free(round);
	mutex_lock(&store->lock);
	fan->running = false;
	mutex_unlock(&store->lock);
	body_background_end(store);
}

static void round_go(struct round *round, enum err err, struct executor *where,
		     task_run *step)
{
	if (err)
		round_end(round, err);
	else
		task_post(where, &round->task, step);
}

static void list_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	struct body_store *store = round->store;
	struct fan_out *fan = &store->fan_out;
	enum err err = ERR_NONE;

	if (listing_is_due(store)) {
		fan->listed_at = atomic_load(&store->next_segment);
		fan->left = 0;
		err = segment_list_top(store->disk, store->path, &fan->backlog);
		if (fan->backlog.count < top_files_max()) {
			fan->left = fan->backlog.count;
			segment_list_fini(&fan->backlog);
		}
	}
	round_go(round, err, &store->serial.executor, select_run);
}

static void select_rows(struct round *round, struct body_index_write *write)
{
	struct fan_out *fan = &round->store->fan_out;
	size_t end = fan->taken + ROUND_FILES_MAX;
	struct body_segment_row row;
	uint64_t segment;

	while (fan->taken < fan->backlog.count && fan->taken < end) {
		segment = fan->backlog.at[fan->taken++];
		if (body_index_segment(write->txn, segment, &row) && row.closed)
			segment_list_add(&round->closed, segment);
	}
	for (segment = 0; round->dropped.count < ROUND_PURGES_MAX &&
			  body_index_next_dropped(write->txn, &segment);
	     segment++) {
		/* A start has indexed the file again, or reused its number. */
		if (body_index_segment(write->txn, segment, &row))
			body_index_forget_dropped(write, segment);
		else
			segment_list_add(&round->dropped, segment);
	}
	round->number = ++write->totals.round;
}

static enum err transact(struct round *round,
			 void (*change)(struct round *round,
					struct body_index_write *write))
{
	struct body_store *store = round->store;
	struct body_totals totals = store->totals;
	struct body_index_write write;
	enum err err = body_store_refusal(store);

	if (!err)
		err = body_index_begin(store->index, &totals, &write);
	if (err)
		return err;
	change(round, &write);
	err = body_index_commit(&write, &totals);
	mutex_lock(&store->lock);
	store->totals = totals;
	mutex_unlock(&store->lock);
	return err;
}

static void select_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	struct body_store *store = round->store;
	enum err err;

	if (!has_work(store)) {
		round_end(round, ERR_NONE);
		return;
	}
	err = body_index_flush(store);
	if (!err)
		err = transact(round, select_rows);
	if (err) {
		round_end(round, err);
		return;
	}
	round->checkpoint.home = &store->serial.executor;
	round->checkpoint.owner = round;
	body_store_checkpoint(store, &round->checkpoint, checkpoint_done);
}

static void checkpoint_done(struct body_checkpoint *checkpoint)
{
	round_go(checkpoint->owner, checkpoint->err, checkpoint->store->pool,
		 publish_run);
}

static void publish_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	struct body_store *store = round->store;
	const struct round_file file = { round->number,
					 atomic_load(&store->next_segment) };
	enum err err;

	CRASH_POINT("fan_out_before_publish");
	err = file_write(store, &file);
	if (!err)
		store->fan_out.file = file;
	round_go(round, err, store->pool, move_run);
}

static enum err move_file(struct body_store *store, uint64_t segment,
			  const char *path)
{
	struct buf from = { 0 };
	enum err err = store->disk->rename(
		store->disk, body_segment_path(store->path, segment, &from),
		path);

	buf_fini(&from);
	CRASH_POINT("fan_out_after_move");
	return err;
}

static enum err purge_file(struct body_store *store,
			   uint64_t segment unused_arg, const char *path)
{
	enum err err = store->disk->unlink(store->disk, path);

	if (err == ERR_IO)
		atomic_store(&store->has_strays, true);
	return err;
}

/*
 * Changes the files of one leaf, from `*next` on, and syncs it. Compaction may
 * have deleted any of them.
 */
static enum err change_leaf(struct body_store *store,
			    const struct segment_list *list, size_t *next,
			    enum err (*change)(struct body_store *store,
					       uint64_t segment,
					       const char *path))
{
	uint64_t first = list->at[*next];
	struct buf path = { 0 };
	enum err err = ERR_NONE;

	while (!err && *next < list->count &&
	       segment_shares_leaf(first, list->at[*next])) {
		uint64_t segment = list->at[(*next)++];

		err = change(store, segment,
			     segment_leaf_path(store->path, segment, &path));
		/* One bad file is logged by the disk, and stays in place. */
		if (err == ERR_NOTFOUND || err == ERR_IO)
			err = ERR_NONE;
	}
	if (!err)
		err = store->disk->sync_dir(
			store->disk, segment_leaf(store->path, first, &path));
	buf_fini(&path);
	return err == ERR_NOTFOUND ? ERR_NONE : err;
}

static void move_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	struct body_store *store = round->store;
	struct disk *disk = store->disk;
	enum err err;

	if (round->moved == round->closed.count) {
		round_go(round, disk->sync_dir(disk, store->path), store->pool,
			 purge_run);
		return;
	}
	err = segment_leaf_make(disk, store->path,
				round->closed.at[round->moved]);
	if (!err)
		err = change_leaf(store, &round->closed, &round->moved,
				  move_file);
	round_go(round, err, store->pool, move_run);
}

static void purge_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);
	struct body_store *store = round->store;
	enum err err;

	if (round->purged == round->dropped.count) {
		round_go(round, ERR_NONE, &store->serial.executor, forget_run);
		return;
	}
	err = change_leaf(store, &round->dropped, &round->purged, purge_file);
	round_go(round, err, store->pool, purge_run);
}

static void forget_rows(struct round *round, struct body_index_write *write)
{
	for (size_t i = 0; i < round->dropped.count; i++)
		body_index_forget_dropped(write, round->dropped.at[i]);
}

static void forget_run(struct task *task)
{
	struct round *round = container_of(task, struct round, task);

	round_end(round, round->dropped.count > 0 ? transact(round, forget_rows)
						  : ERR_NONE);
}

/* ---- starting a round ---- */

/* Under the lock. */
static void start_if_due(struct body_store *store, bool any_work)
{
	struct fan_out *fan = &store->fan_out;
	struct round *round;

	if (!fan->allowed || fan->running || body_store_refusal(store))
		return;
	if (!listing_is_due(store) && !(any_work && has_work(store)))
		return;
	round = mem_zalloc(1, sizeof(*round));
	round->store = store;
	fan->running = true;
	store->background++;
	task_post(store->pool, &round->task, list_run);
}

void body_store_allow_fan_out(struct body_store *store)
{
	atomic_store(&store->fan_out.allowed, true);
}

void body_store_fan_out(struct body_store *store)
{
	mutex_lock(&store->lock);
	start_if_due(store, true);
	mutex_unlock(&store->lock);
}

void fan_out_keep_up(struct body_store *store)
{
	mutex_lock(&store->lock);
	start_if_due(store, false);
	mutex_unlock(&store->lock);
}
