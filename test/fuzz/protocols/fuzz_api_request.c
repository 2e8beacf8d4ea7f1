/*
 * A request to the REST API yields only arguments that its route lists, and
 * none has a 0 byte. The input is "METHOD PATH?QUERY", a newline and the body.
 */
#include "base/panic.h"
#include "server/web/api/api_parse.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_string(const json_t *value)
{
	MUST(json_is_string(value));
	MUST(strlen(json_string_value(value)) == json_string_length(value));
}

static void remove_listed(const struct api_route *route, json_t *args)
{
	struct api_inputs inputs = api_route_inputs(route);

	for (size_t i = 0; i < inputs.count; i++) {
		const struct api_field *field = &inputs.at[i].field;
		const json_t *value =
			json_object_get(args, api_field_key(field));

		MUST(value || inputs.at[i].where != API_IN_PATH);
		if (value && (field->flags & API_INTEGER))
			MUST(json_is_integer(value));
		else if (value && json_array_size(value) == 0)
			check_string(value);
		for (size_t n = 0; n < json_array_size(value); n++)
			check_string(json_array_get(value, n));
		json_object_del(args, api_field_key(field));
		if (field->opposite)
			json_object_del(args, field->opposite);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice body = slice_of(data, size);
	struct http_request request = { .query = slice_cut(&body, '\n') };
	const struct api_route *route;
	json_t *args = json_object();
	struct buf text = { 0 };

	request.method = slice_cut(&request.query, ' ');
	request.path = slice_cut(&request.query, '?');
	route = api_route_find(request.method, request.path, &text);
	if (route && !api_parse(route, &request, body, args, &text)) {
		remove_listed(route, args);
		MUST(json_object_size(args) == 0);
	}
	json_decref(args);
	buf_fini(&text);
	return 0;
}
