/*
 * Orders and results, and their form on a channel:
 *
 *   order   method, count, then for each criterion: key * 2 + reverse
 *   result  count, then for each message: UID, and in a thread
 *           closes * 4 + opens
 */
#include "imap/sort/order.h"

#include <stdlib.h>

#include "base/codec/codec.h"
#include "base/compare.h"
#include "base/mem.h"

void sort_order_add(struct sort_order *order, enum sort_key key, bool reverse)
{
	for (unsigned i = 0; i < order->count; i++)
		if (order->criteria[i].key == key)
			return;
	order->criteria[order->count++] =
		(struct sort_criterion){ key, reverse };
}

void sort_order_fields(struct codec *codec, struct sort_order *order)
{
	struct sort_order read = { 0 };
	size_t count;

	read.method =
		codec_enum(codec, order->method, SORT_UNSORTED + 1, SORT_REFS);
	count = codec_count(codec, order->count, SORT_KEYS);
	for (size_t i = 0; i < count; i++) {
		struct sort_criterion given = order->criteria[i];
		uint64_t both = codec_number(
			codec, (uint64_t)given.key * 2 + given.reverse,
			SORT_KEYS * 2 - 1);

		sort_order_add(&read, (enum sort_key)(both / 2), both % 2);
	}
	codec_want(codec, read.count == count &&
				  (read.method == SORT_BY_KEYS) == (count > 0));
	if (codec_decodes(codec))
		*order = read;
}

static bool is_balanced(const struct sort_result *result)
{
	uint64_t depth = 0;
	bool closed = true;

	for (size_t i = 0; i < result->count; i++) {
		struct sort_nesting nesting = result->nesting[i];

		depth += nesting.opens;
		if ((closed && nesting.opens == 0) || nesting.closes > depth)
			return false;
		depth -= nesting.closes;
		closed = nesting.closes > 0;
	}
	return depth == 0;
}

static void nesting_fields(struct codec *codec, struct sort_nesting *nesting)
{
	uint64_t both = codec_number(
		codec, (uint64_t)nesting->closes * 4 + nesting->opens,
		UINT32_MAX);

	nesting->opens = both & 3;
	nesting->closes = both >> 2 & 0x3fffffff;
}

void sort_result_fields(struct codec *codec, const struct sort_order *order,
			const struct uidset *asked, struct sort_result *result)
{
	bool decodes = codec_decodes(codec);
	size_t count = codec_count(codec, result->count,
				   decodes ? codec->in.rest.len : SIZE_MAX);

	if (decodes) {
		*result = (struct sort_result){ .count = count };
		result->uids =
			arena_zalloc(codec->arena, count + 1, sizeof(uint32_t));
		if (sort_order_is_thread(order))
			result->nesting =
				arena_zalloc(codec->arena, count + 1,
					     sizeof(*result->nesting));
	}
	for (size_t i = 0; i < count && codec_is_ok(codec); i++) {
		codec_var32(codec, &result->uids[i]);
		codec_want(codec,
			   !decodes || uidset_has(asked, result->uids[i]));
		if (result->nesting)
			nesting_fields(codec, &result->nesting[i]);
	}
	if (!decodes)
		return;
	codec_want(codec, count <= uidset_size(asked) &&
				  (!result->nesting || is_balanced(result)));
	if (!codec_is_ok(codec))
		*result = (struct sort_result){ 0 };
}

void sort_uids_to_set(const uint32_t *uids, size_t count, struct uidset *set)
{
	uint32_t *rising;

	if (count == 0)
		return;
	rising = mem_alloc(count * sizeof(*rising));
	memcpy(rising, uids, count * sizeof(*rising));
	qsort(rising, count, sizeof(*rising), compare_u32);
	for (size_t i = 0; i < count; i++)
		uidset_add(set, rising[i], rising[i]);
	mem_free(rising);
}
