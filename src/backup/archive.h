/*
 * A backup: its snapshots, and in a directory its lock and its inventory
 * (docs/design/backup.md). A bucket has a ledger in their place, and no use
 * excludes another. Failures are printed.
 */
#ifndef BACKUP_ARCHIVE_H
#define BACKUP_ARCHIVE_H

#include <sys/stat.h>

#include "base/arena.h"
#include "backup/blobs.h"
#include "backup/tree_list.h"

enum archive_use {
	ARCHIVE_LIST, /* without the blobs */
	ARCHIVE_READ,
	ARCHIVE_PICK,    /* reads few blobs; missing packs may go unnoticed */
	ARCHIVE_RESTORE, /* of a whole cluster; one at a time */
	ARCHIVE_ADD,     /* creates the directory; one at a time */
	ARCHIVE_PRUNE,   /* excludes all others */
	ARCHIVE_PROBE,   /* of a bucket: only tries the key and the rights */
};

struct ctl;

struct archive {
	const char *path; /* or the bucket's address */
	struct storage *storage;
	struct ledger *ledger; /* NULL: it has the format of a directory */
	struct blobs blobs;
	json_t *snapshots;    /* their names, oldest first; missing ones too */
	bool is_layered;      /* format 2: roots have tree_layers.h */
	bool complete;        /* all files of the inventory are there */
	bool last_listed;     /* the inventory has the newest snapshot */
	bool lists_documents; /* the inventory names the packs that have them */
	json_t *damaged;      /* packs, as keys; set by heal_begin */
	bool is_absent;       /* the bucket has no file "format" */
	bool has_bad_format; /* that is lost or damaged, but the backup is known
			      */
	bool may_not_delete; /* why ARCHIVE_PRUNE has failed for a bucket */

	/* private */
	const struct archive_kind *kind;
	const struct ctl *ctl;
	struct arena paths;
	struct cipher *cipher; /* NULL: not encrypted */
	int lock;

	/* for archive_resume */
	bool stays_open;       /* --every */
	bool has_added;        /* the last attempt has succeeded */
	unsigned attempts;     /* since all files were listed */
	uint64_t listed_ms;    /* when that was, by the monotonic clock */
	unsigned surveys;      /* of the ledger, when `snapshots` was made */
	json_t *marks;         /* heal_list_all, at that time */
	bool is_distrusted;    /* all must be read again */
	uint32_t gone;         /* packs, at that time */
	struct stat inventory; /* as archive_add has left it */
};

struct ctl_invocation;

/*
 * Close it after a failure too. Missing files are named. `line` has the options
 * for the key and for a bucket.
 */
must_use bool archive_open(struct archive *archive, const struct ctl *ctl,
			   const char *path, const struct ctl_invocation *line,
			   enum archive_use use);
void archive_close(struct archive *archive);

/* Of a bucket: takes note of what has been added and deleted since. */
must_use bool archive_survey(struct archive *archive);

/* Of a bucket, after a survey: appends what is known to be lost or damaged. */
void archive_describe_damage(struct archive *archive, struct buf *out);

/* A writer's next attempt relies on nothing that it has read before. */
void archive_distrust(struct archive *archive);

/* For a writer that stays open, after each attempt: lets `prune` run. */
void archive_rest(struct archive *archive);

/*
 * Before its next attempt; may be repeated after a failure. *same_r: the last
 * attempt has added a snapshot, which is still the newest, and whole. If not,
 * the caller must start as after archive_open.
 */
must_use bool archive_resume(struct archive *archive, bool *same_r);

/*
 * After heal_begin: when the newest complete snapshot began. 0: there is none,
 * or files have been lost that any of them may need.
 */
uint64_t archive_restorable_ms(struct archive *archive);

/*
 * Such a writer starts without the indexes of a bucket's bodies. This reads a
 * few of them, between two attempts. False: none is left, or it has failed.
 */
bool archive_read_more(struct archive *archive);

/* Reads the rest of them. */
must_use bool archive_read_all(struct archive *archive);

/* Excludes all other commands from now on. False: one is running. */
must_use bool archive_lock_alone(struct archive *archive);

/* Is it the name of a snapshot? */
bool archive_is_snapshot(const char *name);

/* When the snapshot was stored, by a bucket's clock. 0: it is in a directory.
 */
uint64_t archive_stored_ms(const struct archive *archive, const char *name);

/* Its name is far from that time: a long backup, a wrong clock or a forgery. */
bool archive_is_misdated(const struct archive *archive, const char *name);

/* The name of snapshot `n`. */
const char *archive_name(const struct archive *archive, size_t n);

/* The number of a snapshot; their count if there is no such. */
size_t archive_number(const struct archive *archive, const char *name);

/* The archive's copy of that name, or NULL. */
static inline const char *archive_find(const struct archive *archive,
				       const char *name)
{
	return archive_name(archive, archive_number(archive, name));
}

/*
 * The newest snapshot at the time `at`, or now if it is NULL; NULL: none. Those
 * of a bucket whose file is damaged are chosen only by name.
 */
const char *archive_choose(const struct archive *archive, const char *at);

/* The snapshot's file; NULL: it is missing or damaged. */
json_t *archive_summary(struct archive *archive, const char *name);

/* The same, unchecked, and damage is not reported. */
json_t *archive_peek(struct archive *archive, const char *name);

/* False: the snapshot may lack messages, or its file cannot be read. */
bool archive_is_complete(struct archive *archive, const char *name);

/*
 * The root document that the file names; NULL if it is missing or damaged. Its
 * "trees" go into the empty list instead. If it has "layers", it gets the
 * result of tree_layers_load as "removed".
 */
json_t *archive_root(struct archive *archive, const char *name,
		     struct tree_list *trees);

/* The same, but the list stays empty if the root has "layers". */
json_t *archive_bare_root(struct archive *archive, const char *name,
			  struct tree_list *trees);

/* blobs_expect for the snapshots from `first` on. Returns where it stopped. */
size_t archive_expect_roots(struct archive *archive, size_t first);

/* The tree of an entry, which may be NULL. NULL: it is missing or damaged. */
json_t *archive_tree(struct archive *archive, const struct tree_entry *entry);

/* Writes the file of lookup.h, if it exists or `create` is set. */
void archive_update_lookup(struct archive *archive, bool create);

/* Seals the packs, and then writes the snapshot's file and the inventory. */
must_use bool archive_add(struct archive *archive, const char *name,
			  const json_t *summary);

/* ---- only for a directory ---- */

/* Deletes the unfinished packs of a command that was killed. */
must_use bool archive_drop_partial(struct archive *archive);

/* Gives spares to the packs of documents, or to those that it has written. */
must_use bool archive_make_spares(struct archive *archive, bool only_own);

/* Deletes the `oldest` snapshots, and the packs that are keys of `packs`. */
must_use bool archive_drop(struct archive *archive, size_t oldest,
			   json_t *packs);

#endif
