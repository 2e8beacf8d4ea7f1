/*
 * Lets a backup store again what it or `backup verify` has found damaged.
 *
 * Both leave the empty file packs/NAME.pack.damaged. A backup treats the
 * unreadable blobs of such a pack as absent. It deletes the pack once every
 * snapshot is whole without those blobs. In a bucket the file is in damaged/,
 * and it is `prune` that deletes the pack.
 */
#ifndef BACKUP_HEAL_H
#define BACKUP_HEAL_H

#include "backup/check.h"

/* Marks all pack files but those that are keys of `intact`, or new in a bucket.
 * False: some could not be marked.
 */
bool heal_mark(struct archive *archive, const json_t *intact);

/* The packs' file names, as keys. */
json_t *heal_marked(struct archive *archive);
void heal_unmark(struct archive *archive, const char *pack);

bool heal_any_marked(struct archive *archive);

/* A failure is printed, and does not end the command. */
bool heal_set_mark(struct archive *archive, const char *pack, bool damaged);

/* In a bucket: makes a running writer read all but the packs again. */
void heal_raise_alarm(struct archive *archive);
void heal_drop_alarms(struct archive *archive);

/* Of a bucket: the files of all marks and alarms, as keys. */
json_t *heal_list_all(struct archive *archive);

/*
 * Before a backup: verifies the packs of documents, hides the damaged blobs of
 * all marked packs, and then clears archive->complete.
 */
void heal_begin(const struct ctl *ctl, struct archive *archive);

/* After its snapshot was added. What stays damaged is a warning. */
void heal_finish(const struct ctl *ctl, struct archive *archive);

#endif
