/*
 * A histogram of durations with fixed buckets, from 0.1 ms to 10 s.
 */
#ifndef BASE_HISTOGRAM_H
#define BASE_HISTOGRAM_H

#include <stdint.h>

#define HISTOGRAM_BOUNDS 16
#define HISTOGRAM_BUCKETS (HISTOGRAM_BOUNDS + 1) /* the last has no bound */

/* Zeroed: empty. */
struct histogram {
	uint64_t buckets[HISTOGRAM_BUCKETS]; /* not cumulative */
	uint64_t sum_us;
};

/* The longest duration of a bucket below HISTOGRAM_BOUNDS. */
uint64_t histogram_bound_us(unsigned bucket);

/* The bucket that counts this duration. */
unsigned histogram_bucket(uint64_t us);

/* The number of durations in it. */
uint64_t histogram_count(const struct histogram *histogram);

/* Adds the durations of `other`. */
void histogram_add(struct histogram *histogram, const struct histogram *other);

/* Leaves what was counted since `earlier`, an older copy of it. */
void histogram_subtract(struct histogram *histogram,
			const struct histogram *earlier);

/*
 * Estimates a percentile as Prometheus does: by linear interpolation within its
 * bucket, and at most the highest bound. 0 for an empty histogram.
 */
uint64_t histogram_percentile_us(const struct histogram *histogram,
				 unsigned percent);

#endif
