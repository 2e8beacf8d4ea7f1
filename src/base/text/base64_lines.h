/*
 * Lines of base64 as mail programs write them: all of one width, each ended by
 * CRLF. Storing their bytes instead saves more than compressing the text, in a
 * fraction of the time.
 */
#ifndef BASE_BASE64_LINES_H
#define BASE_BASE64_LINES_H

#include "base/buf.h"
#include "base/slice.h"

/* Characters in a line, without its end; a multiple of 4. */
#define BASE64_WIDTH_MIN 32
#define BASE64_WIDTH_MAX 128

static inline bool base64_width_is_valid(size_t width)
{
	return width % 4 == 0 && width >= BASE64_WIDTH_MIN &&
	       width <= BASE64_WIDTH_MAX;
}

/* The bytes that one line encodes. */
static inline size_t base64_line_bytes(size_t width)
{
	return width / 4 * 3;
}

/* Writes `count` lines of `width` + 2 bytes. */
void base64_lines_encode(const uint8_t *bytes, size_t width, size_t count,
			 uint8_t *text);

/*
 * Decodes the first lines of `text`, and returns their number. It stops at the
 * first line that base64_lines_encode would not restore exactly. `bytes` has
 * room for text.len.
 */
size_t base64_lines_decode(struct slice text, size_t width, uint8_t *bytes);

/* Appends any number of bytes in lines of 76 (RFC 2045 section 6.8). */
void base64_lines_add(struct slice bytes, struct buf *out);

#endif
