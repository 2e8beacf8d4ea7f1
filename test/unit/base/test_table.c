/*
 * Text in aligned columns.
 */
#include "base/text/table.h"

#include <criterion/criterion.h>

static void add_row(struct table *table, const char *first, const char *second)
{
	buf_add_str(table_cell(table), first);
	if (second)
		buf_add_str(table_cell(table), second);
	else
		table_end_row(table);
}

static void check(struct table *table, const char *expected)
{
	struct buf out = { 0 };

	table_flush(table, &out);
	cr_assert_str_eq(buf_cstr(&out), expected);
	buf_fini(&out);
}

Test(table, columns_grow_by_characters_up_to_their_limit)
{
	struct table table = { .if_empty = "-" };

	table_add_column(&table, "name", 0, 6);
	table_add_column(&table, "n", 1, TABLE_FIT_ALL);
	add_row(&table, "j\xc3\xbcrgen", "100");
	add_row(&table, "too long", "");
	check(&table, "name      n\n"
		      "j\xc3\xbcrgen  100\n"
		      "too long    -\n");
}

Test(table, fixed_columns_can_be_flushed_row_by_row)
{
	struct table table = { 0 };

	table_add_column(&table, NULL, -4, 0);
	table_add_column(&table, NULL, -4, 0);
	check(&table, "");
	add_row(&table, "abcdef", "g");
	check(&table, "abcdef  g\n");
	add_row(&table, "a", NULL);
	add_row(&table, "", "b");
	check(&table, "a\n      b\n");
}
