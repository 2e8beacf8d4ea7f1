/*
 * The small encrypted files of a bucket. Their names are given without the
 * folder and LEDGER_SUFFIX. `texts` has their plain text by name, and null for
 * a damaged one.
 */
#ifndef BACKUP_BUCKET_LEDGER_FILES_H
#define BACKUP_BUCKET_LEDGER_FILES_H

#include "backup/bucket/ledger.h"

/* ---- sets of names, as keys ---- */

bool ledger_has_all(const json_t *set, json_t *keys);
void ledger_add_all(json_t *set, const json_t *names);

/* ---- files ---- */

/* Storage entries by name. NULL after a failure. */
json_t *ledger_list(struct ledger *ledger, struct storage_query query);
json_t *ledger_list_folder(struct ledger *ledger, const char *folder);

/*
 * Gives `texts` the files of `names` that it lacks. False: one has been deleted
 * since the listing.
 */
bool ledger_load(struct ledger *ledger, const char *folder, json_t *names,
		 json_t *texts);

/* Drops the texts of all other files. */
void ledger_forget_others(json_t *texts, const json_t *names);

/* Makes `texts` those of the folder. False as above, or after a failure. */
bool ledger_read_folder(struct ledger *ledger, const char *folder,
			json_t *texts);

/* Also gives the text to `texts`, which may be NULL. */
must_use bool ledger_store(struct ledger *ledger, const char *folder,
			   const char *name, const json_t *value,
			   json_t *texts);

must_use bool ledger_remove_all(struct ledger *ledger, const char *folder,
				json_t *names);

/* These append ".RANDOM", and "TIME.RANDOM". */
void ledger_add_random(struct buf *name);
void ledger_add_new_name(struct buf *name);

/* NULL: it is unknown or damaged. */
json_t *ledger_parse(const json_t *texts, const char *name);

size_t ledger_count_damaged(json_t *texts);

#endif
