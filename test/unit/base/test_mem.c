/*
 * The heap: sizes of 0, products that overflow, copies.
 */
#include "base/mem.h"

#include <signal.h>
#include <string.h>

#include <criterion/criterion.h>

#include "base/fault.h"
#include "base/mem_large.h"

Test(mem, no_octets_give_a_pointer_that_may_be_freed)
{
	void *a = mem_alloc(0);
	void *b = mem_zalloc(0, 8);
	void *c = mem_realloc(NULL, 0);

	cr_assert_not_null(a);
	cr_assert_not_null(b);
	cr_assert_not_null(c);
	mem_free(a);
	mem_free(b);
	mem_free(mem_realloc(c, 0));
	mem_free(NULL);
}

Test(mem, zalloc_clears)
{
	uint8_t zeroes[600] = { 0 };
	uint8_t *ptr = mem_zalloc(3, 200);

	cr_assert_eq(memcmp(ptr, zeroes, 600), 0);
	mem_free(ptr);
}

Test(mem, a_product_that_overflows_panics, .signal = SIGABRT)
{
	volatile size_t half = SIZE_MAX / 2;

	mem_free(mem_zalloc(half, 3));
}

Test(mem, dup_ends_with_a_0_octet)
{
	char *copy = mem_dup("a\0b", 3);
	char *empty = mem_dup(NULL, 0);

	cr_assert_eq(memcmp(copy, "a\0b", 4), 0);
	cr_assert_str_eq(empty, "");
	mem_free(copy);
	mem_free(empty);
}

#ifdef ENABLE_FAULTS
Test(mem, the_nth_allocation_fails, .signal = SIGABRT)
{
	void *ptr;

	fault_set_alloc_at(3);
	ptr = mem_realloc(mem_alloc(1), 2);
	fault_set_alloc_at(0);
	mem_free(mem_alloc(1));
	mem_free(ptr);
	fault_set_alloc_at(1);
	mem_free(mem_zalloc(1, 1));
	raise(SIGKILL);
}
#endif

Test(mem, large_arrays_are_zeroed_to_their_last_byte)
{
	const size_t page = 2 * 1024 * 1024;
	const size_t sizes[] = { 0, 100, page - 17, page - 16, 2 * page - 16 };

	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		uint8_t *bytes = mem_large_zalloc(sizes[i], 1);

		cr_assert_null(memchr(bytes, 1, sizes[i]));
		memset(bytes, 1, sizes[i]);
		mem_large_free(bytes);
	}
	mem_large_free(NULL);
}
