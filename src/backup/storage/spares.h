/*
 * The second copy of each pack of documents in a backup directory, without
 * which one file could void all snapshots. bucket/remote.h has a bucket's.
 */
#ifndef BACKUP_STORAGE_SPARES_H
#define BACKUP_STORAGE_SPARES_H

#include "backup/blobs.h"

/* An array: the packs that are missing or damaged, and have an intact spare. */
json_t *spares_needed(struct storage *storage);

/* False only if the pack has a spare, and that is damaged. */
bool spare_is_intact(struct storage *storage, const char *pack);

/*
 * Replaces such packs, and deletes the spares that are damaged or whose pack
 * was pruned. `listed` has the inventory's packs, or is NULL.
 */
void spares_mend(struct storage *storage, const json_t *listed);

/* Gives a pack of documents its spare, unless it has one or is damaged. */
must_use bool spare_make(struct storage *storage, struct pack *pack);

#endif
