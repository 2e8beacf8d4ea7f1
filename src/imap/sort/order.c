/*
 * Orders and results, and their form on a channel:
 *
 *   order   method, count, then for each criterion: key * 2 + reverse
 *   result  count, then for each message: UID, and in a thread
 *           closes * 4 + opens
 */
#include "imap/sort/order.h"

#include <stdlib.h>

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

void sort_order_pack(const struct sort_order *order, struct buf *out)
{
	pack_var(out, order->method);
	pack_var(out, order->count);
	for (unsigned i = 0; i < order->count; i++)
		pack_var(out, (uint64_t)order->criteria[i].key * 2 +
				      order->criteria[i].reverse);
}

void sort_order_unpack(struct unpack *in, struct sort_order *order_r)
{
	uint64_t method = unpack_var(in, SORT_REFERENCES);
	uint64_t count = unpack_var(in, SORT_KEYS);

	*order_r = (struct sort_order){ .method = (enum sort_method)method };
	for (uint64_t i = 0; i < count; i++) {
		uint64_t criterion = unpack_var(in, SORT_KEYS * 2 - 1);

		sort_order_add(order_r, (enum sort_key)(criterion / 2),
			       criterion % 2);
	}
	in->bad |= method == SORT_UNSORTED || order_r->count != count ||
		   (method == SORT_BY_KEYS) != (count > 0);
}

void sort_result_pack(const struct sort_result *result, struct buf *out)
{
	pack_var(out, result->count);
	for (size_t i = 0; i < result->count; i++) {
		pack_var(out, result->uids[i]);
		if (result->nesting)
			pack_var(out, (uint64_t)result->nesting[i].closes * 4 +
					      result->nesting[i].opens);
	}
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

void sort_result_unpack(struct unpack *in, const struct sort_order *order,
			const struct uidset *asked, struct arena *arena,
			struct sort_result *result_r)
{
	size_t count = (size_t)unpack_var(in, in->rest.len);
	struct sort_result result = {
		.uids = arena_zalloc(arena, count + 1, sizeof(*result.uids)),
		.count = count,
	};

	if (sort_order_is_thread(order))
		result.nesting =
			arena_zalloc(arena, count + 1, sizeof(*result.nesting));
	for (size_t i = 0; i < count && unpack_ok(in); i++) {
		uint64_t nesting;

		result.uids[i] = (uint32_t)unpack_var(in, UINT32_MAX);
		in->bad |= !uidset_has(asked, result.uids[i]);
		if (!result.nesting)
			continue;
		nesting = unpack_var(in, UINT32_MAX);
		result.nesting[i].opens = nesting & 3;
		result.nesting[i].closes = nesting >> 2 & 0x3fffffff;
	}
	in->bad |= count > uidset_size(asked) ||
		   (result.nesting && !is_balanced(&result));
	*result_r = unpack_ok(in) ? result : (struct sort_result){ 0 };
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
