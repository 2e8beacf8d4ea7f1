/*
 * HTML to text, in one pass.
 */
#include "sieve/html.h"

#include <libxml/HTMLparser.h>

#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "mail/html.h"
#include "mail/lex.h"
#include "sieve/text.h"

/* Bytes between & and ; of the longest name that is decoded. */
#define REFERENCE_MAX 9

/* libxml2 searches its names in the order of their characters. */
#define EARLY_CHARACTER_MAX 0xa0 /* quot, amp, apos, lt, gt and nbsp */
#define LOOKUP_WORK 500          /* for any other name */

/* The character, or 0. `name` has at most REFERENCE_MAX bytes. */
static uint32_t look_up(struct sieve_html *reading, struct slice name,
			bool lower)
{
	xmlChar key[REFERENCE_MAX + 1] = { 0 };

	for (size_t i = 0; i < name.len; i++)
		key[i] = lower ? ascii_lower(name.data[i]) : name.data[i];

	const htmlEntityDesc *entity = htmlEntityLookup(key);
	uint32_t c = entity != NULL ? entity->value : 0;

	if (c == 0 || c > EARLY_CHARACTER_MAX)
		reading->halted |=
			!sieve_work_spend(reading->work, LOOKUP_WORK);
	/* HTML5 has moved "lang" and "rang". */
	return c == 0x2329 || c == 0x232a ? c - 0x2329 + 0x27e8 : c;
}

/* The length of a short word and the ";" that ends it; or 0. */
static size_t reference_len(struct slice html)
{
	for (size_t i = 0; i < html.len && i <= REFERENCE_MAX &&
			   !ascii_is_space(html.data[i]);
	     i++) {
		if (html.data[i] == ';')
			return i + 1;
	}
	return 0;
}

/* After "&". Returns the rest. */
static struct slice add_reference(struct sieve_html *reading, struct slice html,
				  struct buf *out)
{
	size_t len = reference_len(html);
	struct slice rest = slice_from(html, len);
	uint32_t c = 0;

	if (slice_has_prefix(html, SLICE_LIT("#"))) {
		rest = html;
		if (!mail_html_take_number(&rest, &c))
			c = 0;
		/* As in browsers, the ";" may be missing. */
		(void)slice_cut_start(&rest, ';');
	} else if (len > 1) {
		c = look_up(reading, slice_first(html, len - 1), false);
	}
	reading->has_unknown |= c == 0;
	if (c == 0 && reading->drops_unknown)
		return slice_from(html, len);
	/* Old mail has "&NBSP;". */
	if (c == 0 && len > 1)
		c = look_up(reading, slice_first(html, len - 1), true);
	utf8_add(c != 0 ? c : '&', out);
	return c != 0 ? rest : html;
}

/* A comment may also end with "-- >" or "--!>". */
static struct slice after_comment(struct slice html)
{
	while (html.len > 0) {
		struct slice text = slice_trim(slice_cut(&html, '>'));

		slice_cut_end(&text, '!');
		if (slice_has_suffix(text, SLICE_LIT("--")))
			break;
	}
	return html;
}

/* After "<![CDATA[". Returns the rest. */
static struct slice add_cdata(struct slice html, struct buf *out)
{
	struct slice rest = mail_html_after(html, "]]>");
	struct slice text = slice_first(html, html.len - rest.len);

	if (slice_has_suffix(text, SLICE_LIT("]]>")))
		text.len -= strlen("]]>");
	buf_add_slice(out, text);
	return rest;
}

/* After "<". Returns the rest. */
static struct slice skip_markup(struct slice html, struct buf *out)
{
	struct slice name = slice_first(html, sieve_identifier_len(html));

	if (name.len == 0 &&
	    (html.len == 0 || !ascii_is_one_of(html.data[0], "/!?"))) {
		buf_add_octet(out, '<');
		return html;
	}
	if (slice_has_prefix(html, SLICE_LIT("!--")))
		return after_comment(html);
	if (slice_has_prefix_nocase(html, SLICE_LIT("![CDATA[")))
		return add_cdata(slice_from(html, strlen("![CDATA[")), out);
	if (out->len > 0 && !ascii_is_space(out->data[out->len - 1]))
		buf_add_octet(out, ' ');
	if (name.len < html.len && ascii_is_one_of(html.data[name.len], "/-:."))
		return mail_html_after_tag(html, true);
	if (slice_eq_nocase(name, SLICE_LIT("script")))
		html = mail_html_after(html, "</script");
	else if (slice_eq_nocase(name, SLICE_LIT("style")))
		html = mail_html_after(html, "</style");
	return mail_html_after_tag(html, true);
}

void sieve_html_text(struct sieve_html *reading, struct slice html,
		     struct buf *out)
{
	while (html.len > 0 && !reading->halted) {
		size_t len = 0;

		while (len < html.len && html.data[len] != '<' &&
		       html.data[len] != '&')
			len++;
		buf_add(out, html.data, len);
		if (len == html.len)
			break;
		if (html.data[len] == '<')
			html = skip_markup(slice_from(html, len + 1), out);
		else
			html = add_reference(reading, slice_from(html, len + 1),
					     out);
	}
}
