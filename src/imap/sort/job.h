/*
 * One SORT or THREAD over a set of messages, in short steps.
 *
 * The job does no I/O. It asks its caller for each message whose keys are not
 * in the table yet, by rising UID.
 */
#ifndef IMAP_SORT_JOB_H
#define IMAP_SORT_JOB_H

#include "imap/sort/keys.h"

enum sort_state {
	SORT_WORKING,
	SORT_NEEDS_ROW, /* call sort_job_give or sort_job_skip */
	SORT_DONE,
	SORT_TOO_LARGE, /* the table is above SORT_KEYS_BYTES_MAX */
};

struct sort_job;

/* `keys` and `uids` are borrowed. It may be freed after any step. */
struct sort_job *sort_job_new(struct sort_keys *keys,
			      const struct sort_order *order,
			      const struct uidset *uids);
void sort_job_free(struct sort_job **jobp);

/* Works for a fraction of a millisecond. */
enum sort_state sort_job_step(struct sort_job *job);

/* After SORT_NEEDS_ROW: the UID of the message. */
uint32_t sort_job_wanted(const struct sort_job *job);

/* That UID and those after it, `max` at most. Returns their number. */
size_t sort_job_upcoming(const struct sort_job *job, uint32_t *uids_r,
			 size_t max);

/* The fields that are missing for this message: the wanted or a later one. */
unsigned sort_job_lacks(struct sort_job *job, uint32_t uid);

/* Gives their extract (extract.h). False: it is malformed. */
must_use bool sort_job_give(struct sort_job *job, uint32_t uid,
			    const struct sort_row *row, struct slice extract);

/* The message has been expunged, and is left out of the result. */
void sort_job_skip(struct sort_job *job);

/* After SORT_DONE: a copy in `arena`. */
struct sort_result sort_job_result(const struct sort_job *job,
				   struct arena *arena);

#endif
