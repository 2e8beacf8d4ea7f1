/*
 * `murderctl config show`. A worker reads the file as it is now, so that the
 * answer also has the changes that wait for a reload or a restart.
 */
#include "server/admin/admin_call.h"
#include "server/core/conn/server.h"
#include "server/admin/runtime/reloader.h"
#include "server/core/settings/config_defaults.h"
#include "server/core/settings/config_report.h"
#include "server/core/settings/config_json.h"
#include "server/core/settings/settings_watch.h"

struct show {
	struct settings on_disk;
	bool is_read;
	struct buf problems;
};

static const char *const origins[] = {
	[SETTINGS_FROM_DEFAULT] = "default",
	[SETTINGS_FROM_FILE] = "file",
	[SETTINGS_FROM_ENVIRONMENT] = "environment",
	[SETTINGS_FROM_OPTION] = "option",
	[SETTINGS_FROM_LEVEL] = "created_level",
	[SETTINGS_FROM_MAJORITY] = "majority",
};

static void add_pending(const struct settings *loaded,
			const struct settings *on_disk,
			const struct config_row *row, json_t *item)
{
	if (!config_differs(row, loaded, on_disk) &&
	    (!config_default_varies(row) ||
	     config_origin(loaded, row) == config_origin(on_disk, row)))
		return;
	field_set(item, "pending",
		  FIELDS("value", config_json(on_disk, row), "needs",
			 row->change == CONFIG_LIVE ? "reload" : "restart"));
}

static const char *scope_name(unsigned scope)
{
	if (scope & CONFIG_LOCAL)
		return "local";
	return scope & CONFIG_AS_PRESENCE ? "all_or_none" : "cluster";
}

static json_t *row_json(const struct admin_call *call,
			const struct config_row *row)
{
	const struct show *show = call->state;
	const struct settings *settings = call->node->settings;
	const struct settings *loaded =
		settings_watch_file(call->node->server->settings_watch);
	json_t *item =
		FIELDS("name", row->key, "value", config_json(settings, row),
		       "source", origins[config_origin(settings, row)], "scope",
		       scope_name(config_scope_of(settings, row)), "weaker",
		       json_false());

	if (show->is_read)
		add_pending(loaded, &show->on_disk, row, item);
	return item;
}

static void answer(struct admin_call *call)
{
	struct show *show = call->state;
	struct slice name = admin_name(call);
	uint32_t created =
		settings_watch_created(call->node->server->settings_watch);
	json_t *items = json_array();

	for (size_t i = 0; i < config_schema_count; i++)
		if (!(config_schema[i].scope & CONFIG_RETIRED) &&
		    (name.len == 0 ||
		     config_row_is_named(&config_schema[i], name)))
			field_append(items, row_json(call, &config_schema[i]));
	if (json_array_size(items) == 0) {
		json_decref(items);
		admin_fail(call, ERR_NOTFOUND,
			   "there is no setting or section \"%.*s\"",
			   SLICE_FMT(name));
		return;
	}
	admin_ok(call, FIELDS("created_level",
			      created == UINT32_MAX ? json_null()
						    : json_integer(created),
			      "settings", items, "problems",
			      admin_strings(buf_slice(&show->problems), '\n')));
}

/* On a worker. */
static void read_file(struct admin_call *call)
{
	struct show *show = call->state;

	show->is_read = reloader_peek(call->node->server->reloader,
				      &show->on_disk, &show->problems);
}

static void fini(struct admin_call *call)
{
	struct show *show = call->state;

	settings_fini(&show->on_disk);
	buf_fini(&show->problems);
}

void admin_config_show(struct admin_call *call)
{
	struct show *show = admin_new_state(call, sizeof(*show), fini);

	settings_init(&show->on_disk);
	admin_on_pool(call, read_file, answer);
}
