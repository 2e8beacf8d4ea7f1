/*
 * What the files of the migration of one user's calendars and address books
 * share (docs/design/migration.md).
 */
#ifndef CMD_DAV_MIGRATE_H
#define CMD_DAV_MIGRATE_H

#include "base/slice_set.h"
#include "cmd/dav/ctl_dav.h"
#include "cmd/dav/remote.h"
#include "cmd/migrate/collections.h"

struct dav_migration {
	const struct migrate_collections *options;
	struct admin_client client;
	bool connected;
	struct remote remote;
	struct dav_href principal;
	struct slice default_calendar; /* its old path, until it is found */
	const char *user;
	bool dry_run, writes;

	enum dav_kind kind;
	const char *name; /* of the current collection; NULL: the home set */

	json_t *findings;
	uint64_t collections[CTL_DAV_KINDS], objects, errors;
	bool unknown; /* a write may or may not have happened */
};

/* What is copied of a collection. The numbers are stored. */
enum dav_part {
	PART_OBJECTS,
	PART_PROPERTIES,
	PART_SHARES,
	PART_COUNT,
};

struct dav_transfer {
	struct dav_migration *migration;
	struct dav_href href;
	json_t *record; /* each part's digest at its last copy; 0: none */

	/*
	 * Objects are {UID: text}; for the other parts see
	 * admin_dav_settings.c. `old` is what the old server has, as far as it
	 * can be stored here.
	 */
	json_t *old[PART_COUNT], *here[PART_COUNT];
	json_t *old_names, *names, *etags; /* by UID */
	struct slice_set skipped;          /* names that could not be fetched */
	uint64_t listing; /* a digest of the old names and ETags */
	size_t bytes;
};

/* ---- migrate.c ---- */

enum dav_severity {
	SEVERITY_WARNING,
	SEVERITY_LOSS,  /* --accept-loss accepts it */
	SEVERITY_WIDER, /* --accept-wider-rights does */
	SEVERITY_FAILURE,
};

/* Adds a finding about the current collection. True: it is accepted. */
bool dav_migration_note(struct dav_migration *migration,
			enum dav_severity severity, const char *format, ...)
	printf_like(3, 4);

/* Reports the failure of the last request to the old server. Returns false. */
bool dav_migration_unreadable(struct dav_migration *migration);

/* Whether the command has this option. */
bool dav_migration_has(const struct dav_migration *migration,
		       enum ctl_option_id option);

/*
 * A request to murderd about the current collection. Takes `args`. Returns the
 * result, or NULL after a failure, which it reports.
 */
json_t *dav_migration_call(struct dav_migration *migration, const char *command,
			   json_t *args, struct slice data);

/* The same for a request whose result is not needed. */
bool dav_migration_do(struct dav_migration *migration, const char *command,
		      json_t *args);

/* ---- migrate_home.c ---- */

/* Finds and migrates the collections of `principal`. */
void dav_migrate_homes(struct dav_migration *migration);

/* ---- migrate_collection.c ---- */

/* Copies or compares the current collection, and updates `record`. */
void dav_migrate_collection(struct dav_migration *migration,
			    struct dav_href href, json_t *record);

/* A digest of any JSON value. It is not 0, and ignores the order of keys. */
json_int_t dav_migrate_digest(const json_t *value);

/* ---- migrate_objects.c, migrate_settings.c; false: a failure ---- */

/* Fill in the objects of `old`, and of `here`. */
bool dav_transfer_fetch(struct dav_transfer *transfer);
bool dav_transfer_load(struct dav_transfer *transfer);

/* Adds, replaces and deletes objects so that `here` would equal `wanted`. */
bool dav_transfer_store(struct dav_transfer *transfer, json_t *wanted);

/* Reports if the old server's objects have changed since they were fetched. */
void dav_transfer_check_source(struct dav_transfer *transfer);

/* Fills in the properties and shares of `old`. */
bool dav_transfer_fetch_settings(struct dav_transfer *transfer);

#endif
