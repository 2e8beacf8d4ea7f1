/* Time limits that leave out the waits for a CPU. */
#include "patience.h"

#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/panic.h"

#define STRETCH_MAX 10 /* threads that only tick wait for a CPU too */
#define CPU_MAX_S 5

/* The second number of a schedstat file is in nanoseconds. */
static uint64_t thread_starved_ms(const char *path)
{
	FILE *file = fopen(path, "re");
	const char *second = NULL;
	char line[80];

	if (file == NULL)
		return 0;
	if (fgets(line, sizeof(line), file) != NULL)
		second = strchr(line, ' ');
	(void)fclose(file);
	return second == NULL ? 0 : strtoull(second, NULL, 10) / 1000000;
}

static uint64_t starved_ms(void)
{
	uint64_t sum_ms = 0;
	glob_t found;

	if (glob("/proc/self/task/*/schedstat", 0, NULL, &found) != 0)
		return 0;
	for (size_t i = 0; i < found.gl_pathc; i++)
		sum_ms += thread_starved_ms(found.gl_pathv[i]);
	globfree(&found);
	return sum_ms;
}

bool patience_is_over(uint64_t elapsed_ms, uint64_t limit_ms)
{
	return elapsed_ms >= limit_ms &&
	       (elapsed_ms >= STRETCH_MAX * limit_ms ||
		elapsed_ms >= limit_ms + starved_ms());
}

void patience_limit_cpu(void)
{
	struct rlimit limit = { CPU_MAX_S, CPU_MAX_S + 1 };

	MUST(setrlimit(RLIMIT_CPU, &limit) == 0);
}
