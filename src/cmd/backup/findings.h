/*
 * Brings what `backup verify` has found to `murderctl status`, through the
 * daemon on this machine (server/admin/health/verified.h).
 */
#ifndef CMD_BACKUP_FINDINGS_H
#define CMD_BACKUP_FINDINGS_H

#include "backup/archive.h"

/* The name by which the daemon knows the backup at `path`. */
json_t *findings_address(const char *path);

/*
 * `damage` is a sentence, or NULL if the backup is whole or gone. `packs` has
 * the damaged ones that could not be marked as keys, or is NULL. It does
 * nothing without a daemon, and reports no damage of another cluster's backup.
 */
void findings_report(const struct ctl *ctl, struct archive *archive,
		     const char *damage, json_t *packs);

#endif
