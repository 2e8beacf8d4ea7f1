/*
 * The schedule of `backup prune --thin`.
 */
#include <criterion/criterion.h>

#include "backup/thin.h"

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)
#define NOW_MS (20000 * DAY_MS)
#define THEN_MS (NOW_MS - 2 * DAY_MS) /* the start of an hour */

static struct thin_snapshot taken_at(uint64_t time_ms)
{
	return (struct thin_snapshot){ .named_ms = time_ms,
				       .stored_ms = time_ms + 5000,
				       .complete = true };
}

Test(thin, a_backdated_snapshot_pushes_out_no_real_one)
{
	struct thin_snapshot all[] = {
		{ .named_ms = THEN_MS, .stored_ms = NOW_MS, .complete = true },
		taken_at(THEN_MS + MINUTE_MS),
		taken_at(THEN_MS + 2 * MINUTE_MS),
	};

	thin_choose(all, 3, NOW_MS, 30 * DAY_MS);
	cr_assert(!all[0].stays && all[1].stays && !all[2].stays);
}

Test(thin, a_snapshot_from_the_future_counts_when_it_was_stored)
{
	struct thin_snapshot all[] = {
		taken_at(THEN_MS + MINUTE_MS),
		{ .named_ms = THEN_MS,
		  .stored_ms = THEN_MS - 40 * DAY_MS,
		  .complete = true },
	};

	thin_choose(all, 2, NOW_MS, 30 * DAY_MS);
	cr_assert(all[0].stays && !all[1].stays);
}

Test(thin, a_complete_snapshot_is_preferred)
{
	struct thin_snapshot all[] = {
		taken_at(THEN_MS),
		taken_at(THEN_MS + MINUTE_MS),
		taken_at(THEN_MS + HOUR_MS),
	};

	all[0].complete = all[2].complete = false;
	thin_choose(all, 3, NOW_MS, 30 * DAY_MS);
	cr_assert(!all[0].stays && all[1].stays && all[2].stays);
}

Test(thin, daily_runs_leave_no_week_empty)
{
	struct thin_snapshot all[100 * 24];
	size_t count = 0;

	for (uint64_t hour = 0; hour < 100 * 24; hour++) {
		uint64_t now_ms = NOW_MS + hour * HOUR_MS;
		size_t kept = 0;

		all[count++] = taken_at(now_ms);
		if (hour % 24 != 23)
			continue;
		thin_choose(all, count, now_ms, 90 * DAY_MS);
		for (size_t i = 0; i < count; i++)
			if (all[i].stays)
				all[kept++] = all[i];
		count = kept;
	}
	cr_assert_leq(all[0].named_ms, NOW_MS + 17 * DAY_MS);
	for (size_t i = 1; i < count; i++)
		cr_assert_leq(all[i].named_ms - all[i - 1].named_ms,
			      7 * DAY_MS);
	cr_assert_leq(count, 7 * 24 + 23 + 9 + 3);
}
