/*
 * Parses IMAP URLs (RFC 5092 section 11).
 */
#include "imap/append/url.h"

#include "base/text/ascii.h"
#include "base/text/percent.h"
#include "base/text/unicode.h"
#include "imap/grammar.h"

/* False: a bad escape, or a control character. */
static bool decode(struct slice text, struct arena *arena,
		   struct slice *plain_r)
{
	struct buf plain = { 0 };
	bool is_valid = percent_decode(text, &plain);

	*plain_r = arena_take(arena, &plain);
	return is_valid && !ascii_has_control(*plain_r);
}

/* Takes the text up to the next ";", without a "/" before that. */
static struct slice take_value(struct slice *rest)
{
	struct slice value = slice_first(*rest, slice_find(*rest, ';'));

	*rest = slice_from(*rest, value.len);
	if (rest->len > 0)
		(void)slice_cut_end(&value, '/');
	return value;
}

/* Takes a parameter if it is the next one; `key` is as ";UID=". */
static bool take_parameter(struct slice *rest, const char *key,
			   struct slice *value_r)
{
	if (!slice_cut_prefix_nocase(rest, slice_str(key)))
		return false;
	*value_r = take_value(rest);
	return true;
}

static struct imap_scan scan_of(struct slice text, struct arena *arena)
{
	return (struct imap_scan){ .pos = text.data,
				   .end = text.data + text.len,
				   .arena = arena };
}

static bool parse_id(struct slice text, uint32_t *number_r)
{
	struct imap_scan scan = scan_of(text, NULL);
	uint64_t number;

	if (!imap_scan_number(&scan, 1, UINT32_MAX, &number))
		return false;
	*number_r = (uint32_t)number;
	return imap_scan_at_end(&scan);
}

static bool parse_section(struct slice text, struct arena *arena,
			  struct imap_section *section_r)
{
	struct imap_scan scan;

	if (!decode(text, arena, &text))
		return false;
	scan = scan_of(
		slice_str(arena_printf(arena, "[%.*s]", SLICE_FMT(text))),
		arena);
	return imap_grammar_section(&scan, section_r) &&
	       imap_scan_at_end(&scan);
}

static bool parse_partial(struct slice text, struct imap_url *url)
{
	struct imap_scan scan = scan_of(text, NULL);

	return imap_scan_number(&scan, 0, INT64_MAX, &url->offset) &&
	       (!imap_scan_try(&scan, '.') ||
		imap_scan_number(&scan, 1, INT64_MAX, &url->length)) &&
	       imap_scan_at_end(&scan);
}

const char *imap_url_parse(struct slice text, struct arena *arena,
			   struct imap_url *url_r)
{
	struct slice value;

	*url_r = (struct imap_url){ .length = UINT64_MAX };
	if (text.len == 0)
		return "the URL is empty";
	if (slice_has_prefix_nocase(text, SLICE_LIT("imap:")) ||
	    slice_has_prefix(text, SLICE_LIT("//")))
		return "the URL must not name a server";
	text = slice_from(text, text.data[0] == '/');
	if (!decode(take_value(&text), arena, &url_r->mailbox) ||
	    !utf8_valid(url_r->mailbox))
		return "the mailbox name in the URL is not valid";
	if (slice_eq_nocase(url_r->mailbox, SLICE_LIT("INBOX")))
		url_r->mailbox = SLICE_LIT("INBOX");
	if (take_parameter(&text, ";UIDVALIDITY=", &value) &&
	    !parse_id(value, &url_r->uidvalidity))
		return "the UIDVALIDITY in the URL is not valid";
	if (!take_parameter(&text, ";UID=", &value) ||
	    !parse_id(value, &url_r->uid))
		return "the URL has no valid UID";
	if (take_parameter(&text, ";SECTION=", &value) &&
	    !parse_section(value, arena, &url_r->section))
		return "the section in the URL is not valid";
	if (take_parameter(&text, ";PARTIAL=", &value) &&
	    !parse_partial(value, url_r))
		return "the range in the URL is not valid";
	return text.len > 0 ? "the URL has an unknown parameter" : NULL;
}

void imap_code_badurl(struct buf *out, struct slice text)
{
	buf_add_str(out, text.len > 0 ? "[BADURL " : "[BADURL \"\"");
	percent_encode_some(text, " ]", out);
	buf_add_str(out, "] ");
}
