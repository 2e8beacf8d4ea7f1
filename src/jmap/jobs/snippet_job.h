/*
 * The sandbox's job for SearchSnippet/get.
 *
 *	common   the terms for the subject, and those for the body
 *	excerpt  the structure (pack_bytes), and the ranges of its text parts
 *	result   the subject (pack_bytes) and the preview; empty without a match
 */
#ifndef JMAP_JOBS_SNIPPET_JOB_H
#define JMAP_JOBS_SNIPPET_JOB_H

#include <jansson.h>

#include "mail/excerpt.h"

/* A match that is further in has no preview. */
#define JMAP_SNIPPET_PARTS_MAX 4
#define JMAP_SNIPPET_PART_BYTES_MAX ((size_t)256 * 1024)

extern const struct job_kind jmap_snippet_job;

struct jmap_snippet_part {
	const struct mime_part *mime;
	size_t len; /* of the start of its body, which the excerpt has */
};

/* Returns how many text parts it has found. */
size_t
jmap_snippet_parts(const struct mime_part *root,
		   struct jmap_snippet_part parts_r[JMAP_SNIPPET_PARTS_MAX]);

/* Appends one list of `common`. */
void jmap_snippet_add_terms(const struct slice *terms, size_t count,
			    struct buf *out);

/* Sets "subject" and "preview" where there is a match. False: malformed. */
must_use bool jmap_snippet_take(struct slice result, json_t *snippet);

#endif
