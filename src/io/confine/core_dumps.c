/*
 * Keeps keys and mail out of core dumps (confine.h).
 */
#include "io/confine/confine.h"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

/* Linux ignores every other limit if it pipes dumps to a program. */
#define LIMIT_NO_DUMP 1

void confine_forbid_core_dumps(void)
{
	const struct rlimit limit = { LIMIT_NO_DUMP, LIMIT_NO_DUMP };
	int fd = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);

	/* That fails at a hard limit of 0. A dump then has no memory. */
	(void)setrlimit(RLIMIT_CORE, &limit);
	if (fd < 0 || write(fd, "0", 1) != 1)
		(void)prctl(PR_SET_DUMPABLE, 0L, 0L, 0L, 0L);
	if (fd >= 0)
		(void)close(fd);
}

void confine_permit_core_dumps(void)
{
	(void)prctl(PR_SET_DUMPABLE, 1L, 0L, 0L, 0L);
}
