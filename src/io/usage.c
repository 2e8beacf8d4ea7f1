/*
 * Asks the kernel for the CPU time and the memory of the process (usage.h).
 */
#include "io/usage.h"

#include <fcntl.h>
#include <limits.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/slice.h"

#define CGROUP_ROOT "/sys/fs/cgroup"

/* The beginning of a file of the kernel; empty if it cannot be read. */
static struct slice read_text(const char *path, char *text, size_t size)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t len;

	if (fd < 0)
		return slice_of(text, 0);
	len = read(fd, text, size);
	(void)close(fd);
	return slice_of(text, len > 0 ? (size_t)len : 0);
}

/* The second number of statm is the count of resident pages: see proc(5). */
static uint64_t resident_bytes(void)
{
	char text[160] = "";
	struct slice numbers =
		read_text("/proc/self/statm", text, sizeof(text));
	uint64_t pages;

	(void)slice_cut(&numbers, ' ');
	if (!slice_to_u64(slice_cut(&numbers, ' '), UINT64_MAX, &pages))
		return 0;
	return pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

struct io_usage io_usage_now(void)
{
	struct timespec cpu = { 0 };

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &cpu);
	return (struct io_usage){
		.cpu_us = (uint64_t)cpu.tv_sec * 1000000 +
			  (uint64_t)cpu.tv_nsec / 1000,
		.resident_bytes = resident_bytes(),
	};
}

uint64_t io_usage_major_faults(void)
{
	struct rusage usage = { 0 };

	(void)getrusage(RUSAGE_SELF, &usage);
	return (uint64_t)usage.ru_majflt;
}

/* The lower of `limit` and the number in the file, if it has one. */
static uint64_t lower_limit(uint64_t limit, const char *path)
{
	char text[32] = "";
	struct slice line = read_text(path, text, sizeof(text));
	uint64_t number;

	return slice_to_u64(slice_cut(&line, '\n'), limit, &number) ? number
								    : limit;
}

uint64_t io_usage_memory_limit(void)
{
	uint64_t limit = (uint64_t)sysconf(_SC_PHYS_PAGES) *
			 (uint64_t)sysconf(_SC_PAGESIZE);
	char text[PATH_MAX] = "";
	struct slice lines = read_text("/proc/self/cgroup", text, sizeof(text));
	struct slice group = slice_cut(&lines, '\n');
	struct buf path = { 0 };

	/* Version 1, as a container sees it. */
	if (!slice_has_prefix(group, SLICE_LIT("0::")))
		return lower_limit(limit,
				   CGROUP_ROOT "/memory/memory.limit_in_bytes");
	group = slice_from(group, 3);
	/* The limits of all ancestors apply too. */
	for (size_t len = 0; len <= group.len; len++) {
		if (len < group.len && group.data[len] != '/')
			continue;
		buf_clear(&path);
		buf_printf(&path, CGROUP_ROOT "%.*s/memory.max",
			   SLICE_FMT(slice_first(group, len)));
		limit = lower_limit(limit, buf_cstr(&path));
	}
	buf_fini(&path);
	return limit;
}
