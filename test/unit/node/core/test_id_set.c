#include <criterion/criterion.h>

#include "node/core/id_set.h"

Test(id_set, ids_of_ranges_far_apart_take_little_memory)
{
	const uint64_t firsts[] = { 1ULL << 49, 0, UINT64_MAX - 9999, 50000 };
	struct id_set set = { 0 };

	cr_assert_not(id_set_has(&set, 0));
	for (size_t range = 0; range < 4; range++)
		for (uint64_t i = 10000; i-- > 0;)
			if (i % 3 == 0)
				id_set_add(&set, firsts[range] + i);
	for (size_t range = 0; range < 4; range++)
		for (uint64_t i = 0; i < 10000; i++)
			cr_assert_eq(id_set_has(&set, firsts[range] + i),
				     i % 3 == 0);
	cr_assert_not(id_set_has(&set, 1ULL << 48));
	cr_assert_lt(set.blocks.len, 8192);
	id_set_fini(&set);
}
