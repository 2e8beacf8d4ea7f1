/*
 * Receipts of deliveries to the members of an alias.
 */
#include <criterion/criterion.h>

#include "base/feature/feature.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/accounts/receipt.h"
#include "../dir.h"

static const struct receipt_key first = { 7, { { 1 } } };
static const struct receipt_key second = { 7, { { 2 } } };
static struct dir d;

static void begin(void)
{
	dir_open(&d);
	dir_raise_level(&d, SERVING_FLOOR);
}

static void end(void)
{
	dir_close(&d);
}

TestSuite(receipt, .init = begin, .fini = end);

static void add(struct receipt_key key, uint64_t user, uint64_t keep_ms)
{
	enum err err = DIR_APPLY(&d, RECEIPTS, receipts, .key = key,
				 .expires_ms = d.m.now_ms + keep_ms,
				 .stored = { user }, .stored_count = 1);

	cr_assert_eq(err, ERR_NONE);
}

static bool has(struct receipt_key key, uint64_t user)
{
	return receipt_exists(machine_ask(&d.m), &key, user, d.m.now_ms);
}

static uint64_t class_of(uint64_t user)
{
	return receipt_class(machine_ask(&d.m), first.envelope, user);
}

Test(receipt, it_is_for_one_user_and_one_message)
{
	add(first, 1, 1000);
	cr_assert(has(first, 1));
	cr_assert_not(has(first, 2));
	cr_assert_not(has(second, 1));
}

Test(receipt, the_final_reply_deletes_those_of_skipped_users)
{
	enum err err;

	add(first, 1, 1000);
	add(first, 2, 1000);
	err = DIR_APPLY(&d, RECEIPTS, receipts, .key = first, .final = true,
			.skipped = { 1 }, .skipped_count = 1, .stored = { 3 },
			.stored_count = 1);
	cr_assert_eq(err, ERR_NONE);
	cr_assert_not(has(first, 1));
	cr_assert(has(first, 2));
	cr_assert_not(has(first, 3));
}

Test(receipt, it_expires_unless_it_is_renewed)
{
	add(first, 1, 1000);
	add(first, 2, 1000);
	add(first, 2, 2000);
	d.m.now_ms += 1000;
	cr_assert_not(has(first, 1));
	add(second, 3, 1000);
	cr_assert_eq(class_of(1), 0, "the row is deleted");
	cr_assert(has(first, 2));
}

Test(receipt, users_with_the_same_messages_are_one_class)
{
	add(first, 1, 1000);
	add(second, 2, 1000);
	cr_assert_neq(class_of(1), class_of(2));
	add(second, 1, 1000);
	add(first, 2, 1000);
	cr_assert_eq(class_of(1), class_of(2));
	cr_assert_neq(class_of(1), 0);
}

Test(receipt, verify_notices_a_lost_row)
{
	add(first, 1, 1000);
	add(second, 1, 2000);
	dir_expect_rows_verified(&d, DIRECTORY_TABLE_RECEIPT, "");
}
