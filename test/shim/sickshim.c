/*
 * sickshim.so: a slow or hung disk and a wrong clock for a running program.
 *
 *     LD_PRELOAD=sickshim.so MURDER_SICK_DIR=/data murderd ...
 *
 * Two symbolic links beside the directory control it. A link can be replaced
 * atomically, and is read with one system call. No link means no fault.
 *
 *     /data.disk -> "SYNC READ WRITE [PREFIX]"
 *         Delays in milliseconds for files whose path below /data begins with
 *         PREFIX; -1 hangs. Calls that already wait follow a change.
 *     /data.clock -> "SECONDS"
 *         Added to the time of day. Monotonic clocks are not affected.
 *
 * The shim creates the files /data.delayed and /data.shifted, as proof that a
 * fault had an effect. Page faults of mapped files (LMDB's reads) and
 * operations on names are not delayed.
 *
 * In LD_PRELOAD it comes after a sanitizer's runtime and before faultshim.so.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#define POLL_MS 20 /* how often a waiting call reads the link again */
#define NS_PER_MS 1000000L
#define CONTROL_MAX 256 /* bytes of a link's text */

enum access {
	ACCESS_SYNC,
	ACCESS_READ,
	ACCESS_WRITE,
	ACCESS_COUNT
};

static const char *data_dir; /* NULL: the shim is off */
static int (*next_clock_gettime)(clockid_t, struct timespec *);

#define NEXT(name) (__extension__(__typeof__(&(name))) dlsym(RTLD_NEXT, #name))

__attribute__((constructor)) static void start(void)
{
	data_dir = getenv("MURDER_SICK_DIR");
	next_clock_gettime = NEXT(clock_gettime);
}

/* Leaves errno unchanged. */
static bool read_link(const char *path, char *text_r, size_t size)
{
	int saved = errno;
	long len = syscall(SYS_readlinkat, AT_FDCWD, path, text_r, size - 1);

	errno = saved;
	text_r[len > 0 ? len : 0] = '\0';
	return len > 0;
}

static bool read_control(const char *name, char text_r[CONTROL_MAX])
{
	char path[PATH_MAX];

	if (!data_dir)
		return false;
	(void)snprintf(path, sizeof(path), "%s.%s", data_dir, name);
	return read_link(path, text_r, CONTROL_MAX);
}

/* ---- the disk ---- */

static bool is_affected(int fd, const char *prefix)
{
	size_t len = strlen(data_dir);
	char link[CONTROL_MAX];
	char path[PATH_MAX];

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
	if (!read_link(link, path, sizeof(path)) ||
	    strncmp(path, data_dir, len) != 0)
		return false;
	if (path[len] == '\0')
		return *prefix == '\0';
	return path[len] == '/' &&
	       strncmp(path + len + 1, prefix, strlen(prefix)) == 0;
}

#define FAILS (-2) /* as a delay: the call fails with EIO */

static long delay_ms(int fd, enum access access)
{
	char text[CONTROL_MAX];
	long delays[ACCESS_COUNT];
	char *rest = text;

	if (!read_control("disk", text))
		return 0;
	for (int i = 0; i < ACCESS_COUNT; i++)
		delays[i] = strtol(rest, &rest, 10);
	if (delays[access] == 0 || !is_affected(fd, rest + strspn(rest, " ")))
		return 0;
	return delays[access] == -1 ? LONG_MAX : delays[access];
}

static void record_effect(const char *name)
{
	int saved = errno;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s.%s", data_dir, name);
	/* A confined murderd may make no links. */
	(void)syscall(SYS_mknodat, AT_FDCWD, path, S_IFREG | 0600, 0);
	errno = saved;
}

/* False: the call is to fail, and errno is set. */
static bool delay(int fd, enum access access)
{
	int saved = errno;
	long waited_ms = 0;
	long left_ms;

	while ((left_ms = delay_ms(fd, access) - waited_ms) > 0) {
		long step_ms = left_ms < POLL_MS ? left_ms : POLL_MS;
		struct timespec step = { .tv_nsec = step_ms * NS_PER_MS };

		if (waited_ms == 0)
			record_effect("delayed");
		(void)syscall(SYS_nanosleep, &step, NULL);
		waited_ms += step_ms;
	}
	errno = left_ms + waited_ms == FAILS ? EIO : saved;
	return left_ms + waited_ms != FAILS;
}

/* Defines `name`, which waits for the file `fd` and calls the real function. */
#define DELAYED(access, type, name, parameters, ...)            \
	type sick_##name parameters __asm__(#name);             \
	type sick_##name parameters                             \
	{                                                       \
		static void *_Atomic next;                      \
		if (!delay(fd, ACCESS_##access))                \
			return -1;                              \
		if (!next)                                      \
			next = dlsym(RTLD_NEXT, #name);         \
		return (__extension__(__typeof__(&sick_##name)) \
				next)(__VA_ARGS__);             \
	}

/* The same, also under the name that large file support gives it. */
#define DELAYED_64(access, type, name, ...)      \
	DELAYED(access, type, name, __VA_ARGS__) \
	DELAYED(access, type, name##64, __VA_ARGS__)

DELAYED(SYNC, int, fsync, (int fd), fd)
DELAYED(SYNC, int, fdatasync, (int fd), fd)
DELAYED(SYNC, int, syncfs, (int fd), fd)
DELAYED(SYNC, int, sync_file_range, (int fd, off_t at, off_t len, unsigned how),
	fd, at, len, how)

DELAYED(READ, ssize_t, read, (int fd, void *data, size_t len), fd, data, len)
DELAYED_64(READ, ssize_t, pread, (int fd, void *data, size_t len, off_t at), fd,
	   data, len, at)
DELAYED_64(READ, ssize_t, preadv,
	   (int fd, const struct iovec *iov, int count, off_t at), fd, iov,
	   count, at)
DELAYED_64(READ, ssize_t, sendfile, (int to, int fd, off_t *at, size_t len), to,
	   fd, at, len)

DELAYED(WRITE, ssize_t, write, (int fd, const void *data, size_t len), fd, data,
	len)
DELAYED(WRITE, ssize_t, writev, (int fd, const struct iovec *iov, int count),
	fd, iov, count)
DELAYED_64(WRITE, ssize_t, pwrite,
	   (int fd, const void *data, size_t len, off_t at), fd, data, len, at)
DELAYED_64(WRITE, ssize_t, pwritev,
	   (int fd, const struct iovec *iov, int count, off_t at), fd, iov,
	   count, at)
DELAYED_64(WRITE, int, ftruncate, (int fd, off_t len), fd, len)
DELAYED_64(WRITE, int, posix_fallocate, (int fd, off_t at, off_t len), fd, at,
	   len)

/* A disk with slow reads has nothing in the page cache. */
ssize_t preadv2(int fp, const struct iovec *iovec, int count, off_t offset,
		int flags)
{
	if (!(flags & RWF_NOWAIT)) {
		if (!delay(fp, ACCESS_READ))
			return -1;
	} else if (delay_ms(fp, ACCESS_READ) != 0) {
		errno = EAGAIN;
		return -1;
	}
	return syscall(SYS_preadv2, fp, iovec, count, offset, 0L, flags);
}

ssize_t preadv64v2(int fp, const struct iovec *iovec, int count, off64_t offset,
		   int flags)
{
	return preadv2(fp, iovec, count, offset, flags);
}

/* ---- the clock ---- */

int clock_gettime(clockid_t id, struct timespec *tp)
{
	char text[CONTROL_MAX];
	int result;

	/* A sanitizer's allocator reads the clock before dlsym can work. */
	if (!next_clock_gettime)
		return (int)syscall(SYS_clock_gettime, id, tp);
	result = next_clock_gettime(id, tp);
	if (result == 0 &&
	    (id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE) &&
	    read_control("clock", text)) {
		tp->tv_sec += strtol(text, NULL, 10);
		record_effect("shifted");
	}
	return result;
}

int gettimeofday(struct timeval *tv, void *tz)
{
	struct timespec now = { 0 };
	int result = clock_gettime(CLOCK_REALTIME, &now);

	(void)tz;
	TIMESPEC_TO_TIMEVAL(tv, &now);
	return result;
}

time_t time(time_t *timer)
{
	struct timespec now = { 0 };

	(void)clock_gettime(CLOCK_REALTIME, &now);
	if (timer)
		*timer = now.tv_sec;
	return now.tv_sec;
}
