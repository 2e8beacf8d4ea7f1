/*
 * Reads all that a mail group needs of one object, and finds what is lost. It
 * updates the node's list of lost objects.
 */
#ifndef SERVER_OBJECTS_INSPECTION_H
#define SERVER_OBJECTS_INSPECTION_H

#include "server/objects/download.h"
#include "server/objects/object_query.h"

#define INSPECTION_NAMED_MAX 100000 /* messages of one object */

/* Zero it, and set the first members before each run. */
struct object_inspection {
	uint32_t group;
	struct mailgroup_object object;
	json_t *messages; /* gets those with lost bodies, and "loss"; or NULL */
	bool is_key_lost; /* no node has the object's key */

	uint64_t bodies;       /* that were read, or are lost */
	struct slice_set lost; /* their hashes */
	bool is_cut;           /* `messages` lacks some of theirs */
	struct bucket_job job;

	/* private */
	enum err loss;
	struct object_query records;
	struct object_query names;
	struct object_download download;
	size_t named; /* bytes of download.lost */
};

/* Lost bodies are no error. After an error, some were not read. */
must_use struct flow_next
object_inspection_run(struct flow *parent, struct object_inspection *inspection,
		      unsigned next);

/* Not while it runs. `messages` stays the caller's. */
void object_inspection_fini(struct object_inspection *inspection);

#endif
