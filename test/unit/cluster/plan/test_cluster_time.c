/*
 * The cluster's time with wrong, missing and jumping clocks.
 */
#include <criterion/criterion.h>

#include "cluster/plan/cluster_time.h"

#define NOW 1800000000000ULL
#define HOUR 3600000ULL
#define WEEK (HOUR * 24 * 7)
#define YEAR (HOUR * 24 * 365)

/* The first clock is the node's own. */
#define READINGS(member_count, ...)                                            \
	((struct time_readings){ .clocks_ms = (uint64_t[]){ __VA_ARGS__ },     \
				 .count =                                      \
					 sizeof((uint64_t[]){ __VA_ARGS__ }) / \
					 sizeof(uint64_t),                     \
				 .members = (member_count),                    \
				 .hold_max_ms = WEEK })

static void expect(struct cluster_time *time, struct time_readings readings,
		   uint64_t now_ms, uint64_t expiry_ms)
{
	cluster_time_update(time, &readings);
	cr_assert_eq(time->now_ms, now_ms);
	cr_assert_eq(time->expiry_ms, expiry_ms);
}

Test(cluster_time, a_majority_decides)
{
	struct cluster_time time = { 0 };

	expect(&time, READINGS(3, NOW + YEAR), NOW + YEAR, 0);
	expect(&time, READINGS(3, NOW - YEAR, NOW), NOW, 0);
	expect(&time, READINGS(3, NOW + YEAR, NOW, NOW), NOW, NOW);
	expect(&time, READINGS(3, NOW - YEAR, NOW, NOW), NOW, NOW);
	expect(&time, READINGS(3, NOW + 5, NOW, NOW), NOW + 5, NOW);
	expect(&time, READINGS(3, NOW, NOW + YEAR, NOW + YEAR), NOW + YEAR,
	       NOW + YEAR);
}

Test(cluster_time, a_minority_that_is_cut_off_expires_nothing)
{
	struct cluster_time time = { .uptime_ms = HOUR };

	expect(&time, READINGS(5, NOW, NOW, NOW), NOW, NOW);
	expect(&time, READINGS(5, NOW + YEAR), NOW, NOW);
	expect(&time, READINGS(5, NOW + YEAR, NOW + YEAR), NOW + YEAR, NOW);
}

Test(cluster_time, with_expiry_only_an_administrator_accepts_a_jump)
{
	struct time_readings readings = READINGS(1, NOW + YEAR);
	struct cluster_time time = { .steady_ms = NOW, .held_ms = 2 * YEAR };

	readings.needs_accept = true;
	expect(&time, readings, NOW + YEAR, NOW);
	readings.accept = true;
	expect(&time, readings, NOW + YEAR, NOW + YEAR);
}

Test(cluster_time, with_expiry_a_jump_does_not_pass_for_downtime)
{
	struct time_readings readings = READINGS(1, NOW + HOUR);
	struct cluster_time time = { .steady_ms = NOW, .held_ms = YEAR };

	readings.needs_accept = true;
	expect(&time, readings, NOW + HOUR, NOW);
	cr_assert_not(cluster_time_has_jumped(&time));
}

Test(cluster_time, two_that_start_apart_follow_the_plausible_clock)
{
	struct cluster_time time = { .steady_ms = NOW - HOUR };

	expect(&time, READINGS(2, NOW + YEAR, NOW), NOW, NOW - HOUR);
	expect(&time, READINGS(2, NOW - YEAR, NOW), NOW, NOW - YEAR);
}

static void expect_held(uint64_t jump_ms, uint64_t held_ms, bool reported)
{
	struct cluster_time time = { .steady_ms = NOW };

	expect(&time, READINGS(1, NOW + jump_ms), NOW + jump_ms, NOW);
	cr_assert_eq(cluster_time_has_jumped(&time), reported);
	for (uint64_t ms = HOUR; ms <= held_ms; ms += HOUR) {
		uint64_t clock_ms = NOW + jump_ms + ms;
		struct time_readings readings = READINGS(1, clock_ms);

		readings.elapsed_ms = HOUR;
		expect(&time, readings, clock_ms,
		       ms < held_ms ? NOW + ms : clock_ms);
	}
	cr_assert(!cluster_time_has_jumped(&time));
}

Test(cluster_time, a_jump_that_lasts_is_accepted)
{
	expect_held(3 * HOUR, 3 * HOUR, false);
	expect_held(YEAR, WEEK, true);
}

Test(cluster_time, a_jump_of_the_monotonic_clock_is_no_elapsed_time)
{
	struct time_readings readings = READINGS(1, NOW + YEAR);
	struct cluster_time time = { 0 };

	expect(&time, READINGS(1, NOW), NOW, NOW);
	readings.elapsed_ms = YEAR;
	expect(&time, readings, NOW + YEAR, NOW);
}
