/*
 * Reads that can be given up (read_guard.h).
 *
 * A caller that gives up may close its descriptor, and the number may be used
 * again before the read starts. That is harmless: pread changes nothing, and
 * the result is dropped.
 */
#include "io/read_guard.h"

#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <sys/uio.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/pool.h"

/* The kernel cuts advice at the device's limit, which is rarely below this. */
#define ADVICE_STEP ((uint64_t)128 * 1024)

/* tidy: allow globals: one counter for each thread */
static _Thread_local uint64_t waits;

struct io_read_guard {
	struct disk disk;
	struct disk_advice advice;
	struct io_pool *readers;
	unsigned threads;
	pthread_mutex_t lock;
	struct list reads;  /* unfinished, oldest first; under `lock` */
	unsigned abandoned; /* of those */
};

/* The caller frees it, or else the reader if it was abandoned. */
struct guarded_read {
	struct task task;
	struct list link;
	struct io_read_guard *guard;
	pthread_cond_t changed;
	uint64_t began_ms;
	bool finished;
	bool expired;
	bool abandoned; /* its caller has left */
	enum err err;
	int fd;
	uint64_t offset;
	size_t len;
	bool is_prefetch; /* `bytes` are its extents */
	uint8_t bytes[];
};

static void read_free(struct guarded_read *read)
{
	MUST(pthread_cond_destroy(&read->changed) == 0);
	mem_free(read);
}

static void prefetch_run(const struct guarded_read *read)
{
	struct disk_extent extent;

	for (size_t at = 0; at < read->len; at += sizeof(extent)) {
		memcpy(&extent, read->bytes + at, sizeof(extent));
		for (uint64_t done = 0; done < extent.len; done += ADVICE_STEP)
			(void)posix_fadvise(extent.fd,
					    (off_t)(extent.offset + done),
					    (off_t)(extent.len - done),
					    POSIX_FADV_WILLNEED);
	}
}

static void read_run(struct task *task)
{
	struct guarded_read *read =
		container_of(task, struct guarded_read, task);
	struct io_read_guard *guard = read->guard;

	mutex_lock(&guard->lock);
	if (!read->abandoned) {
		mutex_unlock(&guard->lock);
		if (read->is_prefetch)
			prefetch_run(read);
		else
			read->err = io_disk()->read(io_disk(), read->fd,
						    read->offset, read->bytes,
						    read->len);
		mutex_lock(&guard->lock);
	}
	list_remove(&read->link);
	read->finished = true;
	guard->abandoned -= read->abandoned;
	if (read->abandoned)
		read_free(read);
	else
		MUST(pthread_cond_signal(&read->changed) == 0);
	mutex_unlock(&guard->lock);
}

static struct guarded_read *read_new(struct io_read_guard *guard, size_t len)
{
	struct guarded_read *read = mem_alloc(sizeof(*read) + len);

	*read = (struct guarded_read){ .guard = guard, .len = len };
	MUST(pthread_cond_init(&read->changed, NULL) == 0);
	return read;
}

/* False: it was given up, and is no longer the caller's. */
static bool run_and_wait(struct guarded_read *read)
{
	struct io_read_guard *guard = read->guard;
	bool finished;

	mutex_lock(&guard->lock);
	if (guard->abandoned >= guard->threads) {
		mutex_unlock(&guard->lock);
		read_free(read);
		return false;
	}
	read->began_ms = clock_mono_ms(io_clock());
	list_append(&guard->reads, &read->link);
	task_post(io_pool_executor(guard->readers), &read->task, read_run);
	while (!read->finished && !read->expired)
		MUST(pthread_cond_wait(&read->changed, &guard->lock) == 0);
	finished = read->finished;
	read->abandoned = !finished;
	guard->abandoned += read->abandoned;
	mutex_unlock(&guard->lock);
	return finished;
}

static enum err guard_read(struct disk *disk, int fd, uint64_t offset,
			   void *out, size_t len)
{
	struct io_read_guard *guard =
		container_of(disk, struct io_read_guard, disk);
	const struct iovec piece = { out, len };
	struct guarded_read *read;
	enum err err;

	if (preadv2(fd, &piece, 1, (off_t)offset, RWF_NOWAIT) == (ssize_t)len)
		return ERR_NONE;
	read = read_new(guard, len);
	read->fd = fd;
	read->offset = offset;
	if (!run_and_wait(read))
		return ERR_BUSY;
	err = read->err;
	if (!err)
		memcpy(out, read->bytes, len);
	waits += !err; /* a failing disk is not given more work */
	read_free(read);
	return err;
}

static void guard_no_read_ahead(struct disk_advice *advice unused_arg, int fd)
{
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
}

/* It waits if the device's queue is full. */
static void guard_prefetch(struct disk_advice *advice,
			   const struct disk_extent *extents, size_t count)
{
	struct guarded_read *read =
		read_new(container_of(advice, struct io_read_guard, advice),
			 count * sizeof(*extents));

	read->is_prefetch = true;
	memcpy(read->bytes, extents, read->len);
	if (run_and_wait(read))
		read_free(read);
}

static uint64_t guard_waits(struct disk_advice *advice unused_arg)
{
	return waits;
}

/* These two behave by the table through which they are called. */
static enum err guard_open(struct disk *disk unused_arg, const char *path,
			   enum disk_open how, int *fd_r)
{
	return io_disk_nowait()->open(io_disk_nowait(), path, how, fd_r);
}

static enum err guard_sync_dir(struct disk *disk unused_arg, const char *path)
{
	return io_disk_nowait()->sync_dir(io_disk_nowait(), path);
}

struct io_read_guard *io_read_guard_new(unsigned threads)
{
	struct io_read_guard *guard = mem_zalloc(1, sizeof(*guard));

	guard->disk = *io_disk_nowait();
	guard->disk.open = guard_open;
	guard->disk.sync_dir = guard_sync_dir;
	guard->disk.read = guard_read;
	guard->advice = (struct disk_advice){ guard_no_read_ahead,
					      guard_prefetch, guard_waits };
	guard->threads = threads;
	guard->readers = io_pool_new("reader", threads);
	mutex_init(&guard->lock);
	list_init(&guard->reads);
	return guard;
}

void io_read_guard_free(struct io_read_guard **guardp)
{
	struct io_read_guard *guard = *guardp;

	*guardp = NULL;
	io_pool_free(&guard->readers);
	MUST(list_empty(&guard->reads));
	mutex_fini(&guard->lock);
	mem_free(guard);
}

struct disk *io_read_guard_disk(struct io_read_guard *guard)
{
	return &guard->disk;
}

struct disk_advice *io_read_guard_advice(struct io_read_guard *guard)
{
	return &guard->advice;
}

uint64_t io_read_guard_wait_ms(struct io_read_guard *guard)
{
	uint64_t ms = 0;

	mutex_lock(&guard->lock);
	if (!list_empty(&guard->reads)) {
		const struct guarded_read *oldest = LIST_ENTRY(
			guard->reads.next, struct guarded_read, link);

		ms = clock_mono_ms(io_clock()) - oldest->began_ms;
	}
	mutex_unlock(&guard->lock);
	return ms;
}

void io_read_guard_expire(struct io_read_guard *guard, uint64_t patience_ms)
{
	uint64_t now_ms = clock_mono_ms(io_clock());

	mutex_lock(&guard->lock);
	LIST_FOREACH (&guard->reads, it) {
		struct guarded_read *read =
			LIST_ENTRY(it, struct guarded_read, link);

		if (read->began_ms + patience_ms > now_ms)
			break;
		read->expired = true;
		MUST(pthread_cond_signal(&read->changed) == 0);
	}
	mutex_unlock(&guard->lock);
}
