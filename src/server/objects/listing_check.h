/*
 * Compares the bucket's listing with the tables of all groups, in both
 * directions. A listing may lag, so only a read makes an object count as lost.
 */
#ifndef SERVER_OBJECTS_LISTING_CHECK_H
#define SERVER_OBJECTS_LISTING_CHECK_H

#include "server/objects/inspection.h"
#include "server/objects/standing.h"

#define LISTING_CHECK_BATCH_MAX 100000 /* entries that are held at a time */

/* An object that two groups use counts twice. */
struct listing_check_result {
	uint64_t live_bytes;
	uint64_t lost;     /* objects in use that are absent or cut short */
	uint64_t archived; /* those in a class that cannot be read */
	uint64_t unknown;  /* recent objects that no group lists */
};

/* Zeroed at first. */
struct listing_check {
	struct listing_check_result result;
	struct bucket_job job;

	/* private */
	struct standing standing;
	struct group_numbers groups;
	size_t prefix_at;
	size_t group_at;
	enum err group_err; /* of a group that was passed over */
	struct listed_object *batch;
	size_t count;
	struct object_id low;  /* the batch covers the ids above this one */
	struct object_id high; /* and up to this one */
	struct object_id after;
	struct object_query rows;
	size_t at; /* in `rows` */
	struct object_inspection inspection;
};

/*
 * It gives lost objects to the node's list, and the number of archived ones to
 * its health. After an error, some objects were not compared.
 */
must_use struct flow_next listing_check_run(struct flow *parent,
					    struct listing_check *check,
					    unsigned next);

/* Not while it runs. */
void listing_check_fini(struct listing_check *check);

#endif
