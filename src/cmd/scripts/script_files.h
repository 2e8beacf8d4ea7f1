/*
 * Finds a user's Sieve scripts, and the active one, among the files of Dovecot
 * or Cyrus. murderctl(8) lists the layouts.
 */
#ifndef CMD_SCRIPTS_SCRIPT_FILES_H
#define CMD_SCRIPTS_SCRIPT_FILES_H

#include "base/arena.h"

struct script_file {
	struct script_file *next;
	struct slice name;
	const char *path;
};

struct script_files {
	struct script_file *first;
	const struct script_file *active; /* one of them, or NULL */
	bool failed; /* the result is incomplete; the reason was printed */
	struct arena arena; /* the caller frees it */
};

/* `path` is a home, a directory of scripts, or the active script itself. */
void script_files_find(const char *path, struct script_files *files_r);

#endif
