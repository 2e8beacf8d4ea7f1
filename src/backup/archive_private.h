/*
 * Between the files that implement archive.h.
 *
 *   archive.c             opening, and the snapshots
 *   archive_writer.c      a writer that stays open
 *   archive_directory.c   one kind of backup: a lock and an inventory
 *   archive_bucket.c      the other kind: a ledger
 */
#ifndef BACKUP_ARCHIVE_PRIVATE_H
#define BACKUP_ARCHIVE_PRIVATE_H

#include "backup/archive.h"

#define FORMAT_PREFIX "Murder backup, format "
#define INVENTORY_FILE "inventory.json"
#define SNAPSHOT_SUFFIX ".json"

struct archive_kind {
	bool (*open)(struct archive *archive, enum archive_use use);

	/* Does the snapshot have a file, damaged or not? */
	bool (*has)(struct archive *archive, const char *name);

	/* As archive_peek. */
	json_t *(*peek)(struct archive *archive, const char *name);

	/* As archive_add, once the packs are sealed. */
	bool (*add)(struct archive *archive, const char *name,
		    const json_t *summary);

	/* After and before each attempt of a writer. `rest` may be NULL. */
	void (*rest)(struct archive *archive);
	bool (*wake)(struct archive *archive);

	/* A cheap test: has nothing changed since `add`? */
	bool (*is_current)(struct archive *archive);

	/* Takes note of all changes. */
	bool (*reload)(struct archive *archive);
};

extern const struct archive_kind archive_directory;
extern const struct archive_kind archive_bucket;

/* It is a bucket, or a directory into which one was downloaded. */
bool archive_has_bucket_format(struct archive *archive);

/* The keys of `set`, as a new array. */
json_t *archive_sorted_keys(json_t *set);

/* The snapshots are the keys of `set`, which it takes over. */
void archive_set_snapshots(struct archive *archive, json_t *set);

/* The newest snapshot. NULL: there is none. */
const char *archive_last(const struct archive *archive);

/* Prints that its file is "missing" or "damaged". Returns false. */
bool archive_tell_snapshot(const struct archive *archive, const char *name,
			   const char *state);

/* For `reload`, before it loads the indexes again. */
void archive_forget_blobs(struct archive *archive);

#endif
