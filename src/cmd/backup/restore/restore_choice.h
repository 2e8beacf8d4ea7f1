/*
 * Which part of a snapshot `murderctl restore` brings back.
 */
#ifndef CMD_BACKUP_RESTORE_CHOICE_H
#define CMD_BACKUP_RESTORE_CHOICE_H

#include "cmd/backup/restore/restore.h"

/* What the command line selects. */
struct choice {
	const char *user;
	const char *folder;
	bool subfolders;
	bool merge;
	const struct tree_entry *trees; /* one, or all of the snapshot */
	size_t count;
	json_t *mailbox; /* a record; NULL: all of those trees */
	bool damaged;
	enum err err; /* of the restore itself */
};

/* A user or a folder, not the whole cluster. */
bool choice_is_partial(const struct choice *choice);

/*
 * Finds `user` and `folder` in the snapshot, and reads all that was chosen.
 * False: the reason has been printed.
 */
bool choice_make(struct restore *restore, struct choice *choice);

/* `record` is that of a mailbox in a chosen tree. */
bool choice_includes(const struct choice *choice, const json_t *record);

#endif
