/*
 * The sandbox's job for PREVIEW. Its result for an excerpt is the preview.
 */
#ifndef IMAP_JOBS_PREVIEW_JOB_H
#define IMAP_JOBS_PREVIEW_JOB_H

#include "mail/excerpt.h"
#include "mail/preview.h"

#define IMAP_PREVIEW_MAX ((size_t)4 * MAIL_PREVIEW_CHARACTERS) /* bytes */

extern const struct job_kind imap_preview_job;

/* Appends the excerpt for the arguments of mail_preview. */
void imap_preview_add_excerpt(const struct mime_part *part, struct slice bytes,
			      struct buf *out);

/* Whether a result may be sent to a client. */
bool imap_preview_is_valid(struct slice result);

#endif
