/*
 * Lines of the log are kept in a ring: a run that finds nothing prints nothing.
 */
#include "fail.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/log.h"
#include "sim.h"

#define KEPT_LINES 200
#define LINE_MAX 400
#define LOG_TIME 25 /* octets of the real time in front of a log line */

static struct {
	uint64_t seed;
	bool all;
	char kept[KEPT_LINES][LINE_MAX];
	unsigned next;
} lines;

static void take(const char *text)
{
	const struct sim_process *process = sim_here();
	char *line = lines.kept[lines.next++ % KEPT_LINES];

	(void)snprintf(line, LINE_MAX, "%10.3f n%u %s",
		       (double)sim_now_us() / SIM_S,
		       process ? process->host : 0, text);
	if (lines.all)
		fprintf(stderr, "%s\n", line);
}

static void take_log(void *arg unused_arg, enum log_level level unused_arg,
		     const char *line)
{
	take(strlen(line) > LOG_TIME ? line + LOG_TIME : line);
}

void trace(const char *fmt, ...)
{
	char text[LINE_MAX];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	take(text);
}

void trace_begin(uint64_t seed, bool all)
{
	lines.seed = seed;
	lines.all = all;
	log_set_sink(take_log, NULL);
}

bool is_tracing(void)
{
	return lines.all;
}

static void print_kept(void)
{
	unsigned first = lines.next > KEPT_LINES ? lines.next - KEPT_LINES : 0;

	for (unsigned i = first; i < lines.next && !lines.all; i++)
		fprintf(stderr, "%s\n", lines.kept[i % KEPT_LINES]);
}

void fail(const char *fmt, ...)
{
	char text[LINE_MAX];
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, args);
	va_end(args);
	print_kept();
	fprintf(stderr, "seed %" PRIu64 " at %.3f s: %s\n", lines.seed,
		(double)sim_now_us() / SIM_S, text);
	exit(FAIL_STATUS);
}
