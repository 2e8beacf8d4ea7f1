/*
 * The results of `murderctl reload` and `murderctl config show` as text.
 */
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "cmd/ctl.h"

static void print_problems(const json_t *result)
{
	const json_t *problems = json_object_get(result, "problems");

	for (size_t i = 0; i < json_array_size(problems); i++)
		fprintf(stderr, "murderctl: %s\n",
			json_string_value(json_array_get(problems, i)));
}

/* ---- reload ---- */

void ctl_print_reload(const json_t *result)
{
	size_t applied = field_length(result, "applied");
	size_t waiting = field_length(result, "needs_restart");
	size_t files = field_length(result, "files");
	const json_t *file;

	print_problems(result);
	if (applied > 0)
		ctl_show(result, "applied: {list:applied}\n");
	FIELD_EACH (json_object_get(result, "files"), file)
		ctl_show(file, "{change}: {path} ({setting})\n");
	if (field_length(result, "dropped_keys") > 0)
		ctl_show(result, "dropped keys: {list:dropped_keys}\n");
	if (waiting > 0)
		ctl_show(result, "needs a restart: {list:needs_restart}\n");
	if (field_flag(result, "refused"))
		fprintf(stderr, "murderctl: no setting was changed\n");
	else if (applied + waiting + files + field_length(result, "problems") ==
		 0)
		printf("the settings are unchanged\n");
}

/* ---- config show ---- */

static void print_value(const json_t *value)
{
	char *text = json_dumps(value, JSON_ENCODE_ANY);

	fputs(json_is_null(value) || !text ? "(none)" : text, stdout);
	mem_free(text);
}

static const char *source_text(const char *source)
{
	return strcmp(source, "created_level") == 0
		       ? "default of an upgraded cluster"
		       : source;
}

static const char *scope_text(const char *scope)
{
	if (strcmp(scope, "all_or_none") == 0)
		return "local, but set on all nodes or none";
	return strcmp(scope, "local") == 0 ? "local" : "cluster-wide";
}

static void print_setting(const json_t *setting)
{
	const json_t *pending = json_object_get(setting, "pending");

	printf("%s = ", ctl_text(setting, "name"));
	print_value(json_object_get(setting, "value"));
	printf("  # %s; %s", source_text(ctl_text(setting, "source")),
	       scope_text(ctl_text(setting, "scope")));
	if (pending) {
		printf("; after a %s: ", ctl_text(pending, "needs"));
		print_value(json_object_get(pending, "value"));
	}
	putchar('\n');
}

void ctl_print_config(const json_t *result)
{
	const json_t *settings = json_object_get(result, "settings");

	for (size_t i = 0; i < json_array_size(settings); i++)
		print_setting(json_array_get(settings, i));
	print_problems(result);
}
