/*
 * When a thread polls before it sleeps.
 */
#include <criterion/criterion.h>

#include "io/clock.h"
#include "io/spin.h"

#define SHORT_US (SPIN_LONG_US + SPIN_MARGIN_US)

static struct spin under_load(void)
{
	struct spin spin = { .kind = SPIN_LONG };

	for (unsigned i = 0; i < 1000; i++)
		spin_waited(&spin, SHORT_US);
	return spin;
}

Test(spin, begins_after_a_run_of_short_waits)
{
	struct spin spin = { .kind = SPIN_LONG };

	for (unsigned i = 0; i < SPIN_WAITS; i++) {
		cr_expect_not(spin_is_due(&spin, 0));
		spin_waited(&spin, 10);
	}
	cr_expect(spin_is_due(&spin, 0));
}

Test(spin, a_session_loop_needs_shorter_waits)
{
	struct spin spin = { .kind = SPIN_BRIEFLY };

	for (unsigned i = 0; i < SPIN_WAITS; i++)
		spin_waited(&spin, SHORT_US);
	cr_expect_not(spin_is_due(&spin, 0));
	for (unsigned i = 0; i < SPIN_WAITS; i++)
		spin_waited(&spin, SPIN_BRIEF_US + SPIN_MARGIN_US);
	cr_expect(spin_is_due(&spin, 0));
}

/* Heartbeats and single commands cause a few short waits, then a long one. */
Test(spin, an_almost_idle_loop_never_polls)
{
	struct spin spin = { .kind = SPIN_LONG };

	for (unsigned i = 0; i < 1000; i++) {
		spin_waited(&spin, i % 4 ? 10 : 50000);
		cr_assert_not(spin_is_due(&spin, 0));
	}
}

Test(spin, survives_one_long_wait_but_not_three)
{
	struct spin spin = under_load();

	spin_waited(&spin, SHORT_US + 1);
	cr_expect(spin_is_due(&spin, 0));
	spin_waited(&spin, SHORT_US + 1);
	spin_waited(&spin, SHORT_US + 1);
	cr_expect_not(spin_is_due(&spin, 0));
}

Test(spin, sleeps_without_a_rest_when_the_core_is_shared)
{
	struct spin spin = under_load();

	cr_expect(spin_yielded(&spin, 0, SPIN_ALONE_US));
	cr_expect_not(spin_yielded(&spin, 0, SPIN_ALONE_US + 1));
	cr_expect_not(spin_yielded(&spin, 0, SPIN_BUSY_US));
	cr_expect(spin_is_due(&spin, SPIN_BUSY_US));
}

Test(spin, rests_when_another_thread_needs_the_core)
{
	struct spin spin = under_load();

	cr_expect_not(spin_yielded(&spin, 1000, 4000));
	cr_expect_not(spin_is_due(&spin, 3999 + 3000 * SPIN_REST_TIMES));
	cr_expect(spin_is_due(&spin, 4000 + 3000 * SPIN_REST_TIMES));
}

Test(spin, a_lone_stall_causes_no_rest_but_a_second_one_does)
{
	struct spin spin = under_load();

	for (unsigned i = 0; i < SPIN_CALM_YIELDS; i++)
		cr_assert(spin_yielded(&spin, i, i + 1));
	cr_expect_not(spin_yielded(&spin, 1000, 4000));
	cr_expect(spin_is_due(&spin, 4000));
	cr_expect(spin_yielded(&spin, 4000, 4001));
	cr_expect_not(spin_yielded(&spin, 5000, 8000));
	cr_expect_not(spin_is_due(&spin, 8000));
}

Test(spin, a_suspended_process_rests_for_a_bounded_time)
{
	const uint64_t hour_us = UINT64_C(3600000000);
	struct spin spin = under_load();

	cr_expect_not(spin_yielded(&spin, 0, hour_us));
	cr_expect(spin_is_due(&spin, hour_us + SPIN_REST_MAX_US));
}

static bool count_down(void *left)
{
	return (*(uint64_t *)left)-- == 0;
}

Test(spin, polling_ends_when_ready_or_out_of_time)
{
	struct spin spin = under_load();
	uint64_t left = 0;

	cr_expect(spin_poll(&spin, io_clock_us(), count_down, &left));
	left = UINT64_MAX;
	cr_expect_not(spin_poll(&spin, io_clock_us(), count_down, &left));
}
