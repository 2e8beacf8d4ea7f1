/*
 * Checks the value of one setting and stores it.
 */
#ifndef CMD_CONFIG_VALUE_H
#define CMD_CONFIG_VALUE_H

#include <libconfig.h>

#include "base/buf.h"
#include "node/settings/config_schema.h"
#include "node/settings/settings.h"

#define CONFIG_SHOWN_MAX 100u /* bytes of a line in a message */

struct config_reader {
	const char *path;
	struct settings *settings;
	struct buf *problems;
	const config_setting_t *
		*found;  /* by row of the schema; NULL: not set */
	const char *key; /* of the setting that is being read */
};

/* Adds a problem, with the file and line, or the variable, of `at`. */
void config_problem(const struct config_reader *reader,
		    const config_setting_t *at, const char *fmt, ...)
	__attribute__((format(printf, 3, 4)));

/* Stores the value `at` in the settings, or adds a problem. */
void config_read_row(struct config_reader *reader, const struct config_row *row,
		     const config_setting_t *at);

#endif
