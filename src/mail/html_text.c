/*
 * A state machine over the bytes of HTML (html_text.h).
 */
#include "mail/html_text.h"

#include "base/text/unicode.h"
#include "mail/lex.h"

enum state {
	TEXT,
	ENTITY,
	OPENED, /* after "<" */
	NAME,
	ATTRIBUTES,
	COMMENT,
	HIDDEN, /* in an element whose content is not shown */
};

static bool is_letter(uint8_t c)
{
	return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

static struct slice name_of(const struct mail_html_text *html)
{
	return slice_of(html->name, html->len);
}

/* As in browsers, the ";" may be missing. Returns whether it was an entity. */
static bool end_entity(struct mail_html_text *html, struct buf *out)
{
	uint32_t c = mail_html_entity(name_of(html));

	html->state = TEXT;
	utf8_add(c != 0 ? c : '&', out);
	if (c == 0)
		buf_add_slice(out, name_of(html));
	return c != 0;
}

/* These return whether they have used the byte up. */
static bool in_entity(struct mail_html_text *html, uint8_t c, struct buf *out)
{
	if (html->len < MAIL_HTML_ENTITY_MAX &&
	    (is_letter(c) || (c >= '0' && c <= '9') ||
	     (c == '#' && html->len == 0))) {
		html->name[html->len++] = c;
		return true;
	}
	return end_entity(html, out) && c == ';';
}

static bool after_opening(struct mail_html_text *html, uint8_t c,
			  struct buf *out)
{
	html->closes = c == '/';
	html->quote = 0;
	html->previous = 0;
	html->state =
		is_letter(c) || c == '/' || c == '!' || c == '?' ? NAME : TEXT;
	if (html->state == TEXT)
		buf_add_octet(out, '<');
	return html->closes;
}

static bool in_name(struct mail_html_text *html, uint8_t c)
{
	if (c == '>' || c == '/' || mail_lex_is_blank(c)) {
		html->state = ATTRIBUTES;
		return false;
	}
	if (html->len < sizeof(html->name))
		html->name[html->len++] = c;
	if (slice_eq(name_of(html), SLICE_LIT("!--"))) {
		html->state = COMMENT;
		html->matched = strlen("--"); /* "<!-->" is complete */
	}
	return true;
}

static void in_attributes(struct mail_html_text *html, uint8_t c,
			  struct buf *out)
{
	if (html->quote != 0) {
		html->quote = c == html->quote ? 0 : html->quote;
	} else if (html->previous == '=' && (c == '"' || c == '\'')) {
		html->quote = c;
	} else if (c == '>') {
		html->matched = 0;
		html->state = !html->closes && html->previous != '/' &&
					      mail_html_is_hidden(name_of(html))
				      ? HIDDEN
				      : TEXT;
		if (!mail_html_is_inline(name_of(html)))
			buf_add_octet(out, ' ');
	}
	if (!mail_lex_is_blank(c))
		html->previous = c;
}

static void in_comment(struct mail_html_text *html, uint8_t c)
{
	if (c == '>' && html->matched >= strlen("--"))
		html->state = TEXT;
	else if (c == '-')
		html->matched++;
	else if (c != '!')
		html->matched = 0;
}

/* Looks for "</" and the element's name. */
static void in_hidden(struct mail_html_text *html, uint8_t c)
{
	size_t at = html->matched;
	bool goes_on =
		at == 1 ? c == '/'
			: at > 1 && (c | 0x20) == (html->name[at - 2] | 0x20);

	html->matched = goes_on ? at + 1 : c == '<';
	if (html->matched == html->len + 2) {
		html->closes = true;
		html->state = ATTRIBUTES;
	}
}

static bool take(struct mail_html_text *html, uint8_t c, struct buf *out)
{
	switch ((enum state)html->state) {
	case TEXT:
		html->state = c == '<' ? OPENED : ENTITY;
		html->len = 0;
		break;
	case ENTITY:
		return in_entity(html, c, out);
	case OPENED:
		return after_opening(html, c, out);
	case NAME:
		return in_name(html, c);
	case ATTRIBUTES:
		in_attributes(html, c, out);
		break;
	case COMMENT:
		in_comment(html, c);
		break;
	case HIDDEN:
		in_hidden(html, c);
		break;
	}
	return true;
}

void mail_html_text_feed(struct mail_html_text *html, struct slice in,
			 struct buf *out)
{
	for (size_t at = 0; at < in.len;) {
		size_t start = at;

		while (html->state == TEXT && at < in.len &&
		       in.data[at] != '<' && in.data[at] != '&')
			at++;
		if (at > start)
			buf_add(out, in.data + start, at - start);
		else
			at += take(html, in.data[at], out);
	}
}

void mail_html_text_finish(struct mail_html_text *html, struct buf *out)
{
	if (html->state == ENTITY)
		(void)end_entity(html, out);
	else if (html->state == OPENED)
		buf_add_octet(out, '<');
}
