/*
 * Builds openapi.json from the table of routes.
 */
#include "server/web/api/api_openapi.h"

#include "base/text/letter_case.h"
#include "cluster/directory/accounts/api_token.h"
#include "node/core/admin_string.h"
#include "server/web/api/api_route.h"

#define NOT_FOR_DOMAINS "Not for the token of a domain."

static const struct {
	const char *status;
	const char *text;
} errors[] = {
	{ "400", "The request is malformed." },
	{ "401", "The token is missing, wrong or revoked." },
	{ "403", "The token may not do this, or the connection needs TLS." },
	{ "404", "An object does not exist." },
	{ "409", "The object exists already, or its state prevents this." },
	{ "413", "The body is too large." },
	{ "415", "The body is not application/json." },
	{ "422", "A value is not acceptable." },
	{ "429", "The token has too many requests in progress." },
	{ "503", "The cluster cannot complete this now. Repeat the request." },
	{ "504", "Whether the change was made is unknown." },
	{ "507", "The cluster has no space left." },
};

static const struct api_field error_fields[] = {
	{ "error", API_TEXT, API_REQUIRED, .help = "A code such as NOTFOUND." },
	{ "text", API_TEXT, API_REQUIRED, .help = "The reason, in English." },
	{ "result", API_ANY, 0, .help = "What was done, if a part was." },
	{ 0 },
};

static const struct api_field next_field = {
	"next",
	API_TEXT,
	API_REQUIRED | API_NULL,
	.help = "Pass it as `after` to get the next page; null on the last.",
};

static const struct api_field truncated_field = {
	"truncated",
	API_BOOL,
	API_REQUIRED,
	.help = "There are more items than `limit`; select fewer.",
};

static const struct api_field shortfall_fields[] = {
	{ "complete", API_BOOL, 0,
	  .help = "Only present, as false, if something is left out." },
	{ "shortfall", API_TEXT, 0, .help = "What that is, in English." },
};

/* ---- schemas ---- */

static const char *type_name(const struct api_field *field)
{
	if (field->type == API_BOOL || field->type == API_FLAG)
		return "boolean";
	return api_field_is_numeric(field) ? "integer" : "string";
}

static json_t *choice_schema(const char *choices)
{
	return json_pack("{s:s, s:o}", "type", "string", "enum",
			 admin_strings(slice_str(choices), ' '));
}

static json_t *input_schema(const struct api_field *field)
{
	bool numeric = api_field_is_numeric(field);
	json_t *schema;

	if (field->type == API_BOOL || field->type == API_FLAG)
		return json_pack("{s:s}", "type", "boolean");
	if (field->choices && !numeric)
		return choice_schema(field->choices);
	schema = json_pack("{s:s, s:i, s:I}", "type", type_name(field),
			   numeric ? "minimum" : "minLength",
			   field->flags & API_EMPTY ? 0 : 1,
			   numeric ? "maximum" : "maxLength",
			   (json_int_t)api_field_max(field));
	if (!field->choices)
		return schema;
	return json_pack("{s:[o, o]}", "oneOf", schema,
			 choice_schema(field->choices));
}

static json_t *output_schema(const struct api_field *field)
{
	if (field->type == API_ANY)
		return json_object();
	if (field->flags & API_NULL)
		return json_pack("{s:[s, s]}", "type", type_name(field),
				 "null");
	return json_pack("{s:s}", "type", type_name(field));
}

static json_t *array_of(json_t *items)
{
	return json_pack("{s:s, s:o}", "type", "array", "items", items);
}

static void add_property(json_t *object, const struct api_field *field,
			 json_t *schema)
{
	json_object_set_new(schema, "description",
			    json_sprintf("%s%s", field->help,
					 field->flags & API_CLUSTER
						 ? " " NOT_FOR_DOMAINS
						 : ""));
	json_object_set_new(json_object_get(object, "properties"), field->name,
			    schema);
	if (field->flags & API_REQUIRED)
		json_array_append_new(json_object_get(object, "required"),
				      json_string(field->name));
}

/* Later releases may add fields, so other properties are not ruled out. */
static json_t *object_schema(const struct api_field *fields)
{
	json_t *object = json_pack("{s:s, s:{}, s:[]}", "type", "object",
				   "properties", "required");

	for (const struct api_field *at = fields; at && at->name; at++)
		add_property(object, at,
			     at->flags & API_ARRAY ? array_of(output_schema(at))
						   : output_schema(at));
	return object;
}

static json_t *body_schema(const struct api_route *route)
{
	struct api_inputs inputs = api_route_inputs(route);
	json_t *object = object_schema(NULL);
	json_t *alternatives = json_array();

	for (size_t i = 0; i < inputs.count; i++) {
		const struct api_field *at = &inputs.at[i].field;
		json_t *schema;

		if (inputs.at[i].where != API_IN_BODY)
			continue;
		schema = input_schema(at);
		if (at->flags & API_ARRAY) {
			schema = array_of(schema);
			json_object_set_new(schema, "minItems",
					    json_integer(1));
			json_object_set_new(schema, "maxItems",
					    json_integer(API_ARRAY_MAX));
		}
		add_property(object, at, schema);
		if (at->flags & API_ONE_OF)
			json_array_append_new(
				alternatives,
				json_pack("{s:[s]}", "required", at->name));
	}
	json_object_set_new(object, "additionalProperties", json_false());
	json_object_set_new(object, "minProperties", json_integer(1));
	if (json_array_size(alternatives) > 0)
		json_object_set(object, "oneOf", alternatives);
	json_decref(alternatives);
	return object;
}

static json_t *result_schema(const struct api_route *route)
{
	static const struct api_field items = {
		"items", API_ANY, API_REQUIRED, .help = "One page of the list."
	};
	json_t *object = object_schema(route->flags & API_SINGLE ? route->item
								 : route->out);
	const struct api_field *end =
		api_route_is_paged(route) ? &next_field : &truncated_field;

	if (api_route_is_list(route)) {
		add_property(object, &items,
			     array_of(object_schema(route->item)));
		add_property(object, end, output_schema(end));
	}
	if (end != &truncated_field && (route->flags & API_CAPPED))
		add_property(object, &truncated_field,
			     output_schema(&truncated_field));
	for (size_t i = 0; i < ARRAY_LEN(shortfall_fields); i++)
		add_property(object, &shortfall_fields[i],
			     output_schema(&shortfall_fields[i]));
	if (route->flags & API_DRY_RUN)
		return json_pack("{s:[o, o]}", "anyOf", object,
				 object_schema(api_preview_fields));
	return object;
}

/* ---- operations ---- */

static json_t *content(json_t *schema)
{
	return json_pack("{s:{s:o}}", "application/json", "schema", schema);
}

static json_t *response(const char *text, json_t *schema)
{
	return json_pack("{s:s, s:o}", "description", text, "content",
			 content(schema));
}

static json_t *reference(const char *kind, const char *name)
{
	return json_pack("{s:o}", "$ref",
			 json_sprintf("#/components/%s/%s", kind, name));
}

/* The first field of the body names the new object. */
static json_t *link_to(const struct api_route *from, const struct api_route *to)
{
	struct api_inputs inputs = api_route_inputs(to);
	json_t *values = json_object();
	const char *name = NULL;

	for (size_t i = 0;
	     i < inputs.count && inputs.at[i].where == API_IN_PATH; i++) {
		name = inputs.at[i].field.name;
		json_object_set_new(values, name,
				    json_sprintf("$request.path.%s", name));
	}
	json_object_set_new(values, name,
			    json_sprintf("$request.body#/%.*s",
					 (int)strcspn(from->in, " "),
					 from->in));
	return json_pack("{s:s, s:o}", "operationId", to->id, "parameters",
			 values);
}

/* From POST /users to the operations of /users/{user}. */
static json_t *links(const struct api_route *from)
{
	json_t *all = json_object();

	for (const struct api_route *to = api_routes; to->id; to++) {
		const char *last = strrchr(to->path, '/');
		struct slice parent =
			slice_of(to->path, (size_t)(last - to->path));

		if (last[1] == '{' && slice_eq(parent, slice_str(from->path)))
			json_object_set_new(all, to->id, link_to(from, to));
	}
	return all;
}

static json_t *responses(const struct api_route *route)
{
	json_t *all =
		json_pack("{s:o}", route->flags & API_CREATES ? "201" : "200",
			  response("Success.", result_schema(route)));

	if (route->flags & API_CREATES)
		json_object_set_new(json_object_get(all, "201"), "links",
				    links(route));
	for (size_t i = 0; i < ARRAY_LEN(errors); i++)
		json_object_set_new(all, errors[i].status,
				    reference("responses", errors[i].status));
	json_object_set_new(
		all, "414",
		json_pack("{s:s}", "description", "The URL is too long."));
	if (route->login == API_LOGIN_OPEN)
		json_object_set_new(
			all, "428",
			response("The password is right; send a code too.",
				 reference("schemas", "Error")));
	return all;
}

static json_t *parameters(const struct api_route *route)
{
	struct api_inputs inputs = api_route_inputs(route);
	json_t *all = json_array();

	for (size_t i = 0; i < inputs.count; i++) {
		const struct api_field *field = &inputs.at[i].field;
		bool in_path = inputs.at[i].where == API_IN_PATH;

		if (inputs.at[i].where == API_IN_BODY)
			continue;
		json_array_append_new(
			all, json_pack("{s:s, s:s, s:b, s:s, s:o}", "name",
				       field->name, "in",
				       in_path ? "path" : "query", "required",
				       (int)(in_path ||
					     (field->flags & API_REQUIRED)),
				       "description", field->help, "schema",
				       input_schema(field)));
	}
	return all;
}

static const char *grant_of(const struct api_route *route)
{
	unsigned grant = action_grants(route->action);

	return grant ? api_grant_name(grant) : NULL;
}

static json_t *operation(const struct api_route *route)
{
	struct slice path = slice_str(route->path + 1);
	json_t *body = NULL;

	if (api_route_has_body(route))
		body = json_pack("{s:b, s:o}", "required", 1, "content",
				 content(body_schema(route)));
	return json_pack(
		"{s:s, s:[o], s:s, s:s*, s:s*, s:s*, s:o*, s:o, s:o*, s:o}",
		"operationId", route->id, "tags",
		admin_string(slice_cut(&path, '/')), "summary", route->summary,
		"description",
		action_is_for_domains(route->action) ? NULL : NOT_FOR_DOMAINS,
		"x-command", route->login ? NULL : route->command, "x-allow",
		grant_of(route), "security",
		route->login == API_LOGIN_OPEN ? json_array() : NULL,
		"parameters", parameters(route), "requestBody", body,
		"responses", responses(route));
}

static json_t *paths(void)
{
	json_t *all = json_object();
	struct buf method = { 0 };

	for (const struct api_route *route = api_routes; route->id; route++) {
		if (!json_object_get(all, route->path))
			json_object_set_new(all, route->path, json_object());
		buf_clear(&method);
		letter_case_fold(slice_str(route->method), &method);
		json_object_set_new(json_object_get(all, route->path),
				    buf_cstr(&method), operation(route));
	}
	buf_fini(&method);
	return all;
}

static json_t *components(void)
{
	json_t *failures = json_object();

	for (size_t i = 0; i < ARRAY_LEN(errors); i++)
		json_object_set_new(failures, errors[i].status,
				    response(errors[i].text,
					     reference("schemas", "Error")));
	return json_pack("{s:{s:{s:s, s:s}}, s:{s:o}, s:o}", "securitySchemes",
			 "token", "type", "http", "scheme", "bearer", "schemas",
			 "Error", object_schema(error_fields), "responses",
			 failures);
}

json_t *api_openapi(void)
{
	json_t *info =
		json_pack("{s:s, s:s, s:s}", "title", "Murder", "version", "1",
			  "description",
			  "Create a token with `murderctl api-token create`. "
			  "An operation with x-allow needs that word in the "
			  "token's --allow. "
			  "The limits of strings count bytes of UTF-8.");

	return json_pack("{s:s, s:o, s:[{s:s}], s:[{s:[]}], s:o, s:o}",
			 "openapi", "3.1.0", "info", info, "servers", "url",
			 API_PREFIX, "security", "token", "paths", paths(),
			 "components", components());
}
