/*
 * The resources that this process uses.
 */
#ifndef IO_USAGE_H
#define IO_USAGE_H

#include <stdint.h>

struct io_usage {
	uint64_t cpu_us;         /* user and system time of all threads */
	uint64_t resident_bytes; /* with mapped files; 0 without /proc */
};

/* Does not wait for a disk. Any thread. */
struct io_usage io_usage_now(void);

/* Bytes of the machine's memory, or a lower limit of the control group. */
uint64_t io_usage_memory_limit(void);

/* Page faults of all threads that had to read a disk. */
uint64_t io_usage_major_faults(void);

#endif
