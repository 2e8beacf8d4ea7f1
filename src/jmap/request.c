/*
 * Parses an API request, and resolves its references (request.h).
 */
#include "jmap/request.h"

#include "jmap/ids.h"
#include "jmap/message/dates.h"

#define INT_MAX_SAFE ((1ll << 53) - 1)

/* ---- the request ---- */

bool jmap_json_is_small(struct slice body, size_t depth_max, size_t values_max,
			size_t *values_r)
{
	bool in_string = false;
	size_t depth = 0;

	*values_r = 1;
	for (size_t i = 0; i < body.len; i++) {
		uint8_t c = body.data[i];

		if (c == '"')
			in_string = !in_string;
		else if (in_string)
			i += c == '\\';
		else if (c == '[' || c == '{')
			depth++;
		else if ((c == ']' || c == '}') && depth > 0)
			depth--;
		*values_r += !in_string && (c == ',' || c == '[' || c == '{');
		if (depth > depth_max || *values_r > values_max)
			return false;
	}
	return true;
}

static bool is_list(const json_t *value)
{
	for (size_t i = 0; i < json_array_size(value); i++)
		if (!json_is_string(json_array_get(value, i)))
			return false;
	return json_is_array(value);
}

static const char *shape_fault(json_t *request)
{
	const json_t *calls = json_object_get(request, "methodCalls");
	json_t *created = json_object_get(request, "createdIds");
	const char *key;
	json_t *value;

	if (!is_list(json_object_get(request, "using")))
		return "\"using\" must be a list of strings.";
	if (!json_is_array(calls))
		return "\"methodCalls\" must be an array.";
	JMAP_EACH (calls, i, value)
		if (json_array_size(value) != 3 ||
		    !json_is_string(json_array_get(value, 0)) ||
		    !json_is_object(json_array_get(value, 1)) ||
		    !json_is_string(json_array_get(value, 2)))
			return "A method call must be [name, arguments, id].";
	if (created && !json_is_null(created) && !json_is_object(created))
		return "\"createdIds\" must be an object.";
	JMAP_EACH_MEMBER (created, key, value)
		if (!jmap_is_id(jmap_slice(value)))
			return "The values of \"createdIds\" must be ids.";
	return NULL;
}

static json_t *refuse(json_t *request, struct jmap_request_fault fault,
		      struct jmap_request_fault *fault_r)
{
	json_decref(request);
	*fault_r = fault;
	return NULL;
}

json_t *jmap_request_parse(struct slice content_type, struct slice body,
			   struct arena *arena, size_t *values_r,
			   struct jmap_request_fault *fault_r)
{
	struct jmap_request_fault fault = { .type = "notJSON" };
	json_error_t error;
	json_t *request;

	fault.detail = "The Content-Type must be application/json.";
	if (!slice_eq_nocase(slice_trim(slice_cut(&content_type, ';')),
			     SLICE_LIT("application/json")))
		return refuse(NULL, fault, fault_r);
	if (!jmap_json_is_small(body, JMAP_DEPTH_MAX, JMAP_VALUES_MAX,
				values_r))
		return refuse(
			NULL,
			(struct jmap_request_fault){
				"limit", "maxSizeRequest",
				arena_printf(arena,
					     "The request has more than %d "
					     "values, or more than %d levels.",
					     JMAP_VALUES_MAX, JMAP_DEPTH_MAX) },
			fault_r);
	request = json_loadb(body.len > 0 ? (const char *)body.data : "",
			     body.len, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY,
			     &error);
	if (!request) {
		fault.detail =
			arena_printf(arena, "Line %d, column %d: %s.",
				     error.line, error.column, error.text);
		return refuse(NULL, fault, fault_r);
	}
	fault = (struct jmap_request_fault){ "notRequest", NULL,
					     shape_fault(request) };
	if (fault.detail)
		return refuse(request, fault, fault_r);
	fault = (struct jmap_request_fault){
		"limit", "maxCallsInRequest", "The request has too many calls."
	};
	if (json_array_size(json_object_get(request, "methodCalls")) >
	    JMAP_CALLS_MAX)
		return refuse(request, fault, fault_r);
	return request;
}

/* ---- references ---- */

bool jmap_request_takes_from(const json_t *calls, size_t count,
			     const json_t *call_id, const char *verb,
			     const char *argument)
{
	for (size_t i = count; i < json_array_size(calls); i++) {
		const json_t *call = json_array_get(calls, i);
		const json_t *ids =
			json_object_get(json_array_get(call, 1), argument);

		if (slice_has_suffix(jmap_slice(json_array_get(call, 0)),
				     slice_str(verb)) &&
		    json_equal(json_object_get(ids, "resultOf"), call_id))
			return true;
	}
	return false;
}

bool jmap_request_refers_to(const json_t *calls, size_t count,
			    const json_t *call_id)
{
	const char *key;
	json_t *value;

	for (size_t i = count; i < json_array_size(calls); i++)
		JMAP_EACH_MEMBER (json_array_get(json_array_get(calls, i), 1),
				  key, value)
			if (key[0] == '#' &&
			    json_equal(json_object_get(value, "resultOf"),
				       call_id))
				return true;
	return false;
}

bool jmap_pointer_next(struct slice *pointer, struct arena *arena,
		       const char **token_r)
{
	struct slice raw = slice_cut(pointer, '/');
	char *token = arena_alloc(arena, raw.len + 1);

	*token_r = token;
	for (size_t i = 0; i < raw.len; i++) {
		uint8_t next = i + 1 < raw.len ? raw.data[i + 1] : 0;

		if (raw.data[i] != '~') {
			*token++ = (char)raw.data[i];
			continue;
		}
		if (next != '0' && next != '1')
			return false;
		*token++ = next == '0' ? '~' : '/';
		i++;
	}
	*token = 0;
	return true;
}

static json_t *child_of(const json_t *value, const char *token)
{
	uint64_t index;

	if (!json_is_array(value))
		return json_object_get(value, token);
	if ((token[0] == '0' && token[1]) ||
	    !slice_to_u64(slice_str(token), SIZE_MAX, &index))
		return NULL;
	return json_array_get(value, (size_t)index);
}

/* Appends what `token` selects in each of `values`. False: one has nothing. */
static bool select_all(const json_t *values, const char *token, json_t *out,
		       bool *is_list_r)
{
	json_t *value;

	JMAP_EACH (values, i, value) {
		bool maps = json_is_array(value) && strcmp(token, "*") == 0;

		*is_list_r |= maps;
		if (maps ? json_array_extend(out, value)
			 : json_array_append(out, child_of(value, token)))
			return false;
		if (json_array_size(out) > JMAP_VALUES_MAX)
			return false;
	}
	return true;
}

/* NULL: it would be too long. */
static json_t *flattened(json_t *values)
{
	json_t *flat = json_array(), *value;

	JMAP_EACH (values, i, value) {
		if (json_is_array(value))
			json_array_extend(flat, value);
		else
			json_array_append(flat, value);
		if (json_array_size(flat) > JMAP_VALUES_MAX) {
			json_decref(flat);
			return NULL;
		}
	}
	return flat;
}

static json_t *evaluate(json_t *root, struct slice path)
{
	json_t *values = json_pack("[O]", root), *found = NULL;
	bool good = path.len == 0 || path.data[0] == '/';
	size_t visited = 0;
	bool is_list = false;
	struct arena arena = { 0 };
	const char *token;

	for (size_t depth = 0; good && path.len > 0; depth++) {
		struct slice rest = slice_from(path, 1);
		json_t *next = json_array();

		path = slice_from(rest, slice_find(rest, '/'));
		visited += json_array_size(values);
		good = depth < JMAP_DEPTH_MAX && visited <= JMAP_VALUES_MAX &&
		       jmap_pointer_next(&rest, &arena, &token) &&
		       select_all(values, token, next, &is_list);
		json_decref(values);
		values = next;
	}
	if (good)
		found = is_list ? flattened(values)
				: json_incref(json_array_get(values, 0));
	json_decref(values);
	arena_fini(&arena);
	return found;
}

json_t *jmap_reference_find(const json_t *responses, const json_t *reference)
{
	const json_t *path = json_object_get(reference, "path");
	json_t *response;

	JMAP_EACH (responses, i, response) {
		if (!json_equal(json_array_get(response, 2),
				json_object_get(reference, "resultOf")))
			continue;
		if (!json_is_string(path) ||
		    !json_equal(json_array_get(response, 0),
				json_object_get(reference, "name")))
			return NULL;
		return evaluate(json_array_get(response, 1), jmap_slice(path));
	}
	return NULL;
}

/* ---- arguments ---- */

/* Returns what the value must be if it is something else; or NULL. */
static const char *type_fault(const json_t *value, uint8_t type)
{
	json_int_t number = json_integer_value(value);
	bool is_int = json_is_integer(value) && number <= INT_MAX_SAFE &&
		      number >= -INT_MAX_SAFE;
	int64_t date_s;

	switch (type | 0x20) {
	case 's':
		return json_is_string(value) ? NULL : "a string";
	case 'd':
		return jmap_utc_date_parse(jmap_slice(value), &date_s)
			       ? NULL
			       : "a UTCDate";
	case 'b':
		return json_is_boolean(value) ? NULL : "true or false";
	case 'i':
		return is_int ? NULL : "an integer";
	case 'u':
		return is_int && number >= 0 ? NULL : "an integer from 0 up";
	case 'l':
		return is_list(value) ? NULL : "a list of strings";
	case 'a':
		return json_is_array(value) ? NULL : "an array";
	default:
		return json_is_object(value) ? NULL : "an object";
	}
}

static bool names(struct slice list, const char *name)
{
	while (list.len > 0) {
		struct slice entry = slice_cut(&list, ' ');

		if (slice_eq(slice_cut(&entry, ':'), slice_str(name)))
			return true;
	}
	return strcmp(name, "accountId") == 0;
}

const char *jmap_arguments_fault(json_t *args, const char *list,
				 struct arena *arena)
{
	const char *key;
	json_t *value;

	for (struct slice rest = slice_str(list); rest.len > 0;) {
		struct slice type = slice_cut(&rest, ' ');
		struct slice name = slice_cut(&type, ':');
		const char *fault;

		value = json_object_getn(args, (const char *)name.data,
					 name.len);
		if ((!value || json_is_null(value)) && type.data[0] >= 'a')
			continue;
		fault = type_fault(value, type.data[0]);
		if (fault)
			return arena_printf(arena, "%.*s must be %s",
					    SLICE_FMT(name), fault);
	}
	JMAP_EACH_MEMBER (args, key, value)
		if (!json_is_null(value) && !names(slice_str(list), key))
			return arena_printf(arena, "unknown argument %s", key);
	return NULL;
}
