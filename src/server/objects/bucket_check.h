/*
 * Is this the bucket to which the cluster has written? After a mistake in the
 * URL, further uploads would split the mail between two buckets.
 */
#ifndef SERVER_OBJECTS_BUCKET_CHECK_H
#define SERVER_OBJECTS_BUCKET_CHECK_H

#include "server/objects/job.h"
#include "server/objects/object_query.h"

#define BUCKET_CHECK_PROBES 16 /* objects that are tried */

/* Zeroed at first. */
struct bucket_check {
	unsigned probes; /* objects that were tried */
	struct bucket_job job;

	/* private */
	struct group_numbers groups;
	uint64_t prefix;
	size_t group_at;
	enum err group_err; /* of a group that was passed over */
	struct object_query page;
	size_t at; /* in `page` */
};

/*
 * It succeeds if the bucket has any object of the cluster, or if none is in
 * use. ERR_NOTFOUND: it has none. Other errors: the store or a group is down.
 */
must_use struct flow_next bucket_check_run(struct flow *parent,
					   struct bucket_check *check,
					   unsigned next);

/* Not while it runs. */
void bucket_check_fini(struct bucket_check *check);

#endif
