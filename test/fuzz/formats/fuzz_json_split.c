/*
 * Any bytes: the events are the same however the input is divided.
 */
#include "base/text/json_split.h"
#include "base/panic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void record_events(struct slice input, size_t step, struct buf *out)
{
	struct json_split split = {
		.prefix = SLICE_LIT("{"),
		.opener = SLICE_LIT("\"k\":["),
		.item_depth = 2,
	};

	while (input.len > 0) {
		struct slice piece = slice_first(input, step);
		size_t offered = piece.len;
		enum json_split_event event = json_split_next(&split, &piece);

		input = slice_from(input, offered - piece.len);
		if (event == JSON_SPLIT_MORE)
			continue;
		buf_add_octet(out, (uint8_t)event);
		if (event == JSON_SPLIT_ITEM) {
			MUST(slice_has_suffix(buf_slice(&split.line),
					      split.opener));
			buf_add_slice(out, buf_slice(&split.item));
		} else {
			buf_add_slice(out, buf_slice(&split.line));
		}
	}
	json_split_fini(&split);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = { 0 };
	struct buf bytewise = { 0 };

	record_events(slice_of(data, size), size, &whole);
	record_events(slice_of(data, size), 1, &bytewise);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&bytewise)));
	buf_fini(&whole);
	buf_fini(&bytewise);
	return 0;
}
