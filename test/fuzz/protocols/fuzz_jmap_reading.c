/*
 * Messages to Email objects: the result is valid JSON, does not depend on how
 * the input is split, and keeps the limits.
 */
#include "../../unit/jmap/message/convert.h"
#include "base/panic.h"
#include "base/text/unicode.h"
#include "jmap/ids.h"
#include "jmap/message/output.h"
#include "jmap/message/snippet.h"

#define SNIPPET_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_strings(json_t *json)
{
	struct slice text = jmap_slice(json);

	MUST(utf8_valid(text) && slice_find(text, 0) == text.len);
	for (size_t i = 0; i < json_array_size(json); i++)
		check_strings(json_array_get(json, i));
	for (void *at = json_object_iter(json); at;
	     at = json_object_iter_next(json, at))
		check_strings(json_object_iter_value(at));
}

static void check_snippet(struct slice text)
{
	struct slice terms[] = { slice_first(slice_from(text, text.len / 2), 3),
				 SLICE_LIT("E") };
	struct buf out = { 0 };

	jmap_snippet_mark(text, terms, ARRAY_LEN(terms), SNIPPET_MAX, &out);
	MUST(out.len <= SNIPPET_MAX && utf8_valid(buf_slice(&out)));
	buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice message = slice_of(data, size);
	json_t *args = convert_all_args();
	size_t max = size % 32;
	json_t *whole;
	json_t *split;
	json_t *values;

	json_object_set_new(args, "maxBodyValueBytes",
			    json_integer((json_int_t)max));
	whole = convert_read(message, args, SIZE_MAX, SIZE_MAX);
	split = convert_read(message, args, 1 + size % 7, size * 16);
	MUST(whole && (!split || json_equal(whole, split)));
	check_strings(whole);
	values = json_object_get(whole, "bodyValues");
	for (void *at = json_object_iter(values); at && max > 0;
	     at = json_object_iter_next(values, at))
		MUST(json_string_length(json_object_get(
			     json_object_iter_value(at), "value")) <= max);
	check_snippet(message);
	json_decref(whole);
	json_decref(split);
	json_decref(args);
	return 0;
}
