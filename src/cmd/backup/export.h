/*
 * `murderctl export`: what export.c and the writers of the formats share.
 */
#ifndef CMD_BACKUP_EXPORT_H
#define CMD_BACKUP_EXPORT_H

#include <stdio.h>

#include "cmd/ctl_command.h"
#include "cmd/backup/export_dir.h"
#include "cmd/backup/requests.h"
#include "backup/tell.h"

#define EXPORT_MAILDIR_KEYWORDS_MAX 26 /* the letters a to z */

struct export_manifest;
struct pop3_maildrop;

struct export_folder {
	const struct export_dir *root; /* the directory of the export */
	const json_t *tree;            /* of "backup.directory" */
	const json_t *record;          /* the mailbox in that tree */
	const char *name;              /* "INBOX", "Lists/Debian" */
	const char *label;             /* for messages */
	bool has_children;
	bool is_served_later;  /* Dovecot may open it between two exports */
	uint32_t synced_below; /* files with lower UIDs need no check */
	struct export_manifest *manifest; /* may be NULL */
	json_t *readers; /* gets others' \Seen as id -> UIDs; may be NULL */

	/* Set by export_mail. */
	uint32_t uidvalidity;
	uint32_t uidnext;
	uint64_t modseq;
	json_t *keywords; /* of its messages, as keys; until `close` */
	bool is_complete; /* all pages were read; set before `close` */
	bool has_failed;  /* something is missing, and was printed */

	/* Set by the writer. */
	unsigned lost_keywords;
	uint64_t times; /* export_maildir_times */
	void *state;
};

struct export_message {
	uint32_t uid; /* first, for compare_u32 */
	struct sha256 hash;
	uint64_t size;
	int64_t date_s;
};

/* A function that returns false has printed why. */
struct export_format {
	/* Appends the folder's name as the file `subscriptions` spells it. */
	void (*add_name)(const struct export_folder *folder, struct buf *out);
	const char *subscriptions; /* the name of that file */
	const char *scripts; /* a directory that Dovecot takes for no folder */

	/* `close` follows in any case. */
	bool (*open)(struct export_folder *folder);
	bool (*close)(struct export_folder *folder);

	/* True: an earlier export has the message, now with these flags. */
	bool (*keep)(struct export_folder *folder, const struct row *row,
		     const json_t *flags); /* may be NULL */

	/* Each other message, by rising UID. `keep` false: take it back. */
	void (*begin)(struct export_folder *folder, const struct row *row,
		      const json_t *flags);
	void (*add)(struct export_folder *folder, struct slice bytes);
	bool (*end)(struct export_folder *folder, const struct row *row,
		    bool keep);
};

extern const struct export_format export_maildir;
extern const struct export_format export_mbox;

/* Writes one folder. ERR_GONE, which is not printed: it was deleted. */
must_use enum err export_mail(struct ctl *ctl,
			      const struct export_format *format,
			      struct export_folder *folder,
			      struct progress *progress);

/* Appends the directory of a folder within a Maildir; nothing for INBOX. */
void export_maildir_add_directory(const char *name, struct buf *out);

/*
 * The message files of a folder, by their names without flags. NULL after a
 * printed refusal: it has or had mail that no export has written.
 */
json_t *export_maildir_scan(const struct export_dir *dir, bool was_exported);

/* A digest that changes when Dovecot changes the folder. */
uint64_t export_maildir_times(const struct export_dir *dir);

/* Fills the empty `maildrop` with the messages of an INBOX, by rising UID. */
must_use bool export_uidls_load(const struct export_folder *folder,
				const struct export_message *messages,
				size_t count, struct pop3_maildrop *maildrop);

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
