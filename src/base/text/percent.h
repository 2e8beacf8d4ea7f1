/*
 * Percent-encoding (RFC 3986 section 2.1): a byte is written as "%2F".
 */
#ifndef BASE_PERCENT_H
#define BASE_PERCENT_H

#include "base/buf.h"
#include "base/slice.h"

/* What RFC 3986 section 2.3 allows everywhere, besides letters and digits. */
#define PERCENT_UNRESERVED "-._~"

/* Appends `text`. Only letters, digits and the characters of `keep` stay. */
void percent_encode(struct slice text, const char *keep, struct buf *out);

/* Appends `text`. Printable ASCII stays, but for the characters of `escape`. */
void percent_encode_some(struct slice text, const char *escape,
			 struct buf *out);

/* Appends the bytes. False: a "%" began no escape, and was appended itself. */
bool percent_decode(struct slice text, struct buf *out);

#endif
