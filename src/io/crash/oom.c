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

#define MARK "%s/running"
#define TEXT_MAX 256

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

int oom_mark(const char *data)
{
	int fd = open_locked(data, O_CREAT | O_TRUNC);
	struct buf now = { 0 };

	describe_now(&now);
	if (fd >= 0 && now.len > 0)
		(void)!write(fd, now.data, now.len);
	buf_fini(&now);
	return fd;
}

void oom_unmark(const char *data, int fd)
{
	struct buf path = { 0 };

	if (fd < 0)
		return;
	buf_printf(&path, MARK, data);
	(void)unlink(buf_cstr(&path));
	(void)close(fd);
	buf_fini(&path);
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
	oom_unmark(data, fd);
	describe_now(&now);
	has_killed = has_killed_between(slice_str(then), buf_slice(&now));
	buf_fini(&now);
	return has_killed;
}
