/*
 * Packs that are read by ranges, for blobs.c. Their indexes are kept in memory,
 * and their frames pass through a cache that is filled by parallel requests.
 *
 * One pack of documents can stand for all mail in all snapshots, so it has a
 * **spare**: the same bytes in another folder. A writer reads no spare, and so
 * stores again what is lost. All other commands fall back on it.
 */
#ifndef BACKUP_BUCKET_REMOTE_H
#define BACKUP_BUCKET_REMOTE_H

#include "backup/blobs.h"

#define REMOTE_SPARES "spare/"

#define REMOTE_CACHE_BYTES (128u << 20) /* two packs */
#define REMOTE_CACHE_FRAMES 8192
#define REMOTE_AHEAD_BYTES (32u << 20) /* of one blobs_expect */

struct remote *remote_new(void);
void remote_free(struct remote **remotep);

/*
 * Lists the packs, reads the indexes of new ones, and marks those that are no
 * longer there as gone.
 */
must_use bool remote_update(struct blobs *blobs);

/* Before that: a list of packs, with "packs", "bodies" and "body_bytes". */
void remote_note_bodies(struct blobs *blobs, json_t *list);

/* Some indexes have been put off, so blob_find may miss a body that exists. */
bool remote_has_unread(const struct blobs *blobs);

/* These read a few of them, or all. False: the storage has failed. */
must_use bool remote_read_some(struct blobs *blobs);
must_use bool remote_read_all(struct blobs *blobs);

/* A read has found a pack deleted since remote_update. */
bool remote_is_outdated(const struct blobs *blobs);

/* NULL: it is unknown, or its index is damaged. It may be gone. */
struct pack *remote_pack(const struct blobs *blobs, const char *name);

/* Its index has been read, also if that was damaged. */
bool remote_has_seen(const struct blobs *blobs, const char *name);

/* Stores a pack that has its name, and whose writer has all its bytes. */
must_use bool remote_upload(struct blobs *blobs, struct pack *pack);

/* Replaces `out` with a frame as it is stored. A missing pack becomes gone. */
must_use bool remote_frame(struct blobs *blobs, struct pack *pack,
			   uint64_t number, struct buf *out);

/* The same from its spare. False also if it has none. */
must_use bool remote_spare_frame(struct blobs *blobs, struct pack *pack,
				 uint64_t number, struct buf *out);

/* Reads the pack's spare. True also if it has none. */
bool remote_spare_is_intact(struct blobs *blobs, struct pack *pack);

must_use bool remote_write_spare(struct storage *storage, const char *name,
				 struct slice bytes);

/* Of the packs that are keys of `names`. */
must_use bool remote_remove_spares(struct blobs *blobs, json_t *names);

/*
 * Compares "FOLDER/NAME.pack" with its name, and appends it to `out`, which may
 * be NULL. Errors as for storage_read.
 */
must_use enum err remote_check_file(struct storage *storage, const char *file,
				    uint64_t size, struct buf *out);

/* Replaces `out` with the index as it was read, from memory. */
void remote_index(const struct pack *pack, struct buf *out);

/* Fetches whole packs from `first` on, and returns where it has stopped. */
uint32_t remote_fetch_packs(struct blobs *blobs, uint32_t first);

/* Notes the blob's frames for remote_fetch. False: enough are noted. */
bool remote_want(struct blobs *blobs, const struct blob *blob);
void remote_fetch(struct blobs *blobs);

#endif
