/*
 * Copies blobs out of packs that a prune is going to delete (ledger.h).
 */
#ifndef BACKUP_BUCKET_RESCUE_H
#define BACKUP_BUCKET_RESCUE_H

#include "backup/blobs.h"

/*
 * Sees to it that each of the pack's blobs with one of these marks has an
 * intact copy in a pack that is not condemned. False: one cannot be read. The
 * caller seals the copies.
 */
must_use bool rescue_pack(struct blobs *blobs, struct pack *pack,
			  uint8_t marks);

/* The same for all packs that are condemned or gone, and seals. */
must_use bool rescue_blobs(struct blobs *blobs, uint8_t marks);

#endif
