/*
 * Holding the feature level through a daemon that has no `upgrade` commands.
 *
 * A single node needs the hold before the new release first starts. The old
 * daemon stores it with the request that restores a setting from a backup.
 */
#ifndef SERVER_ADMIN_OLD_DAEMON_H
#define SERVER_ADMIN_OLD_DAEMON_H

#include <jansson.h>

#include "cluster/plan/upgrade.h"

/* The arguments of restore.records that set the hold. */
static inline json_t *old_daemon_hold_args(void)
{
	return json_pack("{s:b, s:[{s:s, s:s, s:s}]}", "overwrite", true,
			 "records", "kind", "setting", "name",
			 UPGRADE_HOLD_SETTING, "value", UPGRADE_HOLD_ON);
}

#endif
