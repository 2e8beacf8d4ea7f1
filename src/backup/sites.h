/*
 * The sites that have written to a backup, and their histories
 * (docs/design/copies.md). A site is a cluster in one era. Its history is its
 * own snapshots, and those of its ancestors up to the one that it continues.
 *
 * A "maker" is an object with "cluster" and "era", such as a snapshot's file or
 * the result of "backup.info".
 */
#ifndef BACKUP_SITES_H
#define BACKUP_SITES_H

#include "backup/archive.h"

struct site {
	json_t *summary; /* the file of its newest snapshot */
	size_t first;    /* numbers of its snapshots */
	size_t last;
	bool is_ended; /* sites_have_ended */
	bool is_head;  /* not ended, and no other history has its newest one */

	/* private */
	const struct site *parent; /* or NULL */
	size_t base;               /* the parent's snapshot that it continues */
};

struct sites {
	struct archive *archive;
	struct site *at; /* the one with the newest snapshot first */
	size_t count;
	size_t heads;

	/* private */
	size_t snapshots;
	const struct site **of; /* each snapshot; NULL: it cannot be read */
};

/* From the oldest `snapshots` of the archive, whose order must then stay. */
void sites_read(struct sites *sites, struct archive *archive, size_t snapshots);
void sites_fini(struct sites *sites);

/* NULL: it has no snapshot here. `maker` may be NULL. */
const struct site *sites_find(const struct sites *sites, const json_t *maker);

/* Is snapshot `n` in the site's history? */
bool sites_history_has(const struct sites *sites, const struct site *site,
		       size_t n);

/* The site that made snapshot `n`; NULL: its file cannot be read. */
const struct site *sites_maker(const struct sites *sites, size_t n);

/* Has another site taken the backup over since this one began, or did so? */
bool sites_have_ended(const struct sites *sites, const json_t *maker);

/* The head with the newest snapshot; NULL: there is no site. */
const struct site *sites_newest_head(const struct sites *sites);

/* Is `id` that of its cluster, and not empty? */
bool site_has_cluster(const json_t *maker, const char *id);

bool site_is_same(const json_t *maker, const json_t *other);

/* When it was restored or copied; 0: never, or it is not known. */
uint64_t site_born_ms(const json_t *maker);

#endif
