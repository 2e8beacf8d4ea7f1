/*
 * Comparing the histories of two replicas.
 */
#include <criterion/criterion.h>

#include "raft/apply/history.h"

static enum history_verdict verdict_on(struct history_term other)
{
	struct history_term terms[] = { { 2, 5, 9, 22 }, { 4, 11, 20, 44 } };
	const struct history history = { terms, 2 };

	return history_compare(&history, &other);
}

#define VERDICT(...) verdict_on((struct history_term){ __VA_ARGS__ })

Test(history, a_replica_that_is_behind_agrees)
{
	cr_expect_eq(VERDICT(2, 5, 7, 22), HISTORY_AGREES);
	cr_expect_eq(VERDICT(2, 5, 9, 22), HISTORY_AGREES);
	cr_expect_eq(VERDICT(4, 11, 20, 44), HISTORY_AGREES);
}

Test(history, a_replica_that_is_ahead_is_undecided)
{
	cr_expect_eq(VERDICT(4, 11, 21, 44), HISTORY_UNDECIDED);
	cr_expect_eq(VERDICT(5, 22, 22, 55), HISTORY_UNDECIDED);
}

Test(history, other_entries_diverge)
{
	cr_expect_eq(VERDICT(2, 5, 10, 22), HISTORY_DIVERGES, "one entry more");
	cr_expect_eq(VERDICT(4, 11, 20, 45), HISTORY_DIVERGES, "same position");
	cr_expect_eq(VERDICT(3, 11, 11, 33), HISTORY_DIVERGES, "unknown term");
	cr_expect_eq(VERDICT(1, 5, 5, 11), HISTORY_DIVERGES, "earlier term");
	cr_expect_eq(VERDICT(5, 20, 30, 55), HISTORY_DIVERGES, "later term");
}

Test(history, a_forgotten_term_is_no_divergence)
{
	const struct history_term oldest = { 1, 1, 1, 1 };
	struct history history = { 0 };

	for (uint64_t n = 1; n <= HISTORY_TERMS_MAX + 1; n++)
		history_add(&history, &(struct history_term){ n, n, n, n });
	cr_expect_eq(history.count, HISTORY_TERMS_MAX);
	cr_expect_eq(history.terms[0].term, 2);
	cr_expect_eq(history_compare(&history, &oldest), HISTORY_AGREES);
	history_fini(&history);
}
