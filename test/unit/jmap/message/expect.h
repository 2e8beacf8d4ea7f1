/*
 * JSON in tests, written with ' in place of ".
 */
#ifndef TEST_JMAP_EXPECT_H
#define TEST_JMAP_EXPECT_H

#include <criterion/criterion.h>

#include "convert.h"

static inline json_t *parse_json(const char *text)
{
	struct buf copy = { 0 };
	json_t *json;

	for (const char *at = text; *at; at++)
		buf_add_octet(&copy, *at == '\'' ? '"' : (uint8_t)*at);
	json = json_loads(buf_cstr(&copy), JSON_DECODE_ANY, NULL);
	cr_assert(json, "not JSON: %s", text);
	buf_fini(&copy);
	return json;
}

/* Frees `json`. */
static inline void expect_json(json_t *json, const char *text)
{
	json_t *expected = parse_json(text);

	if (!json_equal(json, expected))
		cr_assert_fail("got %s, expected %s",
			       json_dumps(json, JSON_ENCODE_ANY), text);
	json_decref(expected);
	json_decref(json);
}

static inline void expect_email(struct slice message, const char *args_text,
				const char *expected)
{
	json_t *args = parse_json(args_text);

	expect_json(convert_read(message, args, SIZE_MAX, SIZE_MAX), expected);
	expect_json(convert_read(message, args, 1, SIZE_MAX), expected);
	json_decref(args);
}

#endif
