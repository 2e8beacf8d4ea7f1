/* What the load drivers share: errors, time, arguments and latency samples. */
#ifndef BENCH_COMMON_H
#define BENCH_COMMON_H

#include <stddef.h>
#include <stdint.h>

/* Latencies in microseconds. */
struct samples {
	uint32_t *v;
	size_t len, cap;
};

/* Prints the message and exits with status 2. */
void die(const char *fmt, ...) __attribute__((noreturn, format(printf, 1, 2)));

/* Monotonic time. */
uint64_t now_ns(void);

/* The value of the argument `name`; dies unless it is a number in range. */
long parse_integer(const char *name, const char *text, long min, long max);
double parse_seconds(const char *name, const char *text);

/* calloc and realloc that die when memory runs out. */
void *must_calloc(size_t count, size_t size);
void *must_realloc(void *old, size_t size);

void samples_add(struct samples *samples, uint64_t ns);
void samples_sort(struct samples *samples);

#endif
