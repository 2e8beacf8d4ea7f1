/* What the load drivers share; see common.h. */
#include "common.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#define SECONDS_MAX 86400

void die(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	fprintf(stderr, "%s: ", program_invocation_short_name);
	vfprintf(stderr, fmt, ap);
	fprintf(stderr, "\n");
	va_end(ap);
	exit(2);
}

uint64_t now_ns(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (uint64_t)ts.tv_sec * 1000000000u + (uint64_t)ts.tv_nsec;
}

long parse_integer(const char *name, const char *text, long min, long max)
{
	char *end;

	errno = 0;
	long value = strtol(text, &end, 10);
	if (errno || end == text || *end || value < min || value > max)
		die("%s: \"%s\" is not an integer from %ld to %ld", name, text,
		    min, max);
	return value;
}

double parse_seconds(const char *name, const char *text)
{
	char *end;
	double value = strtod(text, &end);

	if (end == text || *end || !(value >= 0 && value <= SECONDS_MAX))
		die("%s: \"%s\" is not a number of seconds from 0 to %d", name,
		    text, SECONDS_MAX);
	return value;
}

void *must_calloc(size_t count, size_t size)
{
	void *memory = calloc(count, size);

	if (!memory)
		die("out of memory");
	return memory;
}

void *must_realloc(void *old, size_t size)
{
	void *memory = realloc(old, size);

	if (!memory)
		die("out of memory");
	return memory;
}

void samples_add(struct samples *samples, uint64_t ns)
{
	uint64_t us = ns / 1000;

	if (samples->len == samples->cap) {
		samples->cap = samples->cap ? samples->cap * 2 : 4096;
		samples->v = must_realloc(samples->v,
					  samples->cap * sizeof *samples->v);
	}
	samples->v[samples->len++] =
		us > UINT32_MAX ? UINT32_MAX : (uint32_t)us;
}

static int compare(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return x < y ? -1 : x > y;
}

void samples_sort(struct samples *samples)
{
	if (samples->len > 0)
		qsort(samples->v, samples->len, sizeof *samples->v, compare);
}
