/*
 * Checks a request against the inputs of its route (api_parse.h). The path and
 * the query first become JSON objects, so all values take the same checks.
 */
#include "server/web/api/api_parse.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "base/text/percent.h"
#include "server/core/json/json_fields.h"

struct parser {
	struct api_inputs inputs;
	json_t *given[API_IN_BODY + 1]; /* objects */
	json_t *args;
	struct buf *why;
	enum err err; /* the first */
};

static printf_like(3, 4) void refuse(struct parser *p, enum err err,
				     const char *fmt, ...)
{
	va_list args;

	if (p->err)
		return;
	p->err = err;
	va_start(args, fmt);
	buf_vprintf(p->why, fmt, args);
	va_end(args);
}

/* ---- the three sources ---- */

static json_t *unescape(struct parser *p, struct slice text)
{
	struct buf plain = { 0 };
	json_t *value = NULL;

	if (percent_decode(text, &plain))
		value = json_stringn(buf_cstr(&plain), plain.len);
	buf_fini(&plain);
	if (!value)
		refuse(p, ERR_SYNTAX, "the URL is not percent-encoded UTF-8");
	return value;
}

/* As in HTML forms, a '+' in a query is a space. */
static json_t *unescape_query(struct parser *p, struct slice text)
{
	struct buf spaced = { 0 };
	json_t *value;

	for (size_t i = 0; i < text.len; i++)
		buf_add_octet(&spaced,
			      text.data[i] == '+' ? ' ' : text.data[i]);
	value = unescape(p, buf_slice(&spaced));
	buf_fini(&spaced);
	return value;
}

static void read_path(struct parser *p, struct slice pattern, struct slice path)
{
	const struct api_input *input = p->inputs.at;

	path = slice_from(path, strlen(API_PREFIX));
	while (pattern.len > 0) {
		struct slice segment = slice_cut(&path, '/');

		if (slice_has_suffix(slice_cut(&pattern, '/'), SLICE_LIT("}")))
			field_set(p->given[API_IN_PATH], (input++)->field.name,
				  unescape(p, segment));
	}
}

static const struct api_field *find_field(struct parser *p, unsigned where,
					  struct slice name)
{
	for (size_t i = 0; i < p->inputs.count; i++)
		if (p->inputs.at[i].where == where &&
		    slice_eq(name, slice_str(p->inputs.at[i].field.name)))
			return &p->inputs.at[i].field;
	refuse(p, ERR_SYNTAX, "the %s \"%.*s\" is unknown",
	       where == API_IN_BODY ? "field" : "parameter", SLICE_FMT(name));
	return NULL;
}

static void read_query(struct parser *p, struct slice query)
{
	json_t *given = p->given[API_IN_QUERY];

	while (query.len > 0 && !p->err) {
		struct slice value = slice_cut(&query, '&');
		const struct api_field *field =
			find_field(p, API_IN_QUERY, slice_cut(&value, '='));
		uint64_t number;

		if (!field)
			return;
		if (json_object_get(given, field->name))
			refuse(p, ERR_SYNTAX, "\"%s\" is given twice",
			       field->name);
		else if (api_field_is_numeric(field) &&
			 slice_to_u64(value, INT64_MAX, &number))
			field_set(given, field->name, number);
		else if (field->type == API_FLAG &&
			 admin_is_choice("true false", value))
			field_set(given, field->name,
				  slice_eq(value, SLICE_LIT("true")));
		else
			field_set(given, field->name, unescape_query(p, value));
	}
}

static void read_body(struct parser *p, struct slice body)
{
	json_error_t error;
	json_t *given =
		body.len == 0
			? json_object()
			: json_loadb((const char *)body.data, body.len,
				     JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL,
				     &error);

	p->given[API_IN_BODY] = given;
	if (!given)
		refuse(p, ERR_SYNTAX,
		       "the body is not a valid JSON object: line %d, column "
		       "%d",
		       error.line, error.column);
	else if (!json_is_object(given))
		refuse(p, ERR_SYNTAX, "the body must be a JSON object");
	for (void *it = json_object_iter(given); it && !p->err;
	     it = json_object_iter_next(given, it))
		(void)find_field(p, API_IN_BODY,
				 slice_str(json_object_iter_key(it)));
}

/* ---- values: each returns a new argument, or NULL ---- */

static json_t *take_text(struct parser *p, const struct api_field *field,
			 json_t *value)
{
	struct slice text = field_slice(value);
	struct buf encoded = { 0 };

	if (!json_is_string(value))
		refuse(p, ERR_SYNTAX, "\"%s\" must be a string", field->name);
	else if (field->choices && !admin_is_choice(field->choices, text))
		refuse(p, ERR_INVALID, "\"%s\" must be %sone of: %s",
		       field->name,
		       api_field_is_numeric(field) ? "an integer or " : "",
		       field->choices);
	else if (text.len == 0 && !(field->flags & API_EMPTY))
		refuse(p, ERR_INVALID, "\"%s\" is empty", field->name);
	else if (text.len > api_field_max(field))
		refuse(p, ERR_INVALID,
		       "\"%s\" is longer than %" PRIu64 " bytes", field->name,
		       api_field_max(field));
	else if (slice_find(text, 0) < text.len)
		refuse(p, ERR_INVALID, "\"%s\" contains U+0000", field->name);
	if (p->err)
		return NULL;
	if (field->type != API_SCRIPT)
		return json_incref(value);
	base64_encode(text, &encoded);
	value = json_string(buf_cstr(&encoded));
	buf_fini(&encoded);
	return value;
}

/* As in JSON Schema, 5.0 and 5e9 are integers. */
static json_t *take_number(struct parser *p, const struct api_field *field,
			   json_t *value)
{
	double number = json_number_value(value);
	uint64_t max = api_field_max(field);
	int min = field->flags & API_EMPTY ? 0 : 1;

	if (field->choices && json_is_string(value))
		return take_text(p, field, value);
	if (json_is_number(value) && (number < min || number > (double)max))
		refuse(p, ERR_INVALID, "\"%s\" must be from %d to %" PRIu64,
		       field->name, min, max);
	else if (!json_is_number(value) || (double)(uint64_t)number < number)
		refuse(p, ERR_SYNTAX, "\"%s\" must be an integer", field->name);
	if (p->err)
		return NULL;
	if (field->flags & API_INTEGER)
		return json_integer((json_int_t)number);
	return json_sprintf("%" PRIu64 "%s", (uint64_t)number,
			    field->type == API_QUOTA_BYTES ? "B" : "");
}

static json_t *take_array(struct parser *p, const struct api_field *field,
			  const json_t *value)
{
	size_t count = json_array_size(value);
	json_t *items = json_array();

	if (count == 0 || count > API_ARRAY_MAX)
		refuse(p, ERR_SYNTAX,
		       "\"%s\" must be an array of 1 to %d strings",
		       field->name, API_ARRAY_MAX);
	for (size_t i = 0; i < count && !p->err; i++)
		field_append(items,
			     take_text(p, field, json_array_get(value, i)));
	return items;
}

/* Takes `items` over. A comma in one separates as well. */
static json_t *join(json_t *items)
{
	struct buf text = { 0 };
	json_t *joined;

	for (size_t i = 0; i < json_array_size(items); i++)
		buf_printf(&text, "%s%s", i > 0 ? "," : "",
			   json_string_value(json_array_get(items, i)));
	joined = json_string(buf_cstr(&text));
	buf_fini(&text);
	json_decref(items);
	return joined;
}

static json_t *take_bool(struct parser *p, const struct api_field *field,
			 const json_t *value)
{
	if (!json_is_boolean(value))
		refuse(p, ERR_SYNTAX, "\"%s\" must be true or false",
		       field->name);
	return json_string(
		json_is_true(value) || field->type == API_FLAG ? "yes" : "no");
}

static void take(struct parser *p, const struct api_input *input, json_t *value)
{
	const struct api_field *field = &input->field;
	const char *key = field->type == API_FLAG && json_is_false(value)
				  ? field->opposite
				  : api_field_key(field);
	json_t *arg;

	if (!key)
		return;
	if (field->type == API_BOOL || field->type == API_FLAG)
		arg = take_bool(p, field, value);
	else if (api_field_is_numeric(field))
		arg = take_number(p, field, value);
	else if (!(field->flags & API_ARRAY))
		arg = take_text(p, field, value);
	else if (input->where == API_IN_PATH)
		arg = json_pack("[o*]", take_text(p, field, value));
	else
		arg = take_array(p, field, value);
	field_set(p->args, key, field->flags & API_JOINED ? join(arg) : arg);
}

static void take_all(struct parser *p)
{
	struct buf alternatives = { 0 };
	unsigned chosen = 0;

	for (size_t i = 0; i < p->inputs.count && !p->err; i++) {
		const struct api_input *input = &p->inputs.at[i];
		const struct api_field *field = &input->field;
		json_t *value =
			json_object_get(p->given[input->where], field->name);

		if (field->flags & API_ONE_OF) {
			buf_printf(&alternatives, " %s", field->name);
			chosen += value != NULL;
		}
		if (value)
			take(p, input, value);
		else if (field->flags & API_REQUIRED)
			refuse(p, ERR_SYNTAX, "\"%s\" is missing", field->name);
	}
	if (alternatives.len > 0 && chosen != 1)
		refuse(p, ERR_SYNTAX, "give exactly one of:%s",
		       buf_cstr(&alternatives));
	buf_fini(&alternatives);
}

enum err api_parse(const struct api_route *route,
		   const struct http_request *request, struct slice body,
		   json_t *args, struct buf *why)
{
	struct parser p = {
		.inputs = api_route_inputs(route),
		.given = { json_object(), json_object() },
		.args = args,
		.why = why,
	};

	read_path(&p, slice_str(route->path), request->path);
	read_query(&p, request->query);
	/* A DELETE that ignored its body would remove more than was meant. */
	if (api_route_has_body(route))
		read_body(&p, body);
	else if (body.len > 0)
		refuse(&p, ERR_SYNTAX, "this request takes no body");
	take_all(&p);
	/* Only now, so that a missing field is named. */
	if (api_route_has_body(route) &&
	    json_object_size(p.given[API_IN_BODY]) == 0)
		refuse(&p, ERR_SYNTAX, "the body must have at least one field");
	for (size_t i = 0; i < ARRAY_LEN(p.given); i++)
		json_decref(p.given[i]);
	return p.err;
}
