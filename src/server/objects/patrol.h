/*
 * One step of the regular check of the bucket: compares its listing with the
 * tables, and reads the next objects back if that is due (read_back_pace.h).
 * The directory has the position, so any node can go on.
 */
#ifndef SERVER_OBJECTS_PATROL_H
#define SERVER_OBJECTS_PATROL_H

#include "server/objects/listing_check.h"

/* Zeroed at first. */
struct patrol {
	struct bucket_job job;

	/* private */
	struct listing_check listing;
	struct group_numbers groups;
	uint64_t due_ms;
	uint64_t group; /* the position: the next group, or its last object */
	struct object_id after;
	uint64_t bytes; /* that this step has read */
	struct object_query rows;
	struct object_inspection inspection;
};

/* What is lost goes to the node's list, and is no error. */
must_use struct flow_next patrol_run(struct flow *parent, struct patrol *patrol,
				     unsigned next);

/* Not while it runs. */
void patrol_fini(struct patrol *patrol);

#endif
