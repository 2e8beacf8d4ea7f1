/*
 * The settings expire.*, and the annotation that stands beside them. Pure.
 */
#ifndef NODE_EXPIRE_SETTINGS_H
#define NODE_EXPIRE_SETTINGS_H

#include "base/slice.h"
#include "cluster/directory/annotation/expire_approval.h"
#include "node/settings/settings.h"

/* Whether the settings let any mail expire. */
bool expire_is_on(const struct settings *settings);

/* Splits an item of expire.folders, such as "Old mail 90d". */
must_use bool expire_parse_rule(struct slice text, struct slice *pattern_r,
				uint64_t *age_ms_r);

/* Reads a value of EXPIRE_ENTRY: a number of days, or a duration. */
must_use bool expire_parse_entry(struct slice value, uint64_t *age_ms_r);

/* Reports malformed items of expire.folders. */
void expire_settings_check(const struct settings *settings,
			   settings_fault *fault, void *arg);

#endif
