/*
 * A backup directory: its lock, its snapshots and its inventory
 * (docs/design/backup.md). Failures are printed.
 */
#ifndef CMD_BACKUP_ARCHIVE_H
#define CMD_BACKUP_ARCHIVE_H

#include "base/arena.h"
#include "cmd/backup/blobs.h"
#include "cmd/backup/tree_list.h"

enum archive_use {
	ARCHIVE_LIST, /* without the blobs */
	ARCHIVE_READ,
	ARCHIVE_PICK,    /* reads few blobs; missing packs may go unnoticed */
	ARCHIVE_RESTORE, /* of a whole cluster; one at a time */
	ARCHIVE_ADD,     /* creates the directory; one at a time */
	ARCHIVE_PRUNE,   /* excludes all others */
};

struct archive {
	const char *path;
	struct blobs blobs;
	json_t *snapshots;    /* their names, oldest first; missing ones too */
	bool complete;        /* all files of the inventory are there */
	bool last_listed;     /* the inventory has the newest snapshot */
	bool lists_documents; /* the inventory names the packs that have them */
	json_t *damaged;      /* packs, as keys; set by heal_begin */

	/* private */
	struct arena paths;
	struct cipher *cipher; /* NULL: not encrypted */
	int lock;
};

struct ctl_invocation;

/*
 * Close it after a failure too. Missing files are named. `line` has the options
 * for the key and for a bucket.
 */
must_use bool archive_open(struct archive *archive, const char *path,
			   const struct ctl_invocation *line,
			   enum archive_use use);
void archive_close(struct archive *archive);

/* For a writer that stays open, after each attempt: lets `prune` run. */
void archive_rest(struct archive *archive);

/*
 * Before its next attempt; may be repeated after a failure. *same_r: the last
 * attempt has added a snapshot, which is still the newest, and whole. If not,
 * the caller must start as after archive_open.
 */
must_use bool archive_resume(struct archive *archive, bool *same_r);

/* Excludes all other commands from now on. False: one is running. */
must_use bool archive_lock_alone(struct archive *archive);

/* The name of snapshot `n`. */
const char *archive_name(const struct archive *archive, size_t n);

/*
 * The newest snapshot at the time `at`, or now if it is NULL; NULL: none. Those
 * that are keys of `skipped`, which may be NULL, are chosen only by name.
 */
const char *archive_choose(const struct archive *archive, const char *at,
			   const json_t *skipped);

/* The snapshot's file; NULL: it is missing or damaged. */
json_t *archive_summary(struct archive *archive, const char *name);

/* The same, unchecked, and damage is not reported. */
json_t *archive_peek(struct archive *archive, const char *name);

/* False: the snapshot may lack messages, or its file cannot be read. */
bool archive_is_complete(struct archive *archive, const char *name);

/*
 * The root document that the file names; NULL if it is missing or damaged. Its
 * "trees" go into the empty list instead.
 */
json_t *archive_root(struct archive *archive, const char *name,
		     struct tree_list *trees);

/* The tree of an entry, which may be NULL. NULL: it is missing or damaged. */
json_t *archive_tree(struct archive *archive, const struct tree_entry *entry);

/* Writes the file of lookup.h, if it exists or `create` is set. */
void archive_update_lookup(struct archive *archive, bool create);

/* Seals the packs, and then writes the snapshot's file and the inventory. */
must_use bool archive_add(struct archive *archive, const char *name,
			  const json_t *summary);

/* Deletes the unfinished packs of a command that was killed. */
must_use bool archive_drop_partial(struct archive *archive);

/* Deletes the `oldest` snapshots, and the packs that are keys of `packs`. */
must_use bool archive_drop(struct archive *archive, size_t oldest,
			   json_t *packs);

#endif
