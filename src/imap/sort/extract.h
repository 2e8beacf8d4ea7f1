/*
 * Takes the sort keys out of a message. An extract has, of the wanted fields:
 *
 *	each text key   its string; the subject also whether it is a reply
 *	the date        seconds, or SORT_NO_DATE
 *	references      the Message-ID or nothing, and the IDs up to the end
 */
#ifndef IMAP_SORT_EXTRACT_H
#define IMAP_SORT_EXTRACT_H

#include "base/sandbox/job.h"
#include "imap/sort/keys.h"
#include "mail/mime.h"

#define SORT_NO_DATE INT64_MIN
#define SORT_EXTRACT_MAX ((size_t)2 * MIME_HEADER_MAX)

/* Appends the extract. Errors are of row->read. */
must_use enum err sort_extract(unsigned fields, const struct sort_row *row,
			       struct buf *out);

/* An inspection (mail/inspect.h) whose detail is `fields`, by pack_u16. */
extern const struct job_kind sort_extract_job;

#endif
