/*
 * The mark has two lines: the boot's id, and the kernel's count of OOM kills.
 * Its process holds a lock on it.
 */
#include "io/crash/oom.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/buf.h"
#include "io/clock.h"

#define MARK "%s/running"
#define TEXT_MAX 256
#define RENEW_MS 5000

/* tidy: allow globals: the mark belongs to the process */
static struct {
	_Atomic int fd;
	uint64_t due_ms;
} mark = { .fd = -1 };

static void add_line(const char *path, const char *prefix, struct buf *out)
{
	FILE *file = fopen(path, "re");
	char line[TEXT_MAX];

	while (file && fgets(line, sizeof(line), file))
		if (slice_has_prefix(slice_str(line), slice_str(prefix)))
			buf_add_str(out, line);
	if (file)
		(void)fclose(file);
}

static void describe_now(struct buf *out)
{
	add_line("/proc/sys/kernel/random/boot_id", "", out);
	add_line("/proc/vmstat", "oom_kill ", out);
}

static int open_locked(const char *data, int flags)
{
	struct buf path = { 0 };
	int fd;

	buf_printf(&path, MARK, data);
	fd = open(buf_cstr(&path), flags | O_RDWR | O_CLOEXEC, 0600);
	buf_fini(&path);
	if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) == 0)
		return fd;
	(void)close(fd);
	return -1;
}

static void remove_locked(const char *data, int fd)
{
	struct buf path = { 0 };

	buf_printf(&path, MARK, data);
	(void)unlink(buf_cstr(&path));
	(void)close(fd);
	buf_fini(&path);
}

static void update(int fd)
{
	char then[TEXT_MAX] = "";
	struct buf now = { 0 };

	mark.due_ms = clock_mono_ms(io_clock()) + RENEW_MS;
	describe_now(&now);
	(void)!pread(fd, then, sizeof(then) - 1, 0);
	if (now.len > 0 && !slice_eq(slice_str(then), buf_slice(&now)) &&
	    pwrite(fd, now.data, now.len, 0) > 0)
		(void)!ftruncate(fd, (off_t)now.len);
	buf_fini(&now);
}

void oom_mark(const char *data)
{
	int fd = open_locked(data, O_CREAT);

	if (fd >= 0)
		update(fd);
	mark.fd = fd;
}

void oom_renew_mark(void)
{
	if (mark.fd >= 0 && clock_mono_ms(io_clock()) >= mark.due_ms)
		update(mark.fd);
}

void oom_unmark(const char *data)
{
	if (mark.fd >= 0)
		remove_locked(data, mark.fd);
	mark.fd = -1;
}

static bool has_killed_between(struct slice then, struct slice now)
{
	return slice_eq(slice_cut(&then, '\n'), slice_cut(&now, '\n')) &&
	       then.len > 0 && now.len > 0 && !slice_eq(then, now);
}

bool oom_take_mark(const char *data)
{
	int fd = open_locked(data, 0);
	char then[TEXT_MAX] = "";
	struct buf now = { 0 };
	bool has_killed;

	if (fd < 0)
		return false;
	(void)!read(fd, then, sizeof(then) - 1);
	describe_now(&now);
	has_killed = has_killed_between(slice_str(then), buf_slice(&now));
	buf_fini(&now);
	if (has_killed)
		remove_locked(data, fd);
	else
		(void)close(fd);
	return has_killed;
}
