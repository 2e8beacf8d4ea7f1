/*
 * `import-salvaged`: one user or shared folder of the export, beside the same
 * tree in the cluster. Both are in the form of backup.directory.
 */
#ifndef CMD_SALVAGE_MERGE_H
#define CMD_SALVAGE_MERGE_H

#include "cmd/ctl.h"
#include "server/admin/backup/fields.h"

struct merge {
	struct ctl *ctl;
	const json_t *accounts; /* the whole of SALVAGE_ACCOUNTS */
	bool is_own;            /* the export is of this cluster */
	bool dry;

	const json_t *theirs; /* the tree in the export */
	json_t *ours;         /* in the cluster; NULL: there is none */
	const char *root;     /* its name in the cluster */
	const char *user;     /* its owner there; NULL: it is shared */
};

/* Asks restore.person who a user of the export is today. */
must_use enum err merge_identify(const struct merge *merge, const json_t *user,
				 json_t **person_r);

/* Sends restore.records, and prints what was not restored. Takes `records`. */
must_use enum err merge_send(const struct merge *merge, json_t *records,
			     bool overwrite);

/*
 * Chooses the target of each folder so that no mail gets new readers. Fills
 * `folders` of struct ctl_import_known, and creates the folders that must not
 * inherit rights. *dav_r: the calendars and address books may be imported.
 */
must_use enum err merge_place(const struct merge *merge, json_t *folders,
			      bool *dav_r);

/* Prints what the export has besides mail, and the cluster still lacks. */
void merge_report(const struct merge *merge);

#endif
