/*
 * Between archive.c and archive_bucket.c.
 */
#ifndef CMD_BACKUP_ARCHIVE_BUCKET_H
#define CMD_BACKUP_ARCHIVE_BUCKET_H

#include "cmd/backup/archive.h"

#define FORMAT_PREFIX "Murder backup, format "

/* ---- archive_bucket.c ---- */

/* It is a bucket, or a directory into which one was downloaded. */
bool archive_has_bucket_format(struct archive *archive);

must_use bool archive_open_bucket(struct archive *archive,
				  enum archive_use use);

/* For a writer that stays open: takes note of all changes. */
must_use bool archive_reload_bucket(struct archive *archive);

/* ---- archive.c ---- */

/* The snapshots are the keys of `set`, which it takes over. */
void archive_set_snapshots(struct archive *archive, json_t *set);

/* The newest snapshot. NULL: there is none. */
const char *archive_last(const struct archive *archive);

void archive_forget_blobs(struct archive *archive);

#endif
