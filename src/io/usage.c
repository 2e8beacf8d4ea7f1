/*
 * Asks the kernel for the CPU time and the memory of the process (usage.h).
 */
#include "io/usage.h"

#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/slice.h"

#define CGROUP_ROOT "/sys/fs/cgroup"
#define NO_LIMIT UINT64_MAX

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

/* ---- what the process may use ---- */

/* The word of this position, from 0, in a file of a control group. */
static uint64_t read_limit(struct slice folder, const char *name, unsigned word)
{
	struct buf path = { 0 };
	char text[64] = "";
	struct slice words;
	uint64_t number;

	buf_printf(&path, "%.*s/%s", SLICE_FMT(folder), name);
	words = read_text(buf_cstr(&path), text, sizeof(text));
	buf_fini(&path);
	(void)slice_cut_end(&words, '\n');
	while (word-- > 0)
		(void)slice_cut(&words, ' ');
	return slice_to_u64(slice_cut(&words, ' '), NO_LIMIT, &number)
		       ? number
		       : NO_LIMIT;
}

static void lower(uint64_t *limit, uint64_t other)
{
	if (other < *limit)
		*limit = other;
}

/* Rounded up. */
static uint64_t cpus_of(uint64_t quota_us, uint64_t period_us)
{
	if (quota_us == 0 || quota_us == NO_LIMIT || period_us == 0 ||
	    period_us == NO_LIMIT)
		return NO_LIMIT;
	return (quota_us - 1) / period_us + 1;
}

/* The files of version 2, and then those of version 1. */
static void apply_group(struct slice folder, struct io_allowance *allowance)
{
	lower(&allowance->memory_bytes, read_limit(folder, "memory.max", 0));
	lower(&allowance->memory_bytes, read_limit(folder, "memory.high", 0));
	lower(&allowance->cpus, cpus_of(read_limit(folder, "cpu.max", 0),
					read_limit(folder, "cpu.max", 1)));
	lower(&allowance->memory_bytes,
	      read_limit(folder, "memory.limit_in_bytes", 0));
	lower(&allowance->cpus,
	      cpus_of(read_limit(folder, "cpu.cfs_quota_us", 0),
		      read_limit(folder, "cpu.cfs_period_us", 0)));
}

/*
 * A line is "id:controllers:path": see cgroups(7). The limits of all ancestors
 * apply too, and a container may see its own group as the root.
 */
void io_usage_apply_cgroups(const char *root, struct slice memberships,
			    struct io_allowance *allowance)
{
	struct buf folder = { 0 };

	while (memberships.len > 0) {
		struct slice path = slice_cut(&memberships, '\n');
		struct slice controllers;

		(void)slice_cut(&path, ':');
		controllers = slice_cut(&path, ':');
		buf_clear(&folder);
		buf_printf(&folder, "%s/", root);
		buf_add_slice(&folder, controllers);
		while (path.len > 0) {
			buf_add_octet(&folder, '/');
			buf_add_slice(&folder, slice_cut(&path, '/'));
			apply_group(buf_slice(&folder), allowance);
		}
	}
	buf_fini(&folder);
}

struct io_allowance io_usage_allowance(void)
{
	long online = sysconf(_SC_NPROCESSORS_ONLN);
	struct io_allowance allowance = {
		.cpus = online < 1 ? 1 : (uint64_t)online,
		.memory_bytes = (uint64_t)sysconf(_SC_PHYS_PAGES) *
				(uint64_t)sysconf(_SC_PAGESIZE),
	};
	char text[4 * PATH_MAX] = "";
	cpu_set_t affinity;

	if (sched_getaffinity(0, sizeof(affinity), &affinity) == 0)
		lower(&allowance.cpus, (uint64_t)CPU_COUNT(&affinity));
	io_usage_apply_cgroups(
		CGROUP_ROOT, read_text("/proc/self/cgroup", text, sizeof(text)),
		&allowance);
	return allowance;
}
