/*
 * Warns of each retired setting that asks for the behaviour that is gone.
 */
#ifndef CMD_CONFIG_RETIRED_H
#define CMD_CONFIG_RETIRED_H

#include "node/settings/settings.h"

void config_find_retired(const struct settings *file, settings_fault *warn,
			 void *arg);

/* The same into the log. `path` names the file. */
void config_log_retired(const char *path, const struct settings *file);

#endif
