/*
 * What the files of the import of calendars and address books share.
 *
 * Several files are read twice. The first pass only plans: it finds the UIDs
 * and the names of collections that occur more than once.
 */
#ifndef CMD_DAV_IMPORT_H
#define CMD_DAV_IMPORT_H

#include "base/slice_set.h"
#include "cmd/dav/ctl_dav.h"
#include "cmd/import/import_source.h"
#include "server/admin/dav/batch.h"

struct import_object {
	enum dav_kind kind;
	json_t *row; /* of its collection in the report */
	struct slice text, uid;
	const struct source_file *file;
	unsigned line;
};

struct import {
	struct ctl *ctl;
	const struct ctl_invocation *line;
	struct source *source;
	bool wanted[CTL_DAV_KINDS];
	bool planning;
	enum ctl_status status; /* not CTL_DONE: the import has stopped */
	json_t *collections;    /* the rows of the report, by kind and name */
	json_t *problems;
	uint64_t lost, ignored, bytes, bytes_done, objects;

	/* The file that is being read. */
	const struct source_file *file;
	struct slice text;
	json_t *rows[CTL_DAV_KINDS]; /* its collections, once they are known */
	bool placed[CTL_DAV_KINDS];  /* the same while planning */
	size_t file_objects;

	/* import_place.c */
	json_t *names;   /* by kind and name: the set of paths that want it */
	json_t *origins; /* by kind and path: the name that it got instead */
	struct slice_set zones; /* pairs of calendar and zone that were seen */

	/* import_join.c */
	struct slice_set uids, repeated_uids;
	struct buf held; /* struct import_object */
	struct arena held_arena;

	/* import_send.c: the batch, which is for one collection */
	struct import_object batch[ADMIN_DAV_BATCH_COUNT];
	bool batch_replaces;
	size_t batch_count, batch_bytes;
	struct arena batch_arena;
};

/* Reports a problem. `lost`: something is left out; else it is a warning. */
void import_note(struct import *import, const struct source_file *file,
		 unsigned line, const char *text, bool lost);

/* ---- import_place.c; `objects` is their number in the current file ---- */

/* Notes the name that the current file wants for its collection. */
void import_place_plan(struct import *import, enum dav_kind kind,
		       size_t objects);

/* The row of the file's collection, which is created if it is missing. */
json_t *import_place_open(struct import *import, enum dav_kind kind,
			  size_t objects);

/* ---- import_join.c ---- */

/* Notes an object's UID. */
void import_join_plan(struct import *import, struct slice uid);

/* True: another file has the UID too, so the object waits for the end. */
bool import_join_hold(struct import *import,
		      const struct import_object *object);

/* Joins and sends the objects that wait, and frees them. */
void import_join_finish(struct import *import);

/* Appends `stored` with the instances of `text`. False: they do not fit. */
bool import_join_stored(struct slice text, struct slice stored,
			struct buf *out);

/* ---- import_send.c ---- */

/* Adds a copy to the batch, which is sent when it is full. */
void import_queue(struct import *import, const struct import_object *object);
void import_send_batch(struct import *import);

#endif
