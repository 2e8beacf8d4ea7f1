/*
 * The passes that read the cluster for a snapshot. What they have read is the
 * base of the next snapshot.
 */
#ifndef CMD_BACKUP_TAKE_PASS_H
#define CMD_BACKUP_TAKE_PASS_H

#include "backup/archive.h"
#include "cmd/backup/take/take_departures.h"
#include "cmd/backup/take/take_recheck.h"

#define BACKUP_PASSES_MAX 10

struct backup {
	struct taker taker;
	struct archive archive;
	unsigned passes;   /* that have ended */
	uint64_t listings; /* of trees, in all of them */

	bool moves_unknown; /* some group has not recorded all arrivals by MOVE
			     */

	json_t *busy; /* as keys: trees in which a pass may have missed mail */

	/* What was read so far; at first, a snapshot to build on. */
	struct tree_list trees;
	json_t *layers; /* these two: tree_layers.h */
	json_t *removed;
	json_t *watches; /* take_watches.h */

	bool has_feed;    /* tests can switch it off */
	bool stores_feed; /* so that another process can resume it */
	bool has_resumed; /* for this snapshot */
	struct feed feed;
	struct recheck recheck;

	/* Taken out of `trees` for this pass, which lists them again. */
	struct tree_list last_trees;
	uint64_t last_mailboxes;

	/* of this pass */
	struct tree_list listed;
	json_t *records;  /* that are not stored yet */
	struct buf watch; /* scratch */
	json_t *before;   /* hashes of the records that precede the trees */
	json_t *after;
	json_t *kinds;            /* as keys */
	bool cluster_has_secrets; /* a proxy password, a published DKIM key */
	json_t *departures;       /* by group, at the start */
	json_t *whole; /* busy trees that were cut at the start, by name */
	struct coverage coverage;
	uint64_t users;
	uint64_t mailboxes;
	uint64_t found_again; /* mailboxes of the pass before */
	uint64_t messages;
	uint64_t lost;
	uint64_t deferred;  /* messages in an object store that has failed */
	uint64_t unread;    /* mailboxes in halted groups */
	bool missed;        /* a message came and went */
	bool tree_missed;   /* the same, in the current tree */
	bool follows_users; /* trees are matched by the user's id, not by name
			     */
};

/* The caller opens and closes the archive. */
void backup_init(struct backup *backup, struct ctl *ctl);
void backup_fini(struct backup *backup);

/*
 * Builds on a root from archive_root, and takes over its trees. What the feed
 * knows stays in use for those that are as this process has read them.
 */
void backup_build_on(struct backup *backup, const json_t *root,
		     struct tree_list *trees);

/*
 * After the first backup_build_on: goes on with the feed of that snapshot, if
 * its file has one.
 */
void backup_resume(struct backup *backup, const json_t *root,
		   const json_t *summary, const json_t *info);

/* After backup_take: the "feed" of the snapshot's file, or NULL. */
json_t *backup_feed(const struct backup *backup, const json_t *info);

/* Nothing that was read so far is built on. */
void backup_forget(struct backup *backup);

/*
 * Stores all blobs of a snapshot but its root. `info` is the result of
 * "backup.info". Unless the snapshot is added, call backup_build_on or
 * backup_forget before the next one.
 */
must_use enum err backup_take(struct backup *backup, const json_t *info);

/* After backup_take. Returns the hash. */
json_t *backup_store_root(struct backup *backup, const json_t *info);

#endif
