/*
 * Reads records of one object from the store, never from a cache, and compares
 * each with its body's hash.
 */
#ifndef SERVER_OBJECTS_DOWNLOAD_H
#define SERVER_OBJECTS_DOWNLOAD_H

#include "server/objects/draft.h"
#include "server/objects/job.h"

#define DOWNLOAD_RANGE_MAX (8u << 20) /* bytes of one request */

/* Zero it, and set the first members before each run. */
struct object_download {
	struct object_id id;
	uint64_t key;
	const struct mailgroup_place *records; /* by offset */
	size_t count;
	struct object_draft *copy; /* gets the intact records; may be NULL */
	bool is_key_lost; /* no node has `key`, so all records are lost */

	struct buf lost; /* the hashes of the others */
	enum err loss;   /* ERR_MISSING_BODY, ERR_CORRUPT or ERR_DENIED (key) */
	struct bucket_job job;

	/* private */
	const struct cipher *cipher;
	struct body_codec *codec;
	struct object_reader reader;
	size_t at;      /* in `records` */
	uint64_t taken; /* bytes of that record; 0: no reader is open */
	size_t range_end;
	size_t range_max; /* records */
};

/* Lost records are no error. After an error, some records were not read. */
must_use struct flow_next object_download_run(struct flow *parent,
					      struct object_download *download,
					      unsigned next);

/* Not while it runs. */
void object_download_fini(struct object_download *download);

#endif
