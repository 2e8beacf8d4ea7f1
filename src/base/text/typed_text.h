/*
 * Turns the bytes of a file, as an editor or a spreadsheet saved it, into
 * UTF-8. Pure. io/text_file.h reads such files.
 */
#ifndef BASE_TEXT_TYPED_TEXT_H
#define BASE_TEXT_TYPED_TEXT_H

#include "base/buf.h"
#include "base/slice.h"

/*
 * Converts `*text` from the charset that its byte order mark names, and drops
 * the mark. UTF-8 is not checked: a comment or a password may have other bytes,
 * so each parser judges its own values.
 *
 *   unmarked  the charset of a text without a mark: "UTF-8", or a UTF-16
 *   store     empty; `*text` points into it if it had to be converted. It is
 *             allocated once, so wiping it leaves no copy of a secret
 *
 * Returns 0, or the first line with bytes that are no character. They become
 * U+FFFD.
 */
unsigned typed_text_decode(struct slice *text, const char *unmarked,
			   struct buf *store);

#endif
