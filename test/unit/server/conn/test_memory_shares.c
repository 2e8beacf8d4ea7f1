/*
 * What one user may hold, and that other users are not affected.
 */
#include <criterion/criterion.h>

#include "server/conn/memory_shares.h"

#define JOHN 1
#define JANE 2

Test(memory_shares, a_user_holds_few_structures)
{
	struct memory_shares *shares = memory_shares_new();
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
	struct memory_shares *shares = memory_shares_new();
	struct memory_ticket large = { 0 };
	struct memory_ticket small = { 0 };
	struct memory_ticket other = { 0 };

	cr_expect(memory_shares_set_bytes(shares, &large, JOHN, all));
	cr_expect(memory_shares_set_bytes(shares, &other, JANE, all));
	cr_expect(memory_shares_set_bytes(shares, &small, JOHN,
					  MEMORY_ALLOWANCE));
	cr_expect_not(memory_shares_set_bytes(shares, &small, JOHN,
					      MEMORY_ALLOWANCE + 2));
	cr_expect(memory_shares_set_bytes(shares, &large, JOHN, all - 1));

	memory_shares_set_bytes(shares, &large, JOHN, 0);
	cr_expect(memory_shares_set_bytes(shares, &small, JOHN, all));

	memory_shares_set_bytes(shares, &small, JOHN, 0);
	memory_shares_set_bytes(shares, &other, JANE, 0);
	memory_shares_free(&shares);
}
