/*
 * The functions of the C library that change files.
 *
 * They have names of their own here and those of the library only for the
 * linker: its headers declare and redirect them in too many ways. What is not
 * below the directory of a machine goes straight to the kernel.
 */
#include "disk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/panic.h"
#include "../fail.h"
#include "../clients/folder.h"
#include "net.h"
#include "../rot.h"

#define FDS_MAX 65536
#define CALL_US 5       /* a write into the page cache */
#define SYNC_US 100     /* an fsync of a good disk, if nobody says more */
#define BACKLOG_MS 2000 /* for what has waited behind a slow fsync */
#define NOTICE_MS 10000 /* until nodes know that a disk is well again */
#define BLOCK 4096
#define BLOCKS (1 << 20) /* of a disk */
#define LOGS "/wal/"
#define LOG_END "/log_end"
#define MAPPED "lock.mdb" /* LMDB's table of readers, and its locks */

struct machine {
	char root[200]; /* empty: none */
	size_t root_len;
	struct list files;
	struct disk_names names;
	uint64_t usual_us; /* of an fsync */
	uint64_t sync_us;  /* likewise, while it is slow */
	uint64_t slow_until_us;
	uint64_t slow_ends_us; /* the last fsync that began before then */
	uint64_t dies_in;      /* changes; 0: never */
	uint64_t fails_in;     /* changes, counted down to 1; 0: never */
	uint64_t fails_until_us;
	uint64_t sync_fails_in; /* fsyncs; 0: never */
	uint64_t sync_until_us;
	uint64_t full_until_us;
	bool thin;             /* then not even what is there can be written */
	uint64_t ill_until_us; /* for some it is later than for others */
	bool safe;             /* nothing is noted */

	/* The last sync, and the event that has waited for it. */
	struct disk_file *synced;
	uint64_t synced_by;
};

static struct machine machines[NET_HOSTS_MAX];

/* Descriptors below the directory of a machine. */
static struct {
	struct machine *machine; /* NULL: none of those */
	bool written;            /* its writes are changes */
	bool is_log;             /* who syncs it tells others by tasks alone */
	bool is_log_end;
	struct disk_file *file; /* NULL: they are not noted */
	const struct sim_process *process;
} fds[FDS_MAX];
static int fds_end; /* none of them was ever as high */

/* LMDB copies an environment with the help of a thread. */
static _Thread_local bool is_simulated;

void disk_begin(unsigned host, const char *root)
{
	struct machine *machine = &machines[host];

	is_simulated = true;
	machine->root_len = (size_t)snprintf(machine->root,
					     sizeof(machine->root), "%s", root);
	(void)snprintf(machine->names.grave, sizeof(machine->names.grave),
		       "%s.removed", root);
	folder_remove(
		machine->names.grave); /* of those who made the template */
	folder_make(machine->names.grave);
	list_init(&machine->files);
	list_init(&machine->names.ops);
	if (machine->usual_us == 0)
		machine->usual_us = SYNC_US;
}

void disk_set_usual(unsigned host, uint64_t sync_us)
{
	machines[host].usual_us = sync_us;
}

void disk_set_slow(unsigned host, uint64_t sync_us, uint64_t until_us)
{
	machines[host].sync_us = sync_us;
	machines[host].slow_until_us = until_us;
}

void disk_set_safe(unsigned host)
{
	machines[host].safe = true;
	machines[host].names.safe = true;
}

void disk_set_failing(unsigned host, uint64_t nth, uint64_t until_us)
{
	machines[host].fails_in = nth;
	machines[host].fails_until_us = until_us;
	machines[host].ill_until_us = until_us;
}

void disk_fail_sync(unsigned host, uint64_t nth, uint64_t until_us)
{
	machines[host].sync_fails_in = nth;
	machines[host].sync_until_us = until_us;
	machines[host].ill_until_us = until_us;
}

void disk_set_full(unsigned host, uint64_t until_us, bool thin)
{
	machines[host].thin = thin;
	machines[host].full_until_us = until_us;
	machines[host].ill_until_us = until_us;
}

void disk_heal(unsigned host)
{
	struct machine *machine = &machines[host];

	machine->slow_until_us = 0;
	machine->fails_until_us = 0;
	machine->full_until_us = 0;
	machine->sync_fails_in = 0;
}

bool disk_was_ill(unsigned host, uint64_t since_us)
{
	uint64_t until_us = machines[host].ill_until_us;

	return until_us > 0 && since_us < until_us + NOTICE_MS * SIM_MS;
}

bool disk_lags(unsigned host)
{
	uint64_t ends_us = machines[host].slow_ends_us;

	return ends_us > 0 && sim_now_us() < ends_us + BACKLOG_MS * SIM_MS;
}

void disk_die_at(unsigned host, uint64_t nth)
{
	machines[host].dies_in = nth;
}

void disk_lose_power(unsigned host, enum disk_loss loss)
{
	if (machines[host].safe)
		return; /* the last moment of the storm: all was written */
	data_lose(&machines[host].files, loss);
	names_lose(&machines[host].names, loss);
}

void disk_wipe(unsigned host)
{
	char root[sizeof(machines[host].root)];

	(void)snprintf(root, sizeof(root), "%s", machines[host].root);
	folder_remove(root);
	folder_make(root);
	disk_begin(host, root); /* forgets what was noted, this name too */
}

bool disk_rot(unsigned host, const char *folder, bool is_log)
{
	uint64_t chance = random_u64(sim_random(SIM_DISK));
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/%s/seg/000/000",
		       machines[host].root, folder);
	if (!is_log && rot_folder(path, false, chance))
		return true;
	(void)snprintf(path, sizeof(path), "%s/%s", machines[host].root,
		       folder);
	return rot_folder(path, is_log, chance);
}

void disk_process_died(const struct sim_process *process)
{
	for (int fd = 0; fd < fds_end; fd++)
		if (fds[fd].machine && fds[fd].process == process) {
			fds[fd].machine = NULL;
			(void)syscall(SYS_close, fd);
		}
}

/* ---- what a call is about ---- */

static struct machine *machine_of(const char *path)
{
	for (unsigned i = 1; i < NET_HOSTS_MAX; i++) {
		size_t len = machines[i].root_len;

		if (len > 0 && strncmp(path, machines[i].root, len) == 0 &&
		    (path[len] == '/' || path[len] == '\0'))
			return &machines[i];
	}
	return NULL;
}

static struct machine *machine_of_fd(int fd)
{
	return fd >= 0 && fd < FDS_MAX ? fds[fd].machine : NULL;
}

static bool is_full(const struct machine *machine)
{
	return sim_now_us() < machine->full_until_us;
}

/* An fsync begins, and takes so long. */
static uint64_t sync_begin(struct machine *machine)
{
	uint64_t ends_us = sim_now_us() + machine->sync_us;

	if (sim_now_us() >= machine->slow_until_us)
		return machine->usual_us;
	if (ends_us > machine->slow_ends_us)
		machine->slow_ends_us = ends_us;
	return machine->sync_us;
}

/* What an event does behind a sync it does when that has returned. */
static void settle(struct machine *machine)
{
	if (machine->synced && machine->synced_by == sim_events())
		data_settle(machine->synced, sim_now_us());
	machine->synced = NULL;
}

/*
 * A change begins: it takes time, or the process dies in front of it. False: it
 * fails, and errno says how.
 */
static bool change(struct machine *machine, uint64_t us)
{
	if (!is_simulated || !sim_here())
		return true;
	if (us > 0) /* else it is a point of the code */
		settle(machine);
	sim_spend(us);
	if (machine->dies_in > 0 && --machine->dies_in == 0)
		sim_die();
	if (machine->fails_in > 1) {
		machine->fails_in--;
		return true;
	}
	errno = EIO;
	return machine->fails_in == 0 ||
	       sim_now_us() >= machine->fails_until_us;
}

/* A file of this disk grows to `size`. */
static bool has_room(const struct machine *machine, int fd, uint64_t size)
{
	struct stat st;

	if (!is_full(machine))
		return true;
	MUST(fstat(fd, &st) == 0);
	if (size <= (uint64_t)st.st_size && !machine->thin)
		return true;
	errno = ENOSPC;
	return false;
}

static bool is_mapped(const char *path)
{
	size_t len = strlen(path);

	return len > strlen(MAPPED) &&
	       strcmp(path + len - strlen(MAPPED), MAPPED) == 0;
}

void disk_pass(const char *point)
{
	struct machine *machine =
		sim_here() ? &machines[sim_here()->host] : NULL;

	if (is_simulated && machine && machine->dies_in == 1)
		trace("dies at %s", point);
	if (machine && machine->root_len > 0)
		(void)change(machine, 0);
}

static void track(struct machine *machine, int fd, const char *path, int flags)
{
	MUST(fd < FDS_MAX);
	if (fd >= fds_end)
		fds_end = fd + 1;
	fds[fd].machine = machine;
	fds[fd].process = sim_here();
	fds[fd].file = NULL;
	fds[fd].is_log = strstr(path + machine->root_len, LOGS) != NULL;
	fds[fd].is_log_end = strstr(path + machine->root_len, LOG_END) != NULL;
	fds[fd].written = !is_mapped(path) && !(flags & O_DIRECTORY) &&
			  (flags & O_ACCMODE);
	if (fds[fd].written && !machine->safe)
		fds[fd].file = data_track(&machine->files, fd, path);
}

/* ---- open and close ---- */

static int open_at(const char *path, int flags, unsigned mode)
{
	struct machine *machine = machine_of(path);
	int fd;

	if (!machine)
		return (int)syscall(SYS_openat, AT_FDCWD, path, flags, mode);
	MUST(!(flags & O_TRUNC));
	/* A dead process may have held locks in it, by this very thread. */
	if (is_mapped(path))
		(void)syscall(SYS_unlink, path);
	if ((flags & O_CREAT) && !change(machine, CALL_US))
		return -1;
	fd = names_open(&machine->names, path, flags, mode);
	if (fd >= 0)
		track(machine, fd, path, flags);
	return fd;
}

int disk_call_open(const char *path, int flags, ...) __asm__("open");
int disk_call_open64(const char *path, int flags, ...) __asm__("open64");
int disk_call_open_2(const char *path, int flags) __asm__("__open_2");
int disk_call_open64_2(const char *path, int flags) __asm__("__open64_2");
int disk_call_close(int fd) __asm__("close");

int disk_call_open(const char *path, int flags, ...)
{
	unsigned mode;
	va_list args;

	va_start(args, flags);
	mode = flags & O_CREAT ? va_arg(args, unsigned) : 0;
	va_end(args);
	return open_at(path, flags, mode);
}

int disk_call_open64(const char *path, int flags, ...)
{
	unsigned mode;
	va_list args;

	va_start(args, flags);
	mode = flags & O_CREAT ? va_arg(args, unsigned) : 0;
	va_end(args);
	return open_at(path, flags, mode);
}

int disk_call_open_2(const char *path, int flags)
{
	return open_at(path, flags, 0);
}

int disk_call_open64_2(const char *path, int flags)
{
	return open_at(path, flags, 0);
}

int disk_call_close(int fd)
{
	if (machine_of_fd(fd))
		fds[fd].machine = NULL;
	return (int)syscall(SYS_close, fd);
}

/* ---- writes ---- */

/*
 * log_end is written after every sync of the log. If that settled the sync,
 * power could never fail during one. The write is undone with the sync instead.
 */
static bool leaves_sync_open(struct machine *machine, int fd)
{
	if (!fds[fd].is_log_end || !machine->synced ||
	    machine->synced_by != sim_events())
		return false;
	machine->synced = NULL;
	return true;
}

/* False: it fails. */
static bool before_write(int fd, off_t at, const struct iovec *iov, int count)
{
	struct machine *machine = machine_of_fd(fd);
	uint64_t len = 0;
	bool after_sync;

	if (!machine || !fds[fd].written)
		return true;
	after_sync = leaves_sync_open(machine, fd);
	if (!change(machine, CALL_US))
		return false;
	if (machine->safe && !is_full(machine))
		return true;
	for (int i = 0; i < count; i++)
		len += iov[i].iov_len;
	if (at < 0)
		at = syscall(SYS_lseek, fd, 0, SEEK_CUR);
	if (!has_room(machine, fd, (uint64_t)at + len))
		return false;
	if (!machine->safe)
		data_keep(fds[fd].file, (uint64_t)at, len);
	if (!machine->safe && after_sync)
		data_begins_at(fds[fd].file, sim_now_us());
	return true;
}

ssize_t disk_call_write(int fd, const void *data, size_t len) __asm__("write");
ssize_t disk_call_writev(int fd, const struct iovec *iov,
			 int count) __asm__("writev");
ssize_t disk_call_pwrite(int fd, const void *data, size_t len,
			 off_t at) __asm__("pwrite");
ssize_t disk_call_pwrite64(int fd, const void *data, size_t len,
			   off_t at) __asm__("pwrite64");
ssize_t disk_call_pwritev(int fd, const struct iovec *iov, int count,
			  off_t at) __asm__("pwritev");
ssize_t disk_call_pwritev64(int fd, const struct iovec *iov, int count,
			    off_t at) __asm__("pwritev64");

static ssize_t write_at(int fd, const void *data, size_t len, off_t at)
{
	const struct iovec piece = { (void *)(uintptr_t)data, len };

	if (!before_write(fd, at, &piece, 1))
		return -1;
	return at < 0 ? syscall(SYS_write, fd, data, len)
		      : syscall(SYS_pwrite64, fd, data, len, at);
}

ssize_t disk_call_write(int fd, const void *data, size_t len)
{
	return write_at(fd, data, len, -1);
}

ssize_t disk_call_writev(int fd, const struct iovec *iov, int count)
{
	if (!before_write(fd, -1, iov, count))
		return -1;
	return syscall(SYS_writev, fd, iov, count);
}

ssize_t disk_call_pwrite(int fd, const void *data, size_t len, off_t at)
{
	return write_at(fd, data, len, at);
}

ssize_t disk_call_pwrite64(int fd, const void *data, size_t len, off_t at)
{
	return write_at(fd, data, len, at);
}

ssize_t disk_call_pwritev(int fd, const struct iovec *iov, int count, off_t at)
{
	if (!before_write(fd, at, iov, count))
		return -1;
	return syscall(SYS_pwritev, fd, iov, count, at, 0);
}

ssize_t disk_call_pwritev64(int fd, const struct iovec *iov, int count,
			    off_t at)
{
	return disk_call_pwritev(fd, iov, count, at);
}

/* ---- sizes ---- */

int disk_call_ftruncate(int fd, off_t size) __asm__("ftruncate");
int disk_call_ftruncate64(int fd, off_t size) __asm__("ftruncate64");
int disk_call_fallocate(int fd, off_t at, off_t len) __asm__("posix_fallocate");
int disk_call_fallocate64(int fd, off_t at,
			  off_t len) __asm__("posix_fallocate64");

int disk_call_ftruncate(int fd, off_t size)
{
	struct machine *machine = machine_of_fd(fd);

	if (machine && fds[fd].written && !change(machine, CALL_US))
		return -1;
	if (machine && machine->thin && !has_room(machine, fd, (uint64_t)size))
		return -1;
	if (machine && fds[fd].written && !machine->safe)
		data_shrink(fds[fd].file, (uint64_t)size);
	return (int)syscall(SYS_ftruncate, fd, size);
}

int disk_call_ftruncate64(int fd, off_t size)
{
	return disk_call_ftruncate(fd, size);
}

/* Clearing the space would cost more than all else. */
int disk_call_fallocate(int fd, off_t at, off_t len)
{
	const struct machine *machine = machine_of_fd(fd);
	off_t size = syscall(SYS_lseek, fd, 0, SEEK_END);

	if (machine && !has_room(machine, fd, (uint64_t)(at + len)))
		return errno;
	if (at + len > size && disk_call_ftruncate(fd, at + len) != 0)
		return errno;
	return 0;
}

int disk_call_fallocate64(int fd, off_t at, off_t len)
{
	return disk_call_fallocate(fd, at, len);
}

/* ---- syncs ---- */

int disk_call_fsync(int fd) __asm__("fsync");
int disk_call_fdatasync(int fd) __asm__("fdatasync");

/*
 * The kernel has nothing to do: what is durable is ours to say. It is so when
 * the call returns, and power may fail before that.
 */
int disk_call_fsync(int fd)
{
	struct machine *machine = machine_of_fd(fd);

	if (!machine)
		return (int)syscall(SYS_fsync, fd);
	if (!change(machine, sync_begin(machine)))
		return -1;
	if (machine->safe)
		return 0;
	if (machine->sync_fails_in > 0 &&
	    sim_now_us() < machine->sync_until_us &&
	    --machine->sync_fails_in == 0) {
		if (fds[fd].file)
			data_unsynced(fds[fd].file);
		errno = EIO;
		return -1;
	}
	if (!fds[fd].file) {
		names_synced(&machine->names, fd);
		return 0;
	}
	data_synced(fds[fd].file, sim_now_us());
	if (!fds[fd].is_log) { /* memory says at once that it is durable */
		data_settle(fds[fd].file, sim_now_us());
		return 0;
	}
	machine->synced = fds[fd].file;
	machine->synced_by = sim_events();
	return 0;
}

int disk_call_fdatasync(int fd)
{
	return disk_call_fsync(fd);
}

int disk_call_fadvise(int fd, off_t at, off_t len,
		      int advice) __asm__("posix_fadvise");
int disk_call_fadvise64(int fd, off_t at, off_t len,
			int advice) __asm__("posix_fadvise64");

int disk_call_fadvise(int fd, off_t at, off_t len, int advice)
{
	const struct machine *machine = machine_of_fd(fd);

	MUST(at == 0 && len == 0 && advice == POSIX_FADV_DONTNEED);
	if (machine && !machine->safe && fds[fd].file)
		data_evict(fds[fd].file);
	return 0;
}

int disk_call_fadvise64(int fd, off_t at, off_t len, int advice)
{
	return disk_call_fadvise(fd, at, len, advice);
}

/* ---- names ---- */

int disk_call_mkdir(const char *path, mode_t mode) __asm__("mkdir");
int disk_call_unlink(const char *path) __asm__("unlink");
int disk_call_rename(const char *from, const char *to) __asm__("rename");

int disk_call_renameat2(void) __asm__("renameat2");

/* Like a file system without RENAME_EXCHANGE. */
int disk_call_renameat2(void)
{
	errno = EINVAL;
	return -1;
}

int disk_call_mkdir(const char *path, mode_t mode)
{
	struct machine *machine = machine_of(path);

	if (!machine)
		return (int)syscall(SYS_mkdir, path, mode);
	if (!change(machine, CALL_US))
		return -1;
	return names_mkdir(&machine->names, path, mode);
}

int disk_call_unlink(const char *path)
{
	struct machine *machine = machine_of(path);

	if (!machine)
		return (int)syscall(SYS_unlink, path);
	if (!change(machine, CALL_US))
		return -1;
	return names_unlink(&machine->names, path);
}

int disk_call_rename(const char *from, const char *to)
{
	struct machine *machine = machine_of(from);

	if (!machine)
		return (int)syscall(SYS_rename, from, to);
	if (!change(machine, CALL_US))
		return -1;
	return names_rename(&machine->names, from, to);
}

/* ---- room ---- */

int disk_call_statvfs(const char *path, struct statvfs *st) __asm__("statvfs");
int disk_call_statvfs64(const char *path,
			struct statvfs *st) __asm__("statvfs64");

/* A disk has much room or none. */
int disk_call_statvfs(const char *path, struct statvfs *st)
{
	const struct machine *machine = machine_of(path);

	*st = (struct statvfs){
		.f_bsize = BLOCK,
		.f_frsize = BLOCK,
		.f_blocks = BLOCKS,
		.f_bfree = machine && is_full(machine) ? 0 : BLOCKS / 2,
	};
	st->f_bavail = st->f_bfree;
	return 0;
}

int disk_call_statvfs64(const char *path, struct statvfs *st)
{
	return disk_call_statvfs(path, st);
}
