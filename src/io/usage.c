/*
 * Asks the kernel for the CPU time and the memory of the process (usage.h).
 */
#include "io/usage.h"

#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "base/slice.h"

/* The second number of statm is the count of resident pages: see proc(5). */
static uint64_t resident_bytes(void)
{
	int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
	struct slice numbers;
	uint64_t pages;
	char text[160];
	ssize_t len;

	if (fd < 0)
		return 0;
	len = read(fd, text, sizeof(text));
	(void)close(fd);
	numbers = slice_of(text, len > 0 ? (size_t)len : 0);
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
