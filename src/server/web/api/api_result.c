/*
 * The bodies of successful responses (api_result.h).
 */
#include "server/web/api/api_result.h"

#include "base/panic.h"
#include "base/text/base64.h"
#include "node/core/admin_string.h"
#include "server/admin/admin_command.h"
#include "server/web/api/api_parse.h"
#include "server/web/api/api_scope.h"

static void add_fixed(const struct api_route *route, json_t *args)
{
	struct slice rest = slice_str(route->fixed ? route->fixed : "");

	while (rest.len > 0) {
		struct slice value = slice_cut(&rest, ' ');
		struct slice key = slice_cut(&value, '=');

		json_object_setn_new(args, (const char *)key.data, key.len,
				     admin_string(value));
	}
}

/* For a list that is sorted here, the command must send all items. */
static void take_order(struct api_result *result, json_t *args)
{
	const struct api_route *route = result->route;
	struct admin_order *order = &result->order;

	MUST(admin_order_read(admin_command_find(route->command)->args, args,
			      order));
	if (order->key.len == 0 && (route->flags & API_UNSORTED))
		order->key = order->tie = slice_str(api_field_key(route->item));
	if (order->key.len == 0) {
		field_set(args, "limit", result->limit + 1);
		return;
	}
	result->keys = json_array();
	json_object_del(args, "after");
	json_object_del(args, "limit");
}

void api_result_init(struct api_result *result, const struct api_route *route,
		     struct slice domain, json_t *args)
{
	uint64_t limit;

	if (!slice_to_u64(field_slice(json_object_get(args, "limit")),
			  API_PAGE_MAX, &limit))
		limit = API_PAGE_DEFAULT;
	*result = (struct api_result){
		.route = route,
		.domain = domain,
		.after = json_incref(json_object_get(args, "after")),
		.limit = (size_t)limit,
		.items = json_array(),
	};
	add_fixed(route, args);
	if (api_route_is_list(route))
		take_order(result, args);
	if ((route->flags & API_BY_DOMAIN) && domain.len > 0)
		json_object_set_new(args, "domain", admin_string(domain));
	if (domain.len > 0)
		json_object_set_new(args, "within", admin_string(domain));
}

void api_result_fini(struct api_result *result)
{
	json_decref(result->after);
	json_decref(result->items);
	json_decref(result->keys);
}

/* ---- objects ---- */

static json_t *script_text(const json_t *encoded)
{
	struct buf text = { 0 };
	json_t *value = NULL;

	if (!base64_decode(field_slice(encoded), &text))
		value = json_stringn(buf_cstr(&text), text.len);
	buf_fini(&text);
	return value ? value : json_null();
}

/* NULL: the token may not see it. */
static json_t *copy_value(struct slice domain, const struct api_field *field,
			  json_t *value)
{
	json_t *visible;

	if (domain.len > 0 && (field->flags & API_CLUSTER))
		return NULL;
	if (field->type == API_BOOL)
		return json_boolean(json_is_true(value));
	if (field->type == API_SCRIPT)
		return script_text(value);
	if (!(field->flags & API_ARRAY))
		return api_scope_contains(domain, field, field_slice(value))
			       ? json_incref(value)
			       : NULL;
	visible = json_array();
	for (size_t i = 0; i < json_array_size(value); i++)
		if (api_scope_contains(domain, field,
				       field_slice(json_array_get(value, i))))
			json_array_append(visible, json_array_get(value, i));
	return visible;
}

/* NULL: a required name is outside the domain, which hides the whole object. */
static json_t *copy_object(struct slice domain, const struct api_field *fields,
			   const json_t *from)
{
	json_t *object = json_object();

	for (const struct api_field *at = fields; at && at->name; at++) {
		json_t *value = copy_value(
			domain, at, json_object_get(from, api_field_key(at)));

		if (value) {
			json_object_set_new(object, at->name, value);
		} else if ((at->flags & API_REQUIRED) &&
			   api_field_has_domain(at)) {
			json_decref(object);
			return NULL;
		}
	}
	return object;
}

/* ---- lists ---- */

static json_t *cursor_at(const struct api_result *result, size_t at)
{
	if (result->keys)
		return json_array_get(result->keys, at);
	return json_object_get(json_array_get(result->items, at),
			       result->route->item->name);
}

/* Where the item with this key belongs; past the limit if not in this page. */
static size_t position_of(const struct api_result *result, struct slice key)
{
	const struct admin_order *order = &result->order;
	struct slice after = field_slice(result->after);
	size_t high = json_array_size(result->items);
	size_t low = 0;

	if (!result->keys)
		return high;
	if (after.len > 0 && admin_order_cmp(order, key, after) <= 0)
		return SIZE_MAX;
	while (low < high) {
		size_t middle = (low + high) / 2;
		struct slice other = field_slice(cursor_at(result, middle));

		if (admin_order_cmp(order, other, key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

void api_result_add(struct api_result *result, const json_t *items)
{
	struct buf key = { 0 };

	for (size_t i = 0; result->route->list && i < json_array_size(items);
	     i++) {
		json_t *item = json_array_get(items, i);
		size_t at;

		buf_clear(&key);
		if (result->keys)
			admin_order_key(&result->order, item, &key);
		at = position_of(result, buf_slice(&key));
		if (at > result->limit)
			continue;
		item = copy_object(result->domain, result->route->item, item);
		if (!item)
			continue;
		json_array_insert_new(result->items, at, item);
		json_array_remove(result->items, result->limit + 1);
		if (!result->keys)
			continue;
		json_array_insert_new(result->keys, at,
				      json_stringn(buf_cstr(&key), key.len));
		json_array_remove(result->keys, result->limit + 1);
	}
	buf_fini(&key);
}

json_t *api_result_finish(struct api_result *result, const json_t *from)
{
	const struct api_route *route = result->route;
	json_t *next = json_null();
	json_t *body;
	bool has_more;

	if (json_object_get(from, "dry_run"))
		return copy_object(result->domain, api_preview_fields, from);
	if (route->list)
		api_result_add(result, json_object_get(from, route->list));
	if (route->flags & API_SINGLE)
		return json_incref(json_array_get(result->items, 0));
	body = copy_object(result->domain, route->out, from);
	if (!route->list)
		return body;
	has_more = json_array_remove(result->items, result->limit) == 0;
	if (has_more)
		next = cursor_at(result, result->limit - 1);
	json_object_set(body, "items", result->items);
	if (route->flags & API_CAPPED)
		json_object_set(body, "truncated", json_boolean(has_more));
	if (api_route_is_paged(route))
		json_object_set(body, "next", next);
	return body;
}
