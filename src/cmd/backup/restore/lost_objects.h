/*
 * Has the daemon read every object of the bucket for old mail, for `murderctl
 * objects verify` and `repair`. Failures are printed.
 */
#ifndef CMD_BACKUP_LOST_OBJECTS_H
#define CMD_BACKUP_LOST_OBJECTS_H

#include "cmd/backup/restore/restore_bodies.h"

#define CATCH_UPS_MAX 10 /* passes after the walk; then it is incomplete */

struct objects_checked {
	uint64_t objects;
	uint64_t bodies;
	uint64_t bytes;
	uint64_t lost_objects; /* missing, altered or without a key */
	uint64_t lost_bodies;
	bool is_complete; /* every object was read, or is lost */
};

struct objects_extent {
	uint64_t live_bytes;
	bool is_partial; /* the request failed, or a group could not be read */
};

/* Of all objects. Nothing is printed. */
struct objects_extent objects_extent(struct ctl *ctl);

/* Visits the messages whose bodies are lost. */
must_use enum err lost_objects_each(struct ctl *ctl, absent_visit *visit,
				    void *arg,
				    struct objects_checked *checked_r);

#endif
