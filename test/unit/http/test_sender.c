/*
 * The fields that describe the sender of a request.
 */
#include <criterion/criterion.h>

#include "http/sender.h"

static struct http_request with(const char *name, const char *value)
{
	return (struct http_request){
		.minor = 1,
		.fields = { { slice_str(name), slice_str(value) } },
		.field_count = 1,
	};
}

/* `user` NULL: the value must be refused. */
static void check_basic(const char *value, const char *user,
			const char *password)
{
	struct http_request request = with("authorization", value);
	struct buf name = { 0 };
	struct buf secret = { 0 };

	cr_assert_eq(http_sender_basic(&request, &name, &secret), user != NULL,
		     "%s", value);
	cr_assert_str_eq(buf_cstr(&name), user ? user : "");
	cr_assert_str_eq(buf_cstr(&secret), password);
	buf_fini(&name);
	buf_fini(&secret);
}

Test(sender, basic_credentials_are_split_at_the_first_colon)
{
	check_basic("Basic YTpiOmM=", "a", "b:c");
	check_basic("basic   w6Q6", "\xc3\xa4", "");
	check_basic("Basic YWJj", NULL, "");
	check_basic("Basic YTpi!", NULL, "");
	check_basic("Basic", NULL, "");
	check_basic("Bearer YTpi", NULL, "");
}

Test(sender, the_host_has_no_port_and_no_brackets)
{
	static const char *const cases[][2] = {
		{ "localhost", "localhost" },
		{ "a.example:80", "a.example" },
		{ "[::1]", "::1" },
		{ "[::1]:8080", "::1" },
		{ "[::1]a", "" },
		{ "[::1", "" },
		{ "a:80@b", "" },
		{ "a:65536", "" },
		{ "::1", "" },
		{ "", "" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct http_request request = with("Host", cases[i][0]);

		cr_assert(slice_eq(http_sender_host(&request),
				   slice_str(cases[i][1])),
			  "%s", cases[i][0]);
	}
}

Test(sender, the_last_items_are_read_backwards_through_all_fields)
{
	static const char *const expected[] = { "e", "", "d", "c", "b", "a" };
	struct http_request request = with("X-Forwarded-For", "a, b");
	struct slice items[8];

	request.fields[request.field_count++] =
		(struct http_field){ SLICE_LIT("x-forwarded-for"),
				     SLICE_LIT("c,d ,,  e") };
	for (size_t max = 0; max <= ARRAY_LEN(items); max++) {
		size_t count = http_sender_last_items(
			&request, "X-Forwarded-For", items, max);

		cr_assert_eq(count, max < 6 ? max : 6);
		for (size_t i = 0; i < count; i++)
			cr_assert(slice_eq(items[i], slice_str(expected[i])));
	}
	cr_assert_eq(http_sender_last_items(&request, "Via", items, 8), 0);
}
