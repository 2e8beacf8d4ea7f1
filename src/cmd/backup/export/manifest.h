/*
 * The manifest of an export: a line of JSON for each message, with its SHA-256,
 * and a last line about the whole. A function that returns false has printed
 * why.
 */
#ifndef CMD_BACKUP_EXPORT_MANIFEST_H
#define CMD_BACKUP_EXPORT_MANIFEST_H

#include "cmd/backup/export.h"

struct export_manifest {
	struct buf path; /* from the top of the export */
	FILE *file;
	struct sha256_state *digest; /* of the file */
};

/* It is created in `directory`, below `root`. */
must_use bool export_manifest_open(struct export_manifest *manifest,
				   const struct export_dir *root,
				   const char *directory);

void export_manifest_add(struct export_manifest *manifest,
			 const struct export_folder *folder,
			 const struct row *row);

/* Writes `summary` as the last line, and adds "manifest" to `result`. */
must_use bool export_manifest_close(struct export_manifest *manifest,
				    const json_t *summary, json_t *result);

void export_manifest_fini(struct export_manifest *manifest);

#endif
