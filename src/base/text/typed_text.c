/*
 * ICU names the charset, and iconv converts from it (typed_text.h).
 */
#include "base/text/typed_text.h"

#include <iconv.h>
#include <string.h>
#include <unicode/ucnv.h>

#include "base/panic.h"
#include "base/text/unicode.h"

/* With a fourth byte, a key in base64 that starts "+/v8" would be UTF-7. */
#define MARK_MAX 3

#define UTF16_UNIT 2 /* bytes */

static unsigned last_line(struct slice text)
{
	unsigned line = 1;

	for (size_t i = 0; i < text.len; i++)
		line += text.data[i] == '\n';
	return line;
}

static unsigned convert(iconv_t converter, struct slice in, struct buf *out)
{
	unsigned bad_line = 0;

	/* A unit, or a lone last byte, becomes at most three bytes. */
	(void)buf_reserve(out, (in.len / UTF16_UNIT + 2) * 3);
	while (in.len > 0) {
		char *from = (char *)(uintptr_t)in.data;
		char *to = (char *)out->data + out->len;
		size_t left = in.len;
		size_t room = out->cap - out->len;

		(void)iconv(converter, &from, &left, &to, &room);
		out->len = out->cap - room;
		if (left == 0)
			break;
		if (bad_line == 0)
			bad_line = last_line(buf_slice(out));
		utf8_add(0xfffd, out);
		in = slice_from(in,
				in.len - left + (left > 1 ? UTF16_UNIT : 1));
	}
	return bad_line;
}

unsigned typed_text_decode(struct slice *text, const char *unmarked,
			   struct buf *store)
{
	UErrorCode status = U_ZERO_ERROR;
	int32_t mark_len = 0;
	const char *charset = ucnv_detectUnicodeSignature(
		(const char *)text->data,
		(int32_t)slice_first(*text, MARK_MAX).len, &mark_len, &status);
	iconv_t converter;
	unsigned bad_line = 1;
	bool is_open;

	MUST(store->len == 0);
	if (!charset)
		charset = unmarked;
	*text = slice_from(*text, (size_t)mark_len);
	if (strcmp(charset, "UTF-8") == 0)
		return 0;
	converter = iconv_open("UTF-8", charset);
	is_open = converter != (iconv_t)-1;
	if (is_open) {
		bad_line = convert(converter, *text, store);
		*text = buf_slice(store);
	}
	MUST((iconv_close(converter) == 0) == is_open); /* glibc refuses -1 */
	return bad_line;
}
