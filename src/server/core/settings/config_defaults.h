/*
 * Chooses the defaults that depend on the level at which the cluster was
 * created (node/settings/defaults.def), or on other settings. Pure.
 */
#ifndef SERVER_SETTINGS_CONFIG_DEFAULTS_H
#define SERVER_SETTINGS_CONFIG_DEFAULTS_H

#include "server/core/settings/config_schema.h"

/* `settings` are as the file has them. `created`: see new_defaults_level. */
void config_defaults_apply(struct settings *settings, uint32_t created);

/* Is the row's default in `settings` an old one that is less safe? */
bool config_default_is_weaker(const struct settings *settings,
			      const struct config_row *row);

/* Does the row's default depend on the level of creation? */
bool config_default_varies(const struct config_row *row);

#endif
