/*
 * Counts the bodies of a user's messages that others have too, in any mail
 * group. An erasure leaves those.
 */
#ifndef SERVER_ERASURE_SHARED_BODIES_H
#define SERVER_ERASURE_SHARED_BODIES_H

#include "server/objects/object_query.h"

extern const struct query_handler shared_bodies_query;

/* Zeroed at first. Set the first two members before each count. */
struct shared_bodies {
	uint64_t root;
	const struct group_numbers *groups;

	uint64_t count;

	/* private */
	struct query query;
	size_t group; /* in `groups` */
	struct mailgroup_body_position position;
	struct buf hashes; /* the user's; then sorted, and each once */
	struct buf marks;  /* a byte for each of those */
	size_t first;      /* of the batch that is being looked up */
};

/* Live, kept and deleted mail counts. The user's queue must be empty. */
must_use struct flow_next shared_bodies_count(struct flow *flow,
					      struct shared_bodies *shared,
					      unsigned next);
void shared_bodies_fini(struct shared_bodies *shared);

#endif
