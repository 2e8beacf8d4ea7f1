/*
 * Search snippets (RFC 8621 section 5).
 */
#ifndef JMAP_MESSAGE_SNIPPET_H
#define JMAP_MESSAGE_SNIPPET_H

#include "mail/mime.h"

/*
 * Appends `text` as HTML, with each term in <mark></mark>, in any case. With
 * max > 0, only a section around the first match, on one line and in at most
 * `max` bytes. False: no term occurs, and nothing was appended.
 */
bool jmap_snippet_mark(struct slice text, const struct slice *terms,
		       size_t count, size_t max, struct buf *out);

#endif
