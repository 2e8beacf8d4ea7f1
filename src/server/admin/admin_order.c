/*
 * The order of listings (admin_order.h).
 */
#include "server/admin/admin_order.h"

#include <inttypes.h>

#include "base/text/unicode.h"
#include "server/core/json/json_fields.h"

bool admin_order_read(const struct admin_arg *declared, const json_t *args,
		      struct admin_order *order_r)
{
	struct slice wanted = field_slice(json_object_get(args, "sort"));
	bool is_reversed = field_is(args, "reverse", "yes");
	struct slice columns, keys;

	*order_r = (struct admin_order){ .is_reversed = is_reversed };
	while (declared && declared->kind != ARG_END && !declared->sort_keys)
		declared++;
	if (!declared || !declared->sort_keys || (!wanted.data && !is_reversed))
		return true;
	columns = slice_str(declared->choices);
	keys = slice_str(declared->sort_keys);
	while (columns.len > 0) {
		struct slice column = slice_cut(&columns, ' ');

		order_r->key = slice_cut(&keys, ' ');
		if (order_r->tie.len == 0)
			order_r->tie = order_r->key;
		if (!wanted.data || slice_eq(column, wanted))
			return true;
	}
	return false;
}

static void add_value(const json_t *item, struct slice key, size_t text_max,
		      struct buf *out)
{
	bool descends = slice_has_prefix(key, SLICE_LIT("-"));
	struct slice name = slice_from(key, descends);
	const json_t *value =
		json_object_getn(item, (const char *)name.data, name.len);
	uint64_t number = (uint64_t)json_integer_value(value);

	if (json_is_integer(value))
		buf_printf(out, "%016" PRIx64, descends ? ~number : number);
	else
		buf_add_slice(out, utf8_first(field_slice(value), text_max));
}

void admin_order_key(const struct admin_order *order, const json_t *item,
		     struct buf *out)
{
	if (!slice_eq(order->key, order->tie)) {
		add_value(item, order->key, ADMIN_ORDER_TEXT_MAX, out);
		buf_add_octet(out, 1); /* before every printable character */
	}
	add_value(item, order->tie, SIZE_MAX, out);
}

int admin_order_cmp(const struct admin_order *order, struct slice a,
		    struct slice b)
{
	return order->is_reversed ? slice_cmp(b, a) : slice_cmp(a, b);
}
