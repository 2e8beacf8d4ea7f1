/*
 * UTF-8 and the Unicode forms that names and searches need.
 *
 * The tables differ between releases of the library: nothing computed here may
 * happen inside apply; the proposer computes and the result travels.
 */
#ifndef BASE_UNICODE_H
#define BASE_UNICODE_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/slice.h"

/* Well-formed (RFC 3629): no surrogates, no overlong forms. NUL is allowed. */
bool utf8_valid(struct slice s);

/* How many octets from the start are well-formed. */
size_t utf8_span(struct slice s);

/* Is all of `s` the start of a character that more octets could complete? */
bool utf8_is_incomplete(struct slice s);

/* The length of the first character of `s`; 0: none, or not well-formed. */
size_t utf8_decode(struct slice s, uint32_t *c_r);

/* Appends the character `c`, which is a Unicode scalar value. */
void utf8_add(uint32_t c, struct buf *out);

/* The text after a byte order mark, for what is stored as it came. */
struct slice utf8_skip_bom(struct slice s);

/* At most the first `max` bytes, without splitting a character. */
struct slice utf8_first(struct slice s, size_t max);

/* The number of characters, if `s` is well-formed. */
size_t utf8_length(struct slice s);

/* No octet above 127. */
bool ascii_only(struct slice s);

/* Appends the NFC form. ERR_SYNTAX: not UTF-8. */
must_use enum err unicode_nfc(struct slice s, struct buf *out);

/* The same for NFKC. */
must_use enum err unicode_nfkc(struct slice s, struct buf *out);

/*
 * Appends the i;unicode-casemap form (RFC 5051): titlecase of each code point,
 * then NFKD. Octets that are no UTF-8 are copied as they are.
 */
void unicode_casemap(struct slice s, struct buf *out);

#endif
