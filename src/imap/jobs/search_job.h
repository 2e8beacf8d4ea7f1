/*
 * The job that matches messages whose rows do not decide a search. It is an
 * inspection (mail/inspect.h).
 */
#ifndef IMAP_JOBS_SEARCH_JOB_H
#define IMAP_JOBS_SEARCH_JOB_H

#include "base/sandbox/job.h"
#include "imap/search.h"

/* The result for a message is one byte of these. */
#define SEARCH_JOB_HIT 1U
#define SEARCH_JOB_LACKED_IDS 2U /* imap_search_run_lacked_ids */

extern const struct job_kind imap_search_job;

/* Appends the common bytes. The names are as in imap_search_run_keywords. */
void search_job_common(const struct imap_search *search,
		       const struct slice *keywords, size_t count,
		       struct buf *out);

/* Appends the detail of a message. */
void search_job_detail(const struct imap_row *row, struct buf *out);

/* How often a message may be read. */
size_t search_job_passes(const struct imap_search *search);

/* Whether more than headers is read. */
bool search_job_reads_all(const struct imap_search *search);

#endif
