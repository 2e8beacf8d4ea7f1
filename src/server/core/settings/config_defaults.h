/*
 * Chooses the defaults that depend on other settings, or on the cluster's age
 * (docs/design/settings.md#defaults). `created`: upgrade_created_level. Pure.
 */
#ifndef SERVER_SETTINGS_CONFIG_DEFAULTS_H
#define SERVER_SETTINGS_CONFIG_DEFAULTS_H

#include "node/settings/config_schema.h"

/* Makes the values in force from those of the file. */
void config_defaults_apply(struct settings *settings, uint32_t created);

/* Makes from the values in force those that release 0.26 would have; with a
 * `key`, only that one. */
void config_defaults_revert(struct settings *settings, uint32_t created,
			    const char *key);

/* May the row's default be another than that of settings_init? */
bool config_default_varies(const struct config_row *row);

#endif
