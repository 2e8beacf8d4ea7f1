#include <criterion/criterion.h>

#include "node/jobs/copies.h"

#define HOUR_MS (3600ull * 1000)

static bool see(struct copies_seen *seen, uint32_t group, uint64_t turn,
		uint64_t now_ms)
{
	struct op_id copy = { .proposer = (uint64_t)7 << 32 | 20,
			      .turn = turn };

	return copies_see(seen, group, &copy, now_ms);
}

Test(copies, are_abandoned_when_they_were_seen_for_an_hour)
{
	struct copies_seen seen = { 0 };

	cr_assert_not(see(&seen, 1, 1, 5));
	copies_seen_all(&seen, 1);
	cr_assert_not(see(&seen, 1, 1, 5 + HOUR_MS));
	copies_seen_all(&seen, 1);
	cr_assert(see(&seen, 1, 1, 6 + HOUR_MS));
}

Test(copies, of_one_mailbox_that_follow_each_other_are_not_old)
{
	struct copies_seen seen = { 0 };

	for (unsigned i = 1; i < 10; i++) {
		cr_assert_not(see(&seen, 1, i, i * HOUR_MS));
		copies_seen_all(&seen, 1);
		cr_assert_eq(seen.count, 1);
	}
}

/* Operations of two groups may have the same id. */
Test(copies, of_two_groups_are_two)
{
	struct copies_seen seen = { 0 };

	cr_assert_not(see(&seen, 1, 1, 0));
	cr_assert_not(see(&seen, 2, 1, 2 * HOUR_MS));
	copies_seen_all(&seen, 1);
	copies_seen_all(&seen, 1);
	cr_assert_eq(seen.count, 1);
	cr_assert(see(&seen, 2, 1, 4 * HOUR_MS));
	cr_assert_not(see(&seen, 1, 1, 2 * HOUR_MS));
}

Test(copies, beyond_the_maximum_have_their_turn_later)
{
	struct copies_seen seen = { 0 };

	for (unsigned i = 0; i <= COPIES_SEEN_MAX; i++)
		cr_assert_not(see(&seen, 1, i + 1, 0));
	cr_assert_eq(seen.count, COPIES_SEEN_MAX);
	copies_seen_all(&seen, 1);
	copies_seen_all(&seen, 1); /* a look that finds none */
	cr_assert_eq(seen.count, 0);
	cr_assert_not(see(&seen, 1, COPIES_SEEN_MAX + 1, 2 * HOUR_MS));
	cr_assert(see(&seen, 1, COPIES_SEEN_MAX + 1, 4 * HOUR_MS));
}
