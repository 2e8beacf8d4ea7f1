/*
 * The sandbox's job for Email/get and Email/parse. The node plans and feeds a
 * reading (message/reading.h), and a worker finishes it.
 */
#ifndef JMAP_JOBS_READING_JOB_H
#define JMAP_JOBS_READING_JOB_H

#include "jmap/message/reading.h"
#include "mail/excerpt.h"

extern const struct job_kind jmap_reading_job;

/* Appends the job's `common`. `max_bytes` is for all results together. */
void jmap_reading_add_common(const struct jmap_wants *wants, size_t max_bytes,
			     struct buf *out);

/* Appends the excerpt of a reading that has been fed. */
void jmap_reading_add_excerpt(const struct jmap_reading *reading,
			      struct slice structure, struct slice blob_id,
			      struct buf *out);

/*
 * Adds the properties in a result to `email`, and takes their size off *left.
 * If they are too large, *left becomes 0. False: the result is malformed.
 */
must_use bool jmap_reading_take(const struct jmap_wants *wants,
				struct slice result, size_t *left,
				json_t *email);

#endif
