/*
 * Which cluster a backup directory belongs to (docs/design/copies.md).
 *
 * A cluster that was restored or copied from the owner cannot know whether that
 * still lives. It therefore follows the owner on probation: the owner may still
 * return, and its snapshots are not pruned. `info` is the result of
 * "backup.info".
 */
#ifndef CMD_BACKUP_OWNER_H
#define CMD_BACKUP_OWNER_H

#include "cmd/backup/archive.h"

/*
 * May this cluster add a snapshot? If so, gives the keys for its file in
 * *keys_r. False: the reason was printed.
 */
must_use bool owner_admit(struct archive *archive, const json_t *info,
			  bool takes_over, json_t **keys_r);

/*
 * False, with a message: this cluster is a copy of the owner that may not
 * continue its backups. *keeps_all_r: it may follow the owner, but has not
 * yet.
 */
must_use bool owner_lets_prune(struct archive *archive, const json_t *info,
			       bool *keeps_all_r);

/*
 * As keys, the snapshots of clusters whose predecessor has turned out to live:
 * it has made a later one, or is the cluster of `info`, which may be NULL.
 */
json_t *owner_ousted(struct archive *archive, const json_t *info);

/* As keys, the snapshots that are kept for an owner that may return. */
json_t *owner_reserved(struct archive *archive);

/* For BACKUP_SETTING_RESTORED: no snapshot that exists now is later. */
uint64_t owner_restore_ms(struct archive *archive, const json_t *info);

#endif
