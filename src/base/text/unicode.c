/*
 * Unicode by libunistring, with a short way for ASCII: most names are ASCII,
 * and the general way costs about a microsecond and an allocation each.
 */
#include "base/text/unicode.h"

#include <stdlib.h>
#include <unicase.h>
#include <uninorm.h>
#include <unistr.h>

#include "base/panic.h"

struct slice utf8_skip_bom(struct slice s)
{
	struct slice bom = SLICE_LIT("\xef\xbb\xbf");

	return slice_has_prefix(s, bom) ? slice_from(s, bom.len) : s;
}

bool ascii_only(struct slice s)
{
	uint64_t word;
	size_t at = 0;

	for (; s.len - at >= sizeof(word); at += sizeof(word)) {
		memcpy(&word, s.data + at, sizeof(word));
		if ((word & 0x8080808080808080) != 0)
			return false;
	}
	for (; at < s.len; at++)
		if (s.data[at] >= 0x80)
			return false;
	return true;
}

size_t utf8_span(struct slice s)
{
	const uint8_t *bad = s.len > 0 ? u8_check(s.data, s.len) : NULL;

	return bad != NULL ? (size_t)(bad - s.data) : s.len;
}

bool utf8_valid(struct slice s)
{
	return ascii_only(s) || utf8_span(s) == s.len;
}

size_t utf8_decode(struct slice s, uint32_t *c_r)
{
	ucs4_t c = 0;
	int len = s.len > 0 ? u8_mbtoucr(&c, s.data, s.len) : 0;

	*c_r = c;
	return len > 0 ? (size_t)len : 0;
}

bool utf8_is_incomplete(struct slice s)
{
	ucs4_t c;

	return s.len > 0 && u8_mbtoucr(&c, s.data, s.len) == -2;
}

void utf8_add(uint32_t c, struct buf *out)
{
	int len = u8_uctomb(buf_reserve(out, 4), c, 4);

	MUST(len > 0);
	out->len += (size_t)len;
}

struct slice utf8_first(struct slice s, size_t max)
{
	size_t len = max;

	if (s.len <= max)
		return s;
	while (len > 0 && max - len < 3 && (s.data[len] & 0xc0) == 0x80)
		len--;
	return slice_first(s, len);
}

size_t utf8_length(struct slice s)
{
	size_t count = 0;

	for (size_t i = 0; i < s.len; i++)
		count += (s.data[i] & 0xc0) != 0x80;
	return count;
}

/* `s` is well-formed, so only a lack of memory can make this fail. */
static void add_normalized(uninorm_t form, struct slice s, struct buf *out)
{
	size_t len = 0;
	uint8_t *text = u8_normalize(form, s.data, s.len, NULL, &len);

	if (text == NULL)
		PANIC("out of memory: cannot normalize %zu bytes", s.len);
	buf_add(out, text, len);
	free(text); /* tidy: allow free: libunistring's result */
}

static enum err normalize(uninorm_t form, struct slice s, struct buf *out)
{
	if (ascii_only(s)) {
		buf_add_slice(out, s);
		return ERR_NONE;
	}
	if (!utf8_valid(s))
		return ERR_SYNTAX;
	add_normalized(form, s, out);
	return ERR_NONE;
}

enum err unicode_nfc(struct slice s, struct buf *out)
{
	return normalize(UNINORM_NFC, s, out);
}

enum err unicode_nfkc(struct slice s, struct buf *out)
{
	return normalize(UNINORM_NFKC, s, out);
}

static void casemap_ascii(struct slice s, struct buf *out)
{
	uint8_t *text = buf_reserve(out, s.len);

	for (size_t i = 0; i < s.len; i++) {
		uint8_t c = s.data[i];

		text[i] = c >= 'a' && c <= 'z' ? (uint8_t)(c - ('a' - 'A')) : c;
	}
	out->len += s.len;
}

/* `s` is well-formed. */
static void casemap_utf8(struct slice s, struct buf *out)
{
	struct buf title = { 0 };

	for (size_t at = 0; at < s.len;) {
		ucs4_t c;
		uint8_t *text;
		int len;

		at += (size_t)u8_mbtoucr(&c, s.data + at, s.len - at);
		text = buf_reserve(&title, 4);
		len = u8_uctomb(text, uc_totitle(c), 4);
		MUST(len > 0);
		title.len += (size_t)len;
	}
	add_normalized(UNINORM_NFKD, buf_slice(&title), out);
	buf_fini(&title);
}

void unicode_casemap(struct slice s, struct buf *out)
{
	while (s.len > 0) {
		size_t valid = utf8_span(s);
		struct slice run = slice_first(s, valid);

		if (ascii_only(run))
			casemap_ascii(run, out);
		else
			casemap_utf8(run, out);
		if (valid < s.len)
			buf_add_octet(out, s.data[valid++]);
		s = slice_from(s, valid);
	}
}
