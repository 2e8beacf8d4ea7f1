/*
 * The part of `backup prune` that changes a bucket, while backups go on
 * (ledger.h):
 *
 *   delete snapshots -> copy what stays -> publish the notice ->
 *       mark the snapshots that came meanwhile -> copy what they need ->
 *       delete the packs
 *
 * It can be interrupted anywhere. The next prune takes over its notice.
 */
#ifndef BACKUP_BUCKET_SWEEP_H
#define BACKUP_BUCKET_SWEEP_H

#include "backup/archive.h"

/*
 * Deletes the first `oldest` snapshots, and the packs that are keys of `packs`.
 * The blobs of the other snapshots are marked CHECK_USED. Failures are printed.
 */
must_use bool sweep_bucket(const struct ctl *ctl, struct archive *archive,
			   size_t oldest, const json_t *packs);

#endif
