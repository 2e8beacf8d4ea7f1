/*
 * The job that matches messages whose rows do not decide a search. It is an
 * inspection (mail/inspect.h).
 */
#ifndef IMAP_JOBS_SEARCH_JOB_H
#define IMAP_JOBS_SEARCH_JOB_H

#include "base/sandbox/job.h"
#include "imap/search.h"

/*
 * The result for a message is one byte: this, or 0. If more follow, it is
 * undecided: append them to its detail, and run it again.
 */
#define SEARCH_JOB_HIT 1U

extern const struct job_kind imap_search_job;

/* Appends the common bytes. The names are as in imap_search_run_keywords. */
void search_job_common(const struct imap_search *search,
		       const struct slice *keywords, size_t count,
		       struct buf *out);

/* Appends the detail of a message, of which a job tries so many text keys. */
void search_job_detail(const struct imap_row *row, size_t keys,
		       struct buf *out);

/* How often a message may be read. */
size_t search_job_passes(const struct imap_search *search);

/* About the bytes that one text key is matched against; above 0. */
uint64_t search_job_work(const struct imap_search *search, uint64_t size,
			 struct slice structure);

/* Whether more than headers is read. */
bool search_job_reads_all(const struct imap_search *search);

/* Whether a key is matched against the text of attached documents. */
bool search_job_reads_documents(const struct imap_search *search);

#endif
