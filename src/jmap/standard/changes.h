/*
 * The standard /changes (RFC 8620 section 5.2), from the log of the index or
 * from a state that lists all objects.
 */
#ifndef JMAP_STANDARD_CHANGES_H
#define JMAP_STANDARD_CHANGES_H

#include "jmap/steps.h"

/* What has happened to an object since a state, all in all. */
enum jmap_fate {
	JMAP_FATE_EXISTED = 1 << 0,
	JMAP_FATE_EXISTS = 1 << 1,
	JMAP_FATE_EDITED = 1 << 2, /* in more than its counts */
	JMAP_FATE_RECOUNTED = 1 << 3,
	JMAP_FATE_REMADE = 1 << 4, /* it was destroyed in between */
};

struct jmap_delta {
	bool is_known; /* false: cannotCalculateChanges */
	bool has_more;
	struct jmap_states states; /* of the index, at the last read */
	uint64_t reached;          /* the state up to which it goes */
	json_t *fates;             /* from id to enum jmap_fate */
	json_t *threads;           /* the ids of those of the emails, as keys */
	/* private */
	enum jmap_type type;
	size_t max;
	struct buf *answer;
	jmap_step *next;
};

/* Reads the changes of `job->open` for up to `max` objects into `job->delta`.
 */
void jmap_delta_read(struct jmap_job *job, enum jmap_type type,
		     const json_t *since, size_t max, jmap_step *next);

/* The whole method. */
void jmap_changes_of(struct jmap_job *job, enum jmap_type type);

/* ---- types without a log; `objects` maps ids to all of them ---- */

json_t *jmap_listing_state(json_t *objects);

/* As `fates` above, held by the job. NULL: it is not such a state. */
json_t *jmap_listing_fates(struct jmap_job *job, json_t *objects,
			   const json_t *since);

/* The whole method. */
void jmap_changes_from(struct jmap_job *job, json_t *objects);

#endif
