/*
 * The checks of the setting `backup` (docs/buckets/off-site.md).
 */
#ifndef NODE_SETTINGS_BACKUP_SETTINGS_H
#define NODE_SETTINGS_BACKUP_SETTINGS_H

#include "node/settings/settings.h"

/* A part of settings_check. */
void backup_settings_check(const struct settings *settings,
			   settings_fault *fault, void *arg);

#endif
