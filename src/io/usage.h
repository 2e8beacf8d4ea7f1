/*
 * The resources that this process uses, and those that it may use.
 */
#ifndef IO_USAGE_H
#define IO_USAGE_H

#include <stdint.h>

#include "base/slice.h"

struct io_usage {
	uint64_t cpu_us;         /* user and system time of all threads */
	uint64_t resident_bytes; /* with mapped files; 0 without /proc */
};

/* Does not wait for a disk. Any thread. */
struct io_usage io_usage_now(void);

struct io_allowance {
	uint64_t cpus; /* at least 1 */
	uint64_t memory_bytes;
};

/* The machine's, or less by the CPU affinity and the control groups. */
struct io_allowance io_usage_allowance(void);

/* Lowers it by the groups below `root` that a /proc/self/cgroup lists. */
void io_usage_apply_cgroups(const char *root, struct slice memberships,
			    struct io_allowance *allowance);

/* Page faults of all threads that had to read a disk. */
uint64_t io_usage_major_faults(void);

#endif
