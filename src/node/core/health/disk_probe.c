/*
 * The disk probe (disk_probe.h). Its files are unlinked while they are open.
 */
#include "node/core/health/disk_probe.h"

#include <stdatomic.h>

#include "base/buf.h"
#include "base/mem.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/thread.h"
#include "node/core/body_volume.h"
#include "node/core/health/disk_score.h"
#include "node/settings/settings.h"

#define ROUND_MS 1000   /* between rounds, while the disk is fast */
#define IDLE_MS 5000    /* the same on an idle node */
#define RETRY_MS 5000   /* while errors last, as each one is logged */
#define FAILING_AFTER 2 /* errors in a row */

enum {
	FOLDER_DATA,
	FOLDER_WAL,
	FOLDER_BODIES,
	FOLDERS
};

struct probe_file {
	const char *folder;
	int fd; /* -1: not open */
	uint64_t retry_at_ms;
	atomic_uint errors; /* in a row */
};

struct disk_probe {
	struct buf paths[FOLDERS];
	struct executor *home;
	struct io_thread *thread;
	struct task task;
	bool busy;
	uint64_t round_ms; /* when the last round began; 0: one is due */

	_Atomic uint64_t began_ms; /* of the current folder; 0: none */
	_Atomic uint64_t latency_ms;
	struct probe_file files[FOLDERS]; /* the thread's */
};

static enum err open_file(const char *folder, int *fd_r)
{
	struct disk *disk = io_disk_nowait();
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/probe", folder);
	err = disk->open(disk, buf_cstr(&path), DISK_CREATE, fd_r);
	if (!err)
		err = disk->unlink(disk, buf_cstr(&path));
	buf_fini(&path);
	return err;
}

/* `evict` syncs, and makes the read go to the device. */
static enum err write_and_read(int fd)
{
	struct disk *disk = io_disk_nowait();
	uint8_t block[DISK_ALIGN] = { 1 }; /* zeroes could become a hole */
	const struct slice piece = slice_of(block, sizeof(block));
	enum err err = disk->write(disk, fd, 0, &piece, 1);

	if (!err)
		err = disk->evict(disk, fd);
	return err ? err : disk->read(disk, fd, 0, block, sizeof(block));
}

/* Lack of space or of descriptors is no fault of the disk. */
static void note_result(struct probe_file *file, enum err err)
{
	bool lacks = err == ERR_FULL || err == ERR_BUSY;

	file->errors = err && !lacks ? file->errors + 1 : 0;
	if (lacks || file->errors >= FAILING_AFTER)
		file->retry_at_ms = clock_mono_ms(io_clock()) + RETRY_MS;
	if (file->errors > 0 && file->fd >= 0) {
		io_disk()->close(io_disk(), file->fd);
		file->fd = -1;
	}
}

static uint64_t measure(struct disk_probe *probe, size_t n)
{
	struct probe_file *file = &probe->files[n];
	uint64_t began_ms = clock_mono_ms(io_clock());
	enum err err = ERR_NONE;

	if (began_ms < file->retry_at_ms)
		return 0;
	atomic_store(&probe->began_ms, began_ms);
	if (file->fd < 0)
		err = open_file(file->folder, &file->fd);
	note_result(file, err ? err : write_and_read(file->fd));
	return clock_mono_ms(io_clock()) - began_ms;
}

/* A slow result is checked again at once, so that a hiccup counts once. */
static void round_ended(struct task *task)
{
	struct disk_probe *probe = container_of(task, struct disk_probe, task);

	probe->busy = false;
	if (atomic_load(&probe->latency_ms) >= DISK_SLOW_MS)
		probe->round_ms = 0;
}

static void round_run(struct task *task)
{
	struct disk_probe *probe = container_of(task, struct disk_probe, task);
	uint64_t slowest = 0;

	for (size_t n = 0; n < FOLDERS; n++) {
		uint64_t ms = measure(probe, n);

		if (ms > slowest)
			slowest = ms;
		if (ms > atomic_load(&probe->latency_ms))
			atomic_store(&probe->latency_ms, ms);
	}
	atomic_store(&probe->latency_ms, slowest);
	atomic_store(&probe->began_ms, 0);
	task_post(probe->home, task, round_ended);
}

static bool has_errors(const struct disk_probe *probe)
{
	for (size_t n = 0; n < FOLDERS; n++)
		if (atomic_load(&probe->files[n].errors) > 0)
			return true;
	return false;
}

void disk_probe_poll(struct disk_probe *probe, bool is_idle)
{
	uint64_t now_ms = clock_mono_ms(io_clock());
	uint64_t gap_ms = is_idle && !has_errors(probe) ? IDLE_MS : ROUND_MS;

	if (probe->busy ||
	    (probe->round_ms != 0 &&
	     now_ms + DISK_STEP_MS / 2 < probe->round_ms + gap_ms))
		return;
	probe->busy = true;
	probe->round_ms = now_ms;
	task_post(io_thread_executor(probe->thread), &probe->task, round_run);
}

bool disk_probe_is_busy(const struct disk_probe *probe)
{
	return probe->busy;
}

uint64_t disk_probe_latency_ms(const struct disk_probe *probe)
{
	uint64_t began_ms = atomic_load(&probe->began_ms);
	uint64_t last = atomic_load(&probe->latency_ms);
	uint64_t now_ms = clock_mono_ms(io_clock());

	return began_ms && now_ms > began_ms + last ? now_ms - began_ms : last;
}

const char *disk_probe_failing(const struct disk_probe *probe)
{
	for (size_t n = 0; n < FOLDERS; n++)
		if (atomic_load(&probe->files[n].errors) >= FAILING_AFTER)
			return probe->files[n].folder;
	return NULL;
}

struct disk_probe *disk_probe_new(const struct settings *settings,
				  struct executor *home)
{
	struct disk_probe *probe = mem_zalloc(1, sizeof(*probe));

	buf_add_str(&probe->paths[FOLDER_DATA], settings->data);
	buf_printf(&probe->paths[FOLDER_WAL], "%s/wal", settings->data);
	body_volume_path(settings, &probe->paths[FOLDER_BODIES]);
	probe->home = home;
	probe->thread = io_thread_new("disk-probe");
	for (size_t n = 0; n < FOLDERS; n++) {
		probe->files[n].folder = buf_cstr(&probe->paths[n]);
		probe->files[n].fd = -1;
	}
	return probe;
}

void disk_probe_free(struct disk_probe **probep)
{
	struct disk_probe *probe = *probep;

	*probep = NULL;
	io_thread_free(&probe->thread);
	for (size_t n = 0; n < FOLDERS; n++) {
		if (probe->files[n].fd >= 0)
			io_disk()->close(io_disk(), probe->files[n].fd);
		buf_fini(&probe->paths[n]);
	}
	mem_free(probe);
}
