/*
 * `murderctl export`: what export.c and the writers of the formats share.
 */
#ifndef CMD_BACKUP_EXPORT_H
#define CMD_BACKUP_EXPORT_H

#include <stdio.h>

#include "cmd/ctl_command.h"
#include "cmd/backup/requests.h"

struct export_folder {
	const char *top;  /* the directory of the export */
	const char *name; /* "INBOX", "Lists/Debian" */
	bool has_children;
	uint32_t uidvalidity;
	uint32_t uidnext;
	json_t *keywords; /* of its messages, as keys */
	void *state;      /* the writer's */
};

/* A function that returns false has printed why. */
struct export_format {
	/* Appends the folder's name as the file `subscriptions` spells it. */
	void (*add_name)(const struct export_folder *folder, struct buf *out);
	const char *subscriptions; /* the name of that file */

	/* `close` follows in any case. */
	bool (*open)(struct export_folder *folder);
	bool (*close)(struct export_folder *folder);

	/* Each message, by rising UID. `keep` false: take it back. */
	void (*begin)(struct export_folder *folder, const struct row *row,
		      const json_t *flags);
	void (*add)(struct export_folder *folder, struct slice bytes);
	bool (*end)(struct export_folder *folder, const struct row *row,
		    bool keep);
};

extern const struct export_format export_maildir;
extern const struct export_format export_mbox;

/*
 * Appends the folder's components in modified UTF-7, joined by `separator`. A
 * dot becomes \2e if it is the separator, begins a component or begins a final
 * ".mbox". A tilde that begins a component becomes \7e.
 */
void export_add_path(const char *name, char separator, struct buf *out);

/* Creates a file for the owner alone; NULL after a printed failure. */
FILE *export_create(const char *path);

/* Closes it, and prints any failure of the writes. */
must_use bool export_close(FILE **filep, const char *path);

/* Creates the directory of an export, or checks that it is empty. */
must_use bool export_make_top(const char *top);

/* One sync for all its files is much faster than one for each. */
must_use bool export_sync(const char *top);

/* Prints the counts of an export, and takes `result`. */
void export_report(const struct ctl *ctl, json_t *result);

/* The runner of `export` for mail. */
ctl_runner ctl_run_export;

#endif
