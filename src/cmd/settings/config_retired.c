/*
 * Warnings of retired settings (config_retired.h).
 */
#include "cmd/settings/config_retired.h"

#include "base/log.h"
#include "node/settings/config_schema.h"

#define IGNORED "this setting is retired, and false is ignored; remove "

void config_find_retired(const struct settings *file, settings_fault *warn,
			 void *arg)
{
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];

		if ((row->scope & CONFIG_RETIRED) && !config_number(file, row))
			warn(arg, row->key,
			     config_origin(file, row) == SETTINGS_FROM_FILE
				     ? IGNORED "it from the file"
				     : IGNORED "its variable MURDER_CONF_*");
	}
}

static void log_warning(void *arg, const char *key, const char *text)
{
	const char *const *path = arg;

	LOG_WARN("%s: %s: %s", *path, key, text);
}

void config_log_retired(const char *path, const struct settings *file)
{
	config_find_retired(file, log_warning, &path);
}
