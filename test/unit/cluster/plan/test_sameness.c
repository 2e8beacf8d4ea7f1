/*
 * Who is wrong, if replicas have hashed different states.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "cluster/plan/sameness.h"

#define REPLICAS 5

/*
 * A letter for each replica: what the scrub has found there. Small ones are of
 * voters, large ones of standbys; '-': it is not heard, '!': parked, '0': not
 * scrubbed yet, '<': it has the result of an earlier round (voters all). And
 * what is thought of them: (g)ood, (w)rong, (d)isputed, '.' unknown.
 */
static const struct row {
	const char *found;
	const char *want;
} rows[] = {
	{ "aaa", "ggg" },
	{ "aab", "ggw" },
	{ "baa", "wgg" },
	{ "abc", "ddd" }, /* any two of them may be wrong */
	{ "aaabb", "gggww" },
	{ "aaabc", "gggww" },
	{ "aabbc", "ddddd" },
	/* the rest would be no majority without it */
	{ "ab-", "dd." },
	{ "ab!", "dd." },
	{ "aa-", "gg." },
	{ "aaAb-", "dddd." },
	/* who has not ended the round may decide */
	{ "ab0", "..." },
	{ "ab<", "..." },
	{ "aa0", "gg." },
	{ "a<<", ".gg" },
	/* standbys have no vote, but may be wrong */
	{ "aaaAB", "ggggw" },
	{ "aabAA", "ggwgg" },
	{ "aA", "gg" },
	{ "aB", "dd" },
	{ "aBB", "ddd" },
	{ "aAB", "ggw" },
	/* nobody to compare it with */
	{ "a", "." },
	{ "a--", "..." },
	{ "000", "..." },
};

static struct plan_replica replica_of(char letter)
{
	bool is_standby = letter >= 'A' && letter <= 'Z';

	return (struct plan_replica){
		.vote = is_standby ? PLAN_VOTE_STANDBY : PLAN_VOTE_VOTER,
		.open = letter != '-',
		.parked = letter == '!',
		.scrub_index = letter == '0'   ? 0
			       : letter == '<' ? 10
					       : 20,
		.scrub_hash = (uint64_t)(letter | 32),
	};
}

static char letter_of(enum sameness sameness)
{
	return sameness == SAMENESS_UNKNOWN ? '.' : *sameness_name(sameness);
}

static void expect_row(const struct row *row, uint64_t leader, char instead)
{
	struct plan_replica replicas[REPLICAS];
	struct plan_group group = { .replicas = replicas, .leader = leader };

	while (row->found[group.replica_count]) {
		replicas[group.replica_count] =
			replica_of(row->found[group.replica_count]);
		group.replica_count++;
	}
	for (unsigned i = 0; i < group.replica_count; i++) {
		char got = letter_of(sameness_of(&group, &replicas[i]));
		char want = instead ? instead : row->want[i];

		cr_expect_eq(got, want, "%s: %u is %c, not %c", row->found, i,
			     got, want);
	}
}

Test(sameness, the_majority_is_right)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		expect_row(&rows[i], 1, 0);
}

Test(sameness, without_a_leader_nobody_knows_who_votes)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		expect_row(&rows[i], 0, '.');
}

#ifdef ENABLE_FAULTS

Test(sameness, M58_hashes_are_compared)
{
	static const struct row odd = { "aab", "ggg" };

	expect_row(&rows[1], 1, 0);
	fault_set_mutant("M58");
	expect_row(&odd, 1, 0);
	fault_set_mutant(NULL);
}

#endif

/* ---- making anew ---- */

Test(sameness, what_is_wrong_again_and_again_stays)
{
	struct sameness_past past = { 0 };

	cr_expect(sameness_condemns(&past, SAMENESS_WRONG, 10));
	cr_expect(
		sameness_condemns(&past, SAMENESS_WRONG, 10)); /* told again */
	cr_expect_not(sameness_condemns(&past, SAMENESS_UNKNOWN, 0));
	cr_expect_not(sameness_condemns(&past, SAMENESS_GOOD, 10)); /* copied */
	cr_expect(sameness_condemns(&past, SAMENESS_WRONG, 20));
	cr_expect_not(sameness_condemns(&past, SAMENESS_WRONG, 30));
	cr_expect_not(sameness_condemns(&past, SAMENESS_WRONG, 40));
}

Test(sameness, what_was_good_in_between_is_made_anew)
{
	struct sameness_past past = { 0 };

	for (uint64_t index = 10; index < 100; index += 20) {
		cr_expect(sameness_condemns(&past, SAMENESS_WRONG, index));
		cr_expect_not(
			sameness_condemns(&past, SAMENESS_GOOD, index + 10));
	}
}
