/*
 * The Range field.
 */
#include "http/range.h"

#include <criterion/criterion.h>

#include "base/attr.h"

Test(range, one_range_of_bytes_is_served_and_all_else_ignored)
{
	static const struct {
		const char *value;
		uint64_t size;
		unsigned status;
		struct http_range range;
	} cases[] = {
		{ "bytes=2-4", 10, 206, { 2, 3 } },
		{ "Bytes=2-", 10, 206, { 2, 8 } },
		{ "bytes=9-18446744073709551615", 10, 206, { 9, 1 } },
		{ "bytes=-3", 10, 206, { 7, 3 } },
		{ "bytes=-30", 10, 206, { 0, 10 } },
		{ "bytes=10-", 10, 416, { 0, 0 } },
		{ "bytes=-0", 10, 416, { 0, 0 } },
		{ "bytes=0-", 0, 416, { 0, 0 } },
		{ "", 10, 200, { 0, 10 } },
		{ "bytes=-", 10, 200, { 0, 10 } },
		{ "bytes=4", 10, 200, { 0, 10 } },
		{ "bytes=4-2", 10, 200, { 0, 10 } },
		{ "bytes=0-1,4-5", 10, 200, { 0, 10 } },
		{ "lines=0-1", 10, 200, { 0, 10 } },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct http_range range;

		cr_assert_eq(http_range_parse(slice_str(cases[i].value),
					      cases[i].size, &range),
			     cases[i].status, "%s", cases[i].value);
		cr_assert(range.offset == cases[i].range.offset &&
				  range.len == cases[i].range.len,
			  "%s", cases[i].value);
	}
}
