/*
 * When a certificate is ordered.
 */
#include <criterion/criterion.h>

#include "server/certificate/schedule.h"

#define MINUTE_MS (60 * 1000ull)
#define DAY_MS (24 * 60 * MINUTE_MS)
#define NOW_MS (20000 * DAY_MS)

static uint64_t next_ms(struct acme_schedule *schedule, uint64_t now_ms)
{
	acme_schedule_plan(schedule, now_ms, false);
	return schedule->next_ms;
}

/* It has just got a certificate for 90 days, which began at `starts_ms`. */
static struct acme_schedule issued(uint64_t starts_ms)
{
	struct acme_schedule schedule = {
		.order = "a",
		.authority = "ca",
		.record = { .exists = true,
			    .order = "a",
			    .starts_ms = starts_ms,
			    .expires_ms = starts_ms + 90 * DAY_MS },
	};

	acme_schedule_begin(&schedule, "n1", NOW_MS);
	acme_attempt_succeed(&schedule.attempt, NOW_MS, &schedule.record, "");
	return schedule;
}

Test(acme_schedule, renewal_begins_when_a_third_is_left)
{
	struct acme_schedule schedule = issued(NOW_MS);

	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + 60 * DAY_MS);
	cr_assert(!schedule.is_due);
}

Test(acme_schedule, a_new_certificate_that_seems_old_is_kept_for_a_day)
{
	struct acme_schedule schedule = issued(NOW_MS - 80 * DAY_MS);

	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + DAY_MS);
}

Test(acme_schedule, other_names_or_a_lost_key_need_an_order_soon)
{
	struct acme_schedule schedule = issued(NOW_MS);

	acme_schedule_plan(&schedule, NOW_MS, true);
	cr_assert_eq(schedule.next_ms, NOW_MS + 5 * MINUTE_MS);
	schedule.order[0] = 'b';
	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + 5 * MINUTE_MS);
}

Test(acme_schedule, the_wait_doubles_also_if_orders_are_cut_off)
{
	static const uint64_t minutes[] = { 5,   10,  20,  40, 80,
					    160, 320, 360, 360 };
	struct acme_schedule schedule = { .order = "a", .authority = "ca" };
	uint64_t now_ms = NOW_MS;

	for (size_t i = 0; i < ARRAY_LEN(minutes); i++) {
		acme_schedule_begin(&schedule, "n1", now_ms);
		if (i % 2)
			acme_attempt_fail(&schedule.attempt, now_ms, "no", 0);
		cr_assert_eq(next_ms(&schedule, now_ms),
			     now_ms + minutes[i] * MINUTE_MS);
		cr_assert_eq(schedule.is_running, i % 2 == 0);
		now_ms = schedule.next_ms;
	}
}

Test(acme_schedule, retry_after_counts_for_its_authority_and_names)
{
	struct acme_schedule schedule = { .order = "a", .authority = "ca" };

	acme_schedule_begin(&schedule, "n1", NOW_MS);
	acme_attempt_fail(&schedule.attempt, NOW_MS, "no", 2 * DAY_MS);
	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + 2 * DAY_MS);
	schedule.order[0] = 'b';
	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + 60 * MINUTE_MS);
	schedule.authority[0] = 'x';
	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + 5 * MINUTE_MS);
}

Test(acme_schedule, an_attempt_from_the_future_delays_nothing)
{
	struct acme_schedule schedule = { .order = "a", .authority = "ca" };

	acme_schedule_begin(&schedule, "n1", NOW_MS + 400 * DAY_MS);
	cr_assert_leq(next_ms(&schedule, NOW_MS), NOW_MS);
}

Test(acme_schedule, certificates_that_are_issued_and_lost_are_rationed)
{
	struct acme_schedule schedule = { .order = "a", .authority = "ca" };
	uint64_t now_ms = NOW_MS;
	unsigned count = 0;

	for (; now_ms < NOW_MS + DAY_MS; now_ms = next_ms(&schedule, now_ms)) {
		acme_schedule_begin(&schedule, "n1", now_ms);
		acme_attempt_charge(&schedule.attempt, now_ms);
		count++;
	}
	cr_assert_eq(count, 4);
	cr_assert(schedule.is_over_budget);
	cr_assert_eq(now_ms, NOW_MS + DAY_MS * 3 / 2);
	acme_attempt_request(&schedule.attempt, NOW_MS + DAY_MS);
	cr_assert_eq(next_ms(&schedule, NOW_MS + DAY_MS), NOW_MS + DAY_MS);
}

static char directory[] = "https://ca.test/", a[] = "a.test", b[] = "b.test";
static char *names[] = { a, b };
static const struct settings_acme both = { .directory = directory,
					   .names = { names, 2 } };

static enum acme_omission omit(struct acme_schedule *schedule,
			       acme_names invalid, uint64_t day)
{
	acme_schedule_plan(schedule, NOW_MS + day * DAY_MS, false);
	return acme_schedule_omit(schedule, &both, invalid,
				  NOW_MS + day * DAY_MS);
}

Test(acme_schedule, a_name_is_dropped_after_three_days_or_near_the_expiry)
{
	struct acme_schedule schedule = issued(NOW_MS);

	schedule.covered = 3;
	cr_assert_eq(omit(&schedule, 1, 60), ACME_OMIT_LATER);
	cr_assert_eq(omit(&schedule, 2, 63), ACME_OMIT_LATER);
	cr_assert_eq(omit(&schedule, 2, 65), ACME_OMIT_LATER);
	cr_assert_eq(omit(&schedule, 2, 66), ACME_OMIT);
	cr_assert_eq(omit(&schedule, 3, 87), ACME_OMIT_USELESS);
	cr_assert_eq(omit(&schedule, 1, 88), ACME_OMIT);
}

Test(acme_schedule, a_missing_name_is_tried_daily_and_costs_no_certificate)
{
	struct acme_schedule schedule = issued(NOW_MS);
	uint64_t now_ms = NOW_MS;

	schedule.covered = 1;
	schedule.is_partial = true;
	for (int i = 0; i < 8; i++) {
		now_ms = next_ms(&schedule, now_ms);
		cr_assert_lt(now_ms, NOW_MS + DAY_MS);
		acme_schedule_begin(&schedule, "n1", now_ms);
		cr_assert_eq(omit(&schedule, 2, 0), ACME_OMIT_USELESS);
		acme_attempt_fail(&schedule.attempt, now_ms, "no", 0);
	}
	cr_assert_eq(next_ms(&schedule, now_ms), now_ms + DAY_MS);
	cr_assert_eq(omit(&schedule, 2, 60), ACME_OMIT);
}

Test(acme_schedule, advice_moves_the_renewal_and_outlasts_failures)
{
	struct acme_schedule schedule = issued(NOW_MS);
	struct acme_advice *advice = &schedule.advice;
	struct acme_order inquiry = { .outcome = ACME_ADVISED,
				      .window_start_ms = NOW_MS + 10 * DAY_MS,
				      .window_end_ms = NOW_MS + 12 * DAY_MS,
				      .retry_after_ms = 1000 };

	acme_advice_end(advice, &inquiry, NOW_MS, 3 * DAY_MS);
	cr_assert_eq(advice->ask_ms, NOW_MS + MINUTE_MS);
	inquiry.retry_after_ms = 9 * DAY_MS;
	acme_advice_end(advice, &inquiry, NOW_MS, 0);
	cr_assert_eq(advice->ask_ms, NOW_MS + DAY_MS);
	for (unsigned i = 0; i < 3; i++) {
		acme_advice_begin(advice, NOW_MS);
		acme_advice_end(advice,
				&(struct acme_order){ .outcome = ACME_FAILED,
						      .may_pass = true },
				NOW_MS, 0);
		cr_assert_eq(advice->ask_ms, NOW_MS + (MINUTE_MS << i));
	}
	acme_advice_end(advice, &(struct acme_order){ .outcome = ACME_FAILED },
			NOW_MS, 0);
	cr_assert_eq(advice->ask_ms, NOW_MS + DAY_MS / 4);
	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + 11 * DAY_MS);
	advice->renew_ms = NOW_MS + 100 * DAY_MS;
	cr_assert_eq(next_ms(&schedule, NOW_MS), NOW_MS + 135 * DAY_MS / 2);
}
