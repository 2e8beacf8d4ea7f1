/*
 * The links of a message: hashes by which it finds its thread. Each covers one
 * of its message IDs and its base subject (RFC 8621 section 3).
 */
#ifndef JMAP_LINKS_H
#define JMAP_LINKS_H

#include "base/sandbox/job.h"

#define JMAP_LINK_SIZE 8
#define JMAP_LINKS_MAX 16
#define JMAP_LINKS_BYTES_MAX ((size_t)JMAP_LINKS_MAX * JMAP_LINK_SIZE)
#define JMAP_LINKS_HEADER_MAX (256 * 1024) /* bytes that are looked at */

/* Appends them. The first is that of the oldest ancestor that it names. */
void jmap_links_add(struct slice header, struct buf *out);

/* The same in the sandbox, for each header (mail/inspect.h). */
extern const struct job_kind jmap_links_job;

/* Whether its result is a list of distinct links. */
bool jmap_links_are_valid(struct slice links);

#endif
