/*
 * The reading within one pass (take_pass.h): pages of the directory, and the
 * trees on them that have changed.
 */
#ifndef CMD_BACKUP_TAKE_PAGES_H
#define CMD_BACKUP_TAKE_PAGES_H

#include "cmd/backup/take/take_pass.h"

/* Takes over `args`. If `alone`, the pages after that one are left out. */
must_use enum err take_pages(struct backup *backup, json_t *args, bool alone,
			     json_t *hashes);

/* "users" is followed by the shared trees and the foreign mailboxes. */
must_use enum err take_to_end(struct backup *backup, const char *part);

/* Only what the feed names. */
must_use enum err take_changed(struct backup *backup);

/* Whether this pass may make up for a missed arrival with a cut. */
bool take_may_cut(const struct backup *backup);

/* Adds a tree to `busy`. If that is full, the one noted first gives way. */
void take_note_busy(json_t *busy, const char *name);

#endif
