/*
 * Copies a mail group's live records out of objects that are mostly dead, or
 * that have an old key.
 */
#ifndef SERVER_OBJECTS_REPACKER_H
#define SERVER_OBJECTS_REPACKER_H

#include "server/objects/object_query.h"
#include "server/objects/upload.h"

/* Zero it, and set the first members. It runs once. */
struct repacker {
	struct object_upload *upload;       /* has the group and the report */
	const struct group_numbers *groups; /* all of the cluster */
	const bool *yields;                 /* as in struct packer */
	bool replaces_keys; /* every key but that of the draft is old */
	bool wipes; /* it takes each object that has a dead record (wiped.h) */

	struct bucket_job job;

	/* private */
	struct object_query page; /* its objects are cut to the candidates */
	struct object_query query;
	struct object_id after;
	size_t other; /* in `groups` */
	size_t at;    /* in page.objects */
	uint64_t offset;
	unsigned failures;
	struct object_download download;
};

/* The errors are as for packer_run. */
must_use struct flow_next
repacker_run(struct flow *parent, struct repacker *repacker, unsigned next);

/* Also of one that has never run. */
void repacker_fini(struct repacker *repacker);

#endif
