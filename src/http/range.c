/*
 * Parses the Range field (range.h).
 */
#include "http/range.h"

unsigned http_range_parse(struct slice value, uint64_t size,
			  struct http_range *range_r)
{
	struct slice unit = slice_cut(&value, '=');
	bool has_dash = slice_has(value, '-');
	struct slice start = slice_trim(slice_cut(&value, '-'));
	struct slice end = slice_trim(value);
	uint64_t last = UINT64_MAX;
	uint64_t first = 0;

	*range_r = (struct http_range){ 0, size };
	if (!slice_eq_nocase(unit, SLICE_LIT("bytes")) || !has_dash ||
	    start.len + end.len == 0 ||
	    (start.len > 0 && !slice_to_u64(start, UINT64_MAX, &first)) ||
	    (end.len > 0 && !slice_to_u64(end, UINT64_MAX, &last)) ||
	    last < first)
		return 200;
	if (start.len == 0) {
		first = last < size ? size - last : 0;
		last = UINT64_MAX;
	}
	if (first >= size) {
		range_r->len = 0;
		return 416;
	}
	*range_r = (struct http_range){ first, (last < size ? last + 1 : size) -
						       first };
	return 206;
}
