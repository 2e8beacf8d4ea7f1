/*
 * The buckets of a histogram, and arithmetic on them (histogram.h).
 */
#include "base/histogram.h"

#include "base/panic.h"

static const uint64_t bounds_us[HISTOGRAM_BOUNDS] = {
	100,   250,    500,    1000,   2500,    5000,    10000,   25000,
	50000, 100000, 250000, 500000, 1000000, 2500000, 5000000, 10000000,
};

uint64_t histogram_bound_us(unsigned bucket)
{
	MUST(bucket < HISTOGRAM_BOUNDS);
	return bounds_us[bucket];
}

unsigned histogram_bucket(uint64_t us)
{
	unsigned bucket = 0;

	while (bucket < HISTOGRAM_BOUNDS && us > bounds_us[bucket])
		bucket++;
	return bucket;
}

uint64_t histogram_count(const struct histogram *histogram)
{
	uint64_t count = 0;

	for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++)
		count += histogram->buckets[i];
	return count;
}

void histogram_add(struct histogram *histogram, const struct histogram *other)
{
	for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++)
		histogram->buckets[i] += other->buckets[i];
	histogram->sum_us += other->sum_us;
}

void histogram_subtract(struct histogram *histogram,
			const struct histogram *earlier)
{
	for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++)
		histogram->buckets[i] -= earlier->buckets[i];
	histogram->sum_us -= earlier->sum_us;
}

uint64_t histogram_percentile_us(const struct histogram *histogram,
				 unsigned percent)
{
	double rank = (double)histogram_count(histogram) * percent / 100;
	uint64_t lower_us = 0;

	if (rank <= 0)
		return 0;
	for (unsigned i = 0; i < HISTOGRAM_BOUNDS; i++) {
		double here = (double)histogram->buckets[i];
		double width_us = (double)(bounds_us[i] - lower_us);

		if (rank <= here)
			return lower_us + (uint64_t)(width_us * rank / here);
		rank -= here;
		lower_us = bounds_us[i];
	}
	return lower_us;
}
