/*
 * Settings from the environment: MURDER_CONF_LISTEN_IMAP is listen.imap.
 *
 * A value is literal text. That of a list is split at commas, unless it begins
 * with [ or ( and so has the syntax of the file. An empty variable is not set.
 * A setting that names the file of a secret also takes the secret itself, in
 * the variable without _FILE.
 */
#ifndef CMD_CONFIG_ENV_H
#define CMD_CONFIG_ENV_H

#include <libconfig.h>

#include "cmd/settings/config_value.h"

#define CONFIG_ENV_PREFIX "MURDER_CONF_"

/* Owns the values, to which the reader's `found` points. Zero is empty. */
struct config_env {
	config_t *values[SETTINGS_ROWS_MAX]; /* by row of the schema */
};

/*
 * Moves each secret of this process's environment into a file in memory, and
 * sets its variable with _FILE to that. The first call must come before any
 * thread; later ones find no secret.
 */
void config_env_take_secrets(struct buf *problems);

/* Stores the settings of `variables`, an array like environ, or adds problems.
 */
void config_env_read(struct config_env *env, struct config_reader *reader,
		     char *const *variables);

void config_env_fini(struct config_env *env);

#endif
