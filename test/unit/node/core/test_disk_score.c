#include "node/core/health/disk_score.h"

#include <criterion/criterion.h>

/* Returns how often the verdict has changed. */
static unsigned run(struct disk_score *score, uint32_t for_ms, uint32_t own_ms,
		    uint32_t first_ms, uint32_t second_ms)
{
	const uint32_t peers[] = { first_ms, second_ms };
	unsigned changes = 0;

	for (uint32_t ms = 0; ms < for_ms; ms += DISK_STEP_MS) {
		bool before = score->sick;

		disk_score_step(score, own_ms, peers, 2);
		changes += before != score->sick;
	}
	return changes;
}

Test(disk_score, one_slow_disk_falls_sick_and_recovers)
{
	struct disk_score score = { 0 };

	cr_assert_eq(run(&score, DISK_SICK_AFTER_MS, 2000, 1, 5), 1);
	cr_assert_eq(score.peers_ms, 5);
	cr_assert_eq(run(&score, DISK_RECOVERY_MS - DISK_STEP_MS, 1, 1, 1), 0);
	cr_assert_eq(run(&score, DISK_STEP_MS, 1, 1, 1), 1);
}

Test(disk_score, shared_slowness_evicts_no_node)
{
	struct disk_score score = { 0 };

	cr_assert_eq(run(&score, 60000, 2000, 900, 1500), 0);
	cr_assert_eq(run(&score, 60000, 2000, 1, 1500), 0);
	cr_assert_eq(run(&score, 60000, 90000, 80000, 70000), 0);
	cr_assert_eq(run(&score, 60000, DISK_SLOW_MS - 1, 0, 0), 0);
}

Test(disk_score, one_fast_peer_is_enough_against_a_stall)
{
	struct disk_score score = { 0 };

	cr_assert_eq(run(&score, 60000, DISK_STALL_MS, 9000, 1), 1);
}

Test(disk_score, a_node_without_peers_is_never_sick)
{
	struct disk_score score = { 0 };

	for (unsigned i = 0; i < 100; i++)
		disk_score_step(&score, UINT32_MAX, NULL, 0);
	cr_assert_not(score.sick);
}

Test(disk_score, rare_hiccups_do_not_add_up_and_frequent_ones_do)
{
	struct disk_score score = { 0 };
	unsigned changes = 0;

	for (unsigned i = 0; i < 100; i++)
		changes += run(&score, 1000, 60000, 1, 1) +
			   run(&score, 3000, 1, 1, 1);
	cr_assert_eq(changes, 0);
	for (unsigned i = 0; i < 100; i++)
		changes += run(&score, 1000, 1000, 1, 1) +
			   run(&score, 1000, 1, 1, 1);
	cr_assert_eq(changes, 1);
}

Test(disk_score, a_disk_near_the_limit_stays_sick)
{
	struct disk_score score = { 0 };

	cr_assert_eq(run(&score, 60000, DISK_SLOW_MS, 1, 1), 1);
	cr_assert_eq(run(&score, 60000, DISK_SLOW_MS - 20, 1, 1), 0);
}

Test(disk_score, relapses_end_the_flapping_until_they_are_forgotten)
{
	struct disk_score score = { 0 };
	unsigned changes = 0;

	for (unsigned i = 0; i < 100; i++)
		changes += run(&score, 5000, 2000, 1, 1) +
			   run(&score, 30000, 1, 1, 1);
	cr_assert_eq(changes, 5);
	cr_assert_eq(run(&score, DISK_RELAPSE_MS, 1, 1, 1), 1);
	cr_assert_eq(run(&score, 5000, 2000, 1, 1), 1);
	cr_assert_eq(run(&score, DISK_RECOVERY_MS, 1, 1, 1), 1);
}

Test(disk_score, a_report_may_grow_but_not_shrink)
{
	struct disk_report report = { .latency_ms = 70000, .full = true };
	struct buf out = { 0 };

	disk_report_encode(&report, &out);
	for (size_t len = 0; len < out.len; len++)
		cr_assert_not(
			disk_report_decode(slice_of(out.data, len), &report));
	buf_add_str(&out, "later");
	cr_assert(disk_report_decode(buf_slice(&out), &report));
	cr_assert(report.latency_ms == 70000 && report.full && !report.sick);
	buf_fini(&out);
}
