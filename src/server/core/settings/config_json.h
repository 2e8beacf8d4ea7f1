/*
 * The value of a setting as JSON, in one spelling and without secrets. Pure.
 */
#ifndef SERVER_SETTINGS_CONFIG_JSON_H
#define SERVER_SETTINGS_CONFIG_JSON_H

#include <jansson.h>

#include "node/settings/config_schema.h"

#define CONFIG_HIDDEN "***" /* in place of a secret */

/*
 * A new reference: a boolean, a number, a string such as "64M" or "7d", an
 * array, or null for a text that is not set.
 */
json_t *config_json(const struct settings *settings,
		    const struct config_row *row);

#endif
