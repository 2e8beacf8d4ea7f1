/*
 * Attached documents, whose text a fuzzy search sees
 * (docs/design/search.md#documents). The input of each job is a whole file, and
 * the result is its text.
 */
#ifndef MAIL_DOCUMENTS_DOCUMENTS_H
#define MAIL_DOCUMENTS_DOCUMENTS_H

#include "base/sandbox/job.h"
#include "mail/mime.h"

#define DOCUMENT_MARK_WITHIN 1024 /* bytes at the start of a file */

/* Of all documents of one message. A job's result ends at this length. */
#define DOCUMENTS_TEXT_MAX ((size_t)4 << 20)

extern const struct job_kind mail_office_job;
extern const struct job_kind mail_pdf_job;

/* Senders mislabel files, so most types may be one. */
bool mail_may_be_document(const struct mime_part *part);

/* For a cached structure. True if it does not show all parts. */
bool mail_may_have_documents(struct slice structure);

/* The job for a file that begins so; or NULL. */
const struct job_kind *mail_document_job(struct slice start);

#endif
