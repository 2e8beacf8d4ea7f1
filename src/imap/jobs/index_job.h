/*
 * The job that collects trigrams. It is an inspection (mail/inspect.h).
 */
#ifndef IMAP_JOBS_INDEX_JOB_H
#define IMAP_JOBS_INDEX_JOB_H

#include "base/sandbox/job.h"
#include "imap/index/trigrams.h"

#define INDEX_JOB_RESULT_MAX (TRIGRAMS_MESSAGE_MAX * sizeof(uint32_t))

extern const struct job_kind imap_index_job;

/* Checks the result for a message. The list is valid until `memory` changes. */
bool index_job_decode(struct slice result, struct buf *memory,
		      struct trigram_list *list_r);

#endif
