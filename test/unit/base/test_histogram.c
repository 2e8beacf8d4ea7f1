/*
 * Buckets and percentiles of a histogram.
 */
#include <criterion/criterion.h>

#include "base/histogram.h"

Test(histogram, a_bound_belongs_to_its_bucket)
{
	cr_assert_eq(histogram_bucket(0), 0);
	for (unsigned i = 0; i < HISTOGRAM_BOUNDS; i++) {
		cr_assert_eq(histogram_bucket(histogram_bound_us(i)), i);
		cr_assert_eq(histogram_bucket(histogram_bound_us(i) + 1),
			     i + 1);
	}
	cr_assert_eq(histogram_bucket(UINT64_MAX), HISTOGRAM_BOUNDS);
}

Test(histogram, percentiles_are_interpolated_and_capped)
{
	struct histogram histogram = { 0 };

	cr_assert_eq(histogram_percentile_us(&histogram, 50), 0);
	histogram.buckets[histogram_bucket(1000)] = 80; /* above 500 */
	histogram.buckets[histogram_bucket(10000)] = 10;
	histogram.buckets[HISTOGRAM_BOUNDS] = 10;
	cr_assert_eq(histogram_percentile_us(&histogram, 40), 750);
	cr_assert_eq(histogram_percentile_us(&histogram, 85), 7500);
	cr_assert_eq(histogram_percentile_us(&histogram, 99), 10000000);
}

Test(histogram, a_difference_has_only_the_later_durations)
{
	const struct histogram earlier = { .buckets = { 5, 1 }, .sum_us = 400 };
	const struct histogram later = { .buckets = { 0, 2 }, .sum_us = 300 };
	struct histogram all = earlier;

	histogram_add(&all, &later);
	cr_assert_eq(histogram_count(&all), 8);
	histogram_subtract(&all, &earlier);
	cr_assert_arr_eq(&all, &later, sizeof(all));
}
