/*
 * The file `lookup` of a large backup: a copy of the index of blobs.c, by which
 * the restore of one user opens only that user's packs. It is a hint. It may be
 * missing, outdated or damaged, which costs time and nothing else.
 */
#ifndef BACKUP_LOOKUP_H
#define BACKUP_LOOKUP_H

#include "backup/blobs.h"

/* A smaller backup gets no such file. */
#define LOOKUP_BLOBS_MIN 100000

/* All packs must be sealed. A failure is printed as a warning. */
void lookup_write(struct blobs *blobs, const char *path);

/* NULL: there is no usable file. */
struct lookup *lookup_open(const char *path);
void lookup_close(struct lookup **lookupp);

/* A new array with the file names of the packs that may have the blob. */
json_t *lookup_packs(const struct lookup *lookup, const struct sha256 *hash);

#endif
