/*
 * Text from users, made safe for terminals and logs.
 *
 * Printable text is well-formed UTF-8 without control characters: C0, DEL, C1,
 * the line and paragraph separators, and Unicode's Bidi_Control characters,
 * which reorder the text around them.
 */
#ifndef BASE_PRINTABLE_H
#define BASE_PRINTABLE_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/slice.h"

/* The length of the longest printable prefix, in bytes. Allocates nothing. */
size_t printable_span(struct slice text);

/* Appends `text`, with each byte that is not printable written as \xNN. */
void printable_add(struct slice text, struct buf *out);

/* Appends JSON text of one line, with \uNNNN for what is not printable. */
void printable_add_json(struct slice json, struct buf *out);

/*
 * Appends what keeps `text` from being printable, to follow "contains": "the
 * control character U+202E". Returns false, and appends nothing, if it is.
 */
bool printable_add_fault(struct slice text, struct buf *out);

#endif
