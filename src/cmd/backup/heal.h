/*
 * Lets a backup store again what it or `backup verify` has found damaged.
 *
 * Both leave the empty file packs/NAME.pack.damaged. A backup treats the
 * unreadable blobs of such a pack as absent. It deletes the pack once every
 * snapshot is whole without those blobs. In a bucket the file is in damaged/,
 * and it is `prune` that deletes the pack.
 */
#ifndef CMD_BACKUP_HEAL_H
#define CMD_BACKUP_HEAL_H

#include "cmd/backup/check.h"

/* Marks all pack files but those that are keys of `intact`, or new in a bucket.
 */
void heal_mark(struct archive *archive, const json_t *intact);

/* The packs' file names, as keys. */
json_t *heal_marked(struct archive *archive);
void heal_unmark(struct archive *archive, const char *pack);

bool heal_any_marked(struct archive *archive);

/*
 * Before a backup: verifies the packs of documents, hides the damaged blobs of
 * all marked packs, and then clears archive->complete.
 */
void heal_begin(const struct ctl *ctl, struct archive *archive);

/* After its snapshot was added. What stays damaged is a warning. */
void heal_finish(const struct ctl *ctl, struct archive *archive);

#endif
