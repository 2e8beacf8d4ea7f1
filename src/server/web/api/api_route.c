/*
 * Finds a route and its inputs (api_route.h).
 */
#include "server/web/api/api_route.h"

#include "base/panic.h"
#include "cluster/directory/accounts/scripts.h"

static const struct api_field limit_field = {
	"limit",
	API_NUMBER,
	0,
	.max = API_PAGE_MAX,
	.help = "The most items to return; 100 by default.",
};

static const struct api_field after_field = {
	"after",
	API_TEXT,
	API_EMPTY,
	.max = SCRIPT_NAME_MAX,
	.help = "The value of `next` in the previous page.",
};

static const struct api_field domain_field = {
	"domain",
	API_DOMAIN,
	0,
	.help = "List only names with this domain.",
};

static const struct api_field search_field = {
	"search",
	API_TEXT,
	API_EMPTY,
	.max = NAMES_USER_MAX,
	.help = "List only items that contain this text, in any letter case.",
};

static const struct api_field dry_run_field = {
	"dry_run",
	API_FLAG,
	0,
	.key = "dry",
	.help = "Change nothing, and return what the request would do.",
};

uint64_t api_field_max(const struct api_field *field)
{
	if (field->max > 0)
		return field->max;
	if (api_field_is_numeric(field))
		return API_NUMBER_MAX;
	if (field->type == API_SCRIPT)
		return (uint64_t)SCRIPT_SIZE_MAX;
	return api_field_has_domain(field) ? NAMES_USER_MAX : API_TEXT_MAX;
}

static const struct api_field *path_field(struct slice name)
{
	for (const struct api_field *at = api_path_fields; at->name; at++)
		if (slice_eq(name, slice_str(at->name)))
			return at;
	PANIC("a route has the unknown variable %.*s", SLICE_FMT(name));
}

static void add_input(struct api_inputs *inputs, struct api_input input)
{
	MUST(inputs->count < API_INPUTS_MAX);
	inputs->at[inputs->count++] = input;
}

struct api_inputs api_route_inputs(const struct api_route *route)
{
	struct api_inputs inputs = { 0 };
	struct api_input input = { .where = API_IN_PATH };

	for (struct slice rest = slice_str(route->path); rest.len > 0;) {
		struct slice segment = slice_cut(&rest, '/');

		if (!slice_cut_end(&segment, '}'))
			continue;
		input.field = path_field(slice_from(segment, 1));
		add_input(&inputs, input);
	}
	input.where = api_route_has_body(route) ? API_IN_BODY : API_IN_QUERY;
	for (input.field = route->in; input.field && input.field->name;
	     input.field++)
		add_input(&inputs, input);
	if (route->flags & API_BY_DOMAIN)
		add_input(&inputs,
			  (struct api_input){ &domain_field, API_IN_QUERY });
	if (route->flags & API_SEARCH)
		add_input(&inputs,
			  (struct api_input){ &search_field, API_IN_QUERY });
	if (route->flags & (API_DRY_RUN | API_OWN_DRY_RUN))
		add_input(&inputs,
			  (struct api_input){ &dry_run_field, API_IN_QUERY });
	if (api_route_is_list(route))
		add_input(&inputs,
			  (struct api_input){ &limit_field, API_IN_QUERY });
	if (api_route_is_paged(route))
		add_input(&inputs,
			  (struct api_input){ &after_field, API_IN_QUERY });
	return inputs;
}

static bool path_matches(struct slice pattern, struct slice path)
{
	while (pattern.len > 0) {
		struct slice wanted = slice_cut(&pattern, '/');
		struct slice segment = slice_cut(&path, '/');

		if (slice_cut_end(&wanted, '}') ? segment.len == 0
						: !slice_eq(segment, wanted))
			return false;
	}
	return path.len == 0;
}

const struct api_route *api_route_find(struct slice method, struct slice path,
				       struct buf *allow)
{
	if (!slice_has_prefix(path, SLICE_LIT(API_PREFIX)) ||
	    slice_has_suffix(path, SLICE_LIT("/")))
		return NULL;
	path = slice_from(path, strlen(API_PREFIX));
	if (slice_eq(method, SLICE_LIT("HEAD")))
		method = SLICE_LIT("GET");
	for (const struct api_route *route = api_routes; route->id; route++) {
		if (!path_matches(slice_str(route->path), path))
			continue;
		if (slice_eq(method, slice_str(route->method)))
			return route;
		buf_printf(allow, "%s%s%s", allow->len > 0 ? ", " : "",
			   route->method,
			   api_route_only_reads(route) ? ", HEAD" : "");
	}
	return NULL;
}
