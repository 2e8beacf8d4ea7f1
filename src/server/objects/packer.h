/*
 * Moves the due bodies of a mail group into objects. The node must have a full
 * replica of the group.
 */
#ifndef SERVER_OBJECTS_PACKER_H
#define SERVER_OBJECTS_PACKER_H

#include "server/objects/due.h"
#include "server/objects/upload.h"

/* Zero it, and set the first members. It runs once. */
struct packer {
	struct object_upload *upload; /* has the group and the report */
	struct buf *marks;            /* of due.h; it replaces them */
	const bool *yields; /* if true, it ends; NULL: an operator waits */

	struct bucket_job job;

	/* private */
	struct due_scan scan;
	size_t at; /* in scan.bodies */
	bool is_indexed;
	bool was_fetched;  /* the body at `at` */
	bool has_failed;   /* a body or an upload */
	struct buf unread; /* names the message whose body cannot be read */
	struct courier_fetch fetch;
};

/*
 * A body that cannot be read or sent is added to the report, and the others go
 * on. ERR_CANCELLED: it has yielded, or its uploads keep failing.
 */
must_use struct flow_next packer_run(struct flow *parent, struct packer *packer,
				     unsigned next);

/* Not while it runs. */
void packer_fini(struct packer *packer);

#endif
