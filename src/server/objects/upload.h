/*
 * Makes an object of a draft: RESERVE, PUT, read back, PLACE. No replica drops
 * a body before that last command.
 */
#ifndef SERVER_OBJECTS_UPLOAD_H
#define SERVER_OBJECTS_UPLOAD_H

#include "server/objects/body_recall.h"
#include "server/objects/download.h"
#include "server/objects/placings.h"
#include "server/objects/standing.h"

/* After so many in a row, the store or the group is taken to be down. */
#define UPLOAD_FAILURES_MAX 3

/* Whether this node may write objects now. */
struct upload_permit {
	struct standing standing;
	const struct cipher *cipher; /* the node's first key */
	bool is_first_everywhere;    /* so objects with other keys are old */
};

/*
 * Otherwise it appends the reason to `why`. ERR_BUSY: other nodes have not
 * reported the key or the bucket's identity. ERR_DENIED: any other reason.
 */
must_use enum err upload_permit_read(const struct node *node,
				     struct store_txn *directory,
				     struct upload_permit *permit_r,
				     struct buf *why);

/* Zero it, and set the first members, with the draft's node and cipher. */
struct object_upload {
	struct bucket_report *report;
	uint32_t group;
	struct object_draft draft;
	uint64_t cutoff_ms; /* by which local bodies were due (due.h) */

	struct bucket_job job;

	/* private */
	struct upload_permit permit;
	struct object_id id;
	struct object_download download;
	size_t placed; /* records whose PLACE is applied */
	struct placings placings;
	size_t taken;     /* records for which `placings` was made */
	struct buf young; /* hashes of those that have got a new message */
	struct body_recall recall;
	unsigned failures;
};

/*
 * Sends the draft, unless it is empty, and clears it. A failure is added to the
 * report. ERR_CANCELLED: further uploads make no sense now.
 */
must_use struct flow_next object_upload_run(struct flow *parent,
					    struct object_upload *upload,
					    unsigned next);

/* Discards a draft that was not sent. */
void object_upload_fini(struct object_upload *upload);

#endif
