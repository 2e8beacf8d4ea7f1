/*
 * The REST API's view of the table of admin commands (api_route.h).
 */
#include "server/web/api/api_route.h"

#include "base/panic.h"
#include "server/admin/admin_order.h"
#include "server/admin/admin_row.h"

/* clang-format off */
#define FIELD(name, type, flags, ...) \
	{ name, API_##type, flags, .help = __VA_ARGS__ }
#define FIELDS(...) (const struct api_field[]){ __VA_ARGS__, { 0 } }

/* `action` is a row of cluster/access/actions.def. */
const struct api_route api_routes[] = {
#define ROUTE(id, method, path, command, action, flags, ...) \
	{ id, #method, path, command, ACTION_##action, flags, \
	  .summary = __VA_ARGS__ },
#include "server/admin/admin_commands.def"
	{ 0 },
};

static const struct api_field path_fields[] = {
#define VARIABLE(...) FIELD(__VA_ARGS__),
#include "server/admin/admin_commands.def"
};

const struct api_field api_preview_fields[] = {
	FIELD("dry_run", BOOL, API_REQUIRED, "True: nothing was changed."),
	FIELD("final", BOOL, API_REQUIRED, "The change could not be undone."),
	FIELD("actions", TEXT, API_REQUIRED | API_ARRAY,
		"What the request would do, in English."),
	FIELD("objects", ANY, 0, "What would go, by name. A domain gets only "
		"its own users, aliases and groups."),
	FIELD("unlisted", NUMBER, 0, "The number of other objects."),
	FIELD("outside_counts", ANY, 0,
		"For a domain: the number of those outside it, by their text."),
	FIELD("note", TEXT, API_CLUSTER, "A consequence, in English."),
	{ 0 },
};

/* clang-format on */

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
	.max = ADMIN_ORDER_TEXT_MAX + 1 + NAMES_MAILBOX_MAX,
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

static struct api_field path_field(struct slice name)
{
	for (size_t i = 0; i < ARRAY_LEN(path_fields); i++)
		if (slice_eq(name, slice_str(path_fields[i].name)))
			return path_fields[i];
	PANIC("a route has the unknown variable %.*s", SLICE_FMT(name));
}

static struct api_field arg_field(const struct api_route *route,
				  struct slice name)
{
	const struct admin_arg *arg =
		route->login ? route->args
			     : admin_command_find(route->command)->args;

	for (; arg && arg->kind != ARG_END; arg++) {
		struct api_field field = arg->api;

		field.key = admin_arg_key(arg);
		if (!field.name)
			field.name = field.key;
		if (field.max == 0 && arg->max < API_NUMBER_MAX)
			field.max = arg->max;
		if (field.help && slice_eq(name, slice_str(field.name)))
			return field;
	}
	PANIC("%s has the unknown input %.*s", route->id, SLICE_FMT(name));
}

static void add_input(struct api_inputs *inputs, struct api_field field,
		      enum api_place where)
{
	MUST(inputs->count < API_INPUTS_MAX);
	inputs->at[inputs->count++] = (struct api_input){ field, where };
}

struct api_inputs api_route_inputs(const struct api_route *route)
{
	struct slice names = slice_str(route->in ? route->in : "");
	struct api_inputs inputs = { 0 };

	for (struct slice rest = slice_str(route->path); rest.len > 0;) {
		struct slice segment = slice_cut(&rest, '/');

		if (slice_cut_end(&segment, '}'))
			add_input(&inputs, path_field(slice_from(segment, 1)),
				  API_IN_PATH);
	}
	while (names.len > 0)
		add_input(&inputs, arg_field(route, slice_cut(&names, ' ')),
			  api_route_has_body(route) ? API_IN_BODY
						    : API_IN_QUERY);
	if (route->flags & API_BY_DOMAIN)
		add_input(&inputs, domain_field, API_IN_QUERY);
	if (route->flags & API_SEARCH)
		add_input(&inputs, search_field, API_IN_QUERY);
	if (route->flags & (API_DRY_RUN | API_OWN_DRY_RUN))
		add_input(&inputs, dry_run_field, API_IN_QUERY);
	if (api_route_is_list(route))
		add_input(&inputs, limit_field, API_IN_QUERY);
	if (api_route_is_paged(route))
		add_input(&inputs, after_field, API_IN_QUERY);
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
