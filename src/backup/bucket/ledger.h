/*
 * The state of a backup in a bucket, where nothing is locked or overwritten
 * (docs/design/buckets/backups.md). It takes the place of a directory's lock
 * and inventory. Failures are printed.
 *
 *   a backup:  announce the snapshot -> list the notices -> store the snapshot
 *   a prune:   publish a notice -> list the snapshots, also the announced ones
 *              -> delete the packs that the notice condemns
 *
 * Each writes before it lists, so at least one of them sees the other. That one
 * copies what the snapshot needs out of the condemned packs.
 */
#ifndef BACKUP_BUCKET_LEDGER_H
#define BACKUP_BUCKET_LEDGER_H

#include "backup/blobs.h"

#define LEDGER_KEPT "kept/"
#define LEDGER_NOTICES "notices/"
#define LEDGER_SNAPSHOTS "snapshots/"
#define LEDGER_SUFFIX ".json"

struct ledger {
	json_t *snapshots; /* storage entries, by name */
	json_t *missing;   /* as keys: packs that should be there */
	json_t *lost;      /* likewise: snapshots (census.h) */
	json_t *read_back; /* the position of read_back.h; or NULL */
	json_t *pending;   /* for prune: storage entries of announcements */
	unsigned surveys;  /* so far */

	/* private */
	struct storage *storage;
	const struct cipher *cipher;
	struct blobs *blobs; /* NULL: only the snapshots are read */
	json_t *texts;       /* of snapshots and announcements, by name */
	json_t *notices;     /* by file name */
	json_t *censuses;    /* likewise */
	bool lacks_notice;   /* none is left, though a snapshot has seen one */
	json_t *applied;     /* as keys: the notices behind the packs' flags */
	json_t *old_notices; /* as keys: those before this prune's own */
};

/* `blobs` must be open. Set `prunes` to see announcements too. */
struct ledger *ledger_new(struct storage *storage, const struct cipher *cipher,
			  struct blobs *blobs, bool prunes);
void ledger_free(struct ledger **ledgerp);

/* Lists all, reads what is new, and sets the flags of the packs. */
must_use bool ledger_survey(struct ledger *ledger);

/* Of a snapshot or an announcement. NULL: it is unknown or damaged. */
json_t *ledger_summary(const struct ledger *ledger, const char *name);

/*
 * Was the snapshot, which may be NULL, made without the missing packs? What
 * another backup knew does not count: the two may have run at once.
 */
bool ledger_knows_losses(const struct ledger *ledger, const char *name);

/* Is this snapshot's file there, but unreadable? */
bool ledger_is_damaged(const struct ledger *ledger, const char *name);

/* Of the notices and censuses: those that are damaged or known to be lost. */
size_t ledger_count_bad_records(const struct ledger *ledger);

/* Reads "FOLDER/NAME.json" again. True: it is not as the survey has read it. */
bool ledger_finds_damage(struct ledger *ledger, const char *file);

/*
 * In place of the file `format`: do the newest snapshots show this key and this
 * format? The snapshots of a later format must have the key "format".
 */
bool ledger_knows_format(struct storage *storage, const struct cipher *cipher);

/* ---- for a backup ---- */

/* Two requests: is `last` still the newest snapshot, with no prune since? */
bool ledger_is_current(struct ledger *ledger, const char *last);

/*
 * Adds a snapshot. All its blobs are sealed, and are marked BLOB_NEEDED or
 * belong to the snapshot `base`, which may be NULL.
 */
must_use bool ledger_add(struct ledger *ledger, const char *name,
			 const json_t *summary, const char *base);

/* ---- for prune, in this order ---- */

/* Tries it on a file that does not exist. */
must_use bool ledger_may_delete(struct ledger *ledger);

/* The snapshots that are keys of `names`. */
must_use bool ledger_drop(struct ledger *ledger, json_t *names);

/*
 * Publishes which packs are `condemned` and which `listed`, and surveys. No
 * snapshot that stays may need a missing pack, as those count as condemned.
 */
must_use bool ledger_publish(struct ledger *ledger);

/* Once the condemned packs are deleted. */
must_use bool ledger_drop_old_notices(struct ledger *ledger);

#endif
