/*
 * What one user may hold, and that other users are not affected.
 */
#include <criterion/criterion.h>

#include "server/core/conn/memory_shares.h"

#define JOHN 1
#define JANE 2
#define ANN 3
#define MIB ((size_t)1 << 20)

static struct memory_ticket *evicted;
static struct memory_read *granted;

static void evict(struct memory_ticket *ticket)
{
	cr_assert_null(evicted);
	evicted = ticket;
}

static void grant(struct memory_read *read)
{
	granted = read;
}

static bool fits(struct memory_shares *shares, struct memory_ticket *ticket,
		 uint64_t user_id, size_t bytes)
{
	ticket->evict = evict;
	return memory_shares_set_bytes(shares, ticket, user_id, bytes) ==
	       MEMORY_FITS;
}

Test(memory_shares, a_user_holds_few_structures)
{
	struct memory_shares *shares = memory_shares_new(UINT64_MAX);
	struct memory_ticket held[MEMORY_STRUCTURES_PER_USER] = { 0 };
	struct memory_ticket late = { 0 };
	struct memory_ticket other = { 0 };

	for (size_t i = 0; i < MEMORY_STRUCTURES_PER_USER; i++)
		cr_assert(memory_shares_take_structure(shares, &held[i], JOHN));
	cr_expect(memory_shares_take_structure(shares, &held[0], JOHN));
	cr_expect_not(memory_shares_take_structure(shares, &late, JOHN));
	cr_expect(memory_shares_take_structure(shares, &other, JANE));

	memory_shares_drop_structure(shares, &late);
	memory_shares_drop_structure(shares, &other);
	cr_expect_not(memory_shares_take_structure(shares, &late, JOHN));
	memory_shares_drop_structure(shares, &held[0]);
	cr_expect(memory_shares_take_structure(shares, &late, JOHN));

	memory_shares_drop_structure(shares, &late);
	for (size_t i = 0; i < MEMORY_STRUCTURES_PER_USER; i++)
		memory_shares_drop_structure(shares, &held[i]);
	memory_shares_free(&shares);
}

Test(memory_shares, only_growth_above_the_limit_is_refused)
{
	const size_t all = MEMORY_ALLOWANCE + MEMORY_PER_USER;
	struct memory_shares *shares = memory_shares_new(UINT64_MAX);
	struct memory_ticket large = { 0 };
	struct memory_ticket small = { 0 };
	struct memory_ticket other = { 0 };

	cr_expect(fits(shares, &large, JOHN, all));
	cr_expect(fits(shares, &other, JANE, all));
	cr_expect(fits(shares, &small, JOHN, MEMORY_ALLOWANCE));
	cr_expect_not(fits(shares, &small, JOHN, MEMORY_ALLOWANCE + 2));
	cr_expect(fits(shares, &large, JOHN, all - 1));

	memory_shares_set_bytes(shares, &large, JOHN, 0);
	cr_expect(fits(shares, &small, JOHN, all));

	memory_shares_set_bytes(shares, &small, JOHN, 0);
	memory_shares_set_bytes(shares, &other, JANE, 0);
	memory_shares_free(&shares);
}

Test(memory_shares, the_heaviest_user_pays_for_the_budget)
{
	struct memory_shares *shares = memory_shares_new(100 * MIB);
	struct memory_ticket held[4] = { 0 };

	cr_expect(fits(shares, &held[0], JOHN, 25 * MIB));
	cr_expect(fits(shares, &held[1], JOHN, 35 * MIB));
	cr_expect(fits(shares, &held[2], JANE, 40 * MIB));
	cr_expect_not(fits(shares, &held[0], JOHN, 26 * MIB));
	cr_expect_null(evicted);
	cr_expect(fits(shares, &held[3], ANN, MIB));
	cr_expect_eq(evicted, &held[1]);
	/* Until that is freed, it evicts no other and john cannot grow. */
	cr_expect(fits(shares, &held[3], ANN, 2 * MIB));
	cr_expect_not(fits(shares, &held[0], JOHN, 27 * MIB));
	cr_expect_eq(memory_shares_stats(shares).used, 104 * MIB);
	for (unsigned i = 0; i < 4; i++)
		memory_shares_set_bytes(shares, &held[i], 0, 0);
	cr_expect_eq(memory_shares_stats(shares).used, 0);
	memory_shares_free(&shares);
}

Test(memory_shares, only_further_reads_of_a_user_wait)
{
	struct memory_shares *shares = memory_shares_new(MEMORY_PER_TURN);
	struct memory_read reads[4] = { [3] = { .granted = grant } };

	cr_expect(memory_shares_begin_read(shares, &reads[0], JOHN));
	cr_expect(memory_shares_begin_read(shares, &reads[1], JOHN));
	cr_expect(memory_shares_begin_read(shares, &reads[2], JANE));
	cr_expect_not(memory_shares_begin_read(shares, &reads[3], JANE));
	memory_shares_end_read(shares, &reads[2]);
	cr_expect_eq(granted, &reads[3]);
	memory_shares_end_read(shares, &reads[3]);
	memory_shares_end_read(shares, &reads[1]);
	memory_shares_end_read(shares, &reads[0]);
	memory_shares_free(&shares);
}

Test(memory_spare, reservations_are_bounded_for_a_user_and_for_the_node)
{
	struct memory_shares *table = memory_shares_new(1600);
	struct memory_ticket readers[6] = { 0 };

	cr_expect_eq(memory_shares_spare(table), 400);
	cr_expect_eq(memory_shares_reserve(table, &readers[0], 1, 70), 70);
	cr_expect_eq(memory_shares_reserve(table, &readers[1], 1, 70), 30);
	for (unsigned i = 2; i < 6; i++)
		cr_expect_eq(memory_shares_reserve(table, &readers[i], i, 500),
			     i < 5 ? 100 : 0);
	for (unsigned i = 0; i < 6; i++)
		memory_shares_reserve(table, &readers[i], i, 0);
	memory_shares_free(&table);
}
