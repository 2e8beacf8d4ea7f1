/*
 * A state machine over the bytes of HTML (html_text.h). The search index stores
 * its output: raise its SEGMENT_VERSION after a change.
 */
#include "mail/html_text.h"

#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "mail/html.h"
#include "mail/lex.h"

enum state {
	TEXT,
	ENTITY,
	OPENED, /* after "<" */
	NAME,
	ATTRIBUTES,
	ASSIGNED, /* after the "=" of an attribute */
	VALUE,
	COMMENT,
	HIDDEN, /* in an element whose content is not shown */
};

/* These separate words. Browsers show all others inline, even unknown ones. */
static const char blocks[] =
	" address article aside blockquote body br button caption center dd "
	"details dialog dir div dl dt fieldset figcaption figure footer form "
	"h1 h2 h3 h4 h5 h6 head header hgroup hr html iframe img input legend "
	"li main menu nav ol optgroup option p pre rt script section select "
	"style summary table tbody td textarea tfoot th thead title tr ul ";

static struct slice slice_of_name(const struct mail_html_name *name)
{
	return slice_of(name->bytes, name->len);
}

static void add_to_name(struct mail_html_name *name, uint8_t c)
{
	if (name->len < sizeof(name->bytes))
		name->bytes[name->len++] = c;
}

static bool is_named(const struct mail_html_name *name, const char *wanted)
{
	return slice_eq_nocase(slice_of_name(name), slice_str(wanted));
}

static bool is_block(const struct mail_html_name *tag)
{
	char word[sizeof(tag->bytes) + 2] = " ";

	for (size_t i = 0; i < tag->len; i++)
		word[i + 1] =
			(char)(tag->bytes[i] |
			       (ascii_is_letter(tag->bytes[i]) ? 0x20 : 0));
	word[tag->len + 1] = ' ';
	return memmem(blocks, sizeof(blocks) - 1, word, tag->len + 2) != NULL;
}

static void begin_entity(struct mail_html_text *html)
{
	html->state = ENTITY;
	html->word.len = 0;
}

/* Returns whether it was an entity. */
static bool end_entity(struct mail_html_text *html, bool has_semicolon,
		       struct buf *out)
{
	uint32_t c = mail_entity(slice_of_name(&html->word), has_semicolon);

	html->state = html->in_alt ? VALUE : TEXT;
	utf8_add(c != 0 ? c : '&', out);
	if (c == 0)
		buf_add_slice(out, slice_of_name(&html->word));
	return c != 0;
}

/* These return whether they have used the byte up. */
static bool in_entity(struct mail_html_text *html, uint8_t c, struct buf *out)
{
	if (html->word.len < MAIL_ENTITY_NAME_MAX &&
	    (ascii_is_letter(c) || (c >= '0' && c <= '9') ||
	     (c == '#' && html->word.len == 0))) {
		add_to_name(&html->word, c);
		return true;
	}
	return end_entity(html, c == ';', out) && c == ';';
}

static bool after_opening(struct mail_html_text *html, uint8_t c,
			  struct buf *out)
{
	html->closes = c == '/';
	html->previous = 0;
	html->tag.len = 0;
	html->word.len = 0;
	html->state = ascii_is_letter(c) || c == '/' || c == '!' || c == '?'
			      ? NAME
			      : TEXT;
	if (html->state == TEXT)
		buf_add_octet(out, '<');
	return html->closes;
}

static bool in_name(struct mail_html_text *html, uint8_t c)
{
	if (c == '>' || c == '/' || ascii_is_space(c)) {
		html->state = ATTRIBUTES;
		return false;
	}
	add_to_name(&html->tag, c);
	if (slice_eq(slice_of_name(&html->tag), SLICE_LIT("!--"))) {
		html->state = COMMENT;
		html->matched = strlen("--"); /* "<!-->" is complete */
	}
	return true;
}

static void end_tag(struct mail_html_text *html, struct buf *out)
{
	bool hides = !html->closes && html->previous != '/' &&
		     mail_html_is_hidden(slice_of_name(&html->tag));

	html->matched = 0;
	html->state = hides ? HIDDEN : TEXT;
	if (is_block(&html->tag))
		buf_add_octet(out, ' ');
}

static void in_attributes(struct mail_html_text *html, uint8_t c,
			  struct buf *out)
{
	if (c == '>') {
		end_tag(html, out);
	} else if (c == '=') {
		html->state = ASSIGNED;
	} else if (c != '/' && !ascii_is_space(c)) {
		if (html->previous == '/' || ascii_is_space(html->previous))
			html->word.len = 0;
		add_to_name(&html->word, c);
	}
	html->previous = c;
}

static bool before_value(struct mail_html_text *html, uint8_t c,
			 struct buf *out)
{
	if (ascii_is_space(c))
		return true;
	html->state = VALUE;
	html->quote = c == '"' || c == '\'' ? c : 0;
	html->in_alt =
		!html->closes && is_named(&html->word, "alt") &&
		(is_named(&html->tag, "img") || is_named(&html->tag, "input"));
	if (html->in_alt)
		buf_add_octet(out, ' ');
	return html->quote != 0;
}

static bool in_value(struct mail_html_text *html, uint8_t c, struct buf *out)
{
	if (html->quote != 0 ? c == html->quote
			     : c == '>' || ascii_is_space(c)) {
		html->state = ATTRIBUTES;
		html->in_alt = false;
		html->word.len = 0;
		return html->quote != 0;
	}
	if (html->in_alt && c == '&')
		begin_entity(html);
	else if (html->in_alt)
		buf_add_octet(out, c);
	return true;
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
	const uint8_t *name = html->tag.bytes;
	bool goes_on = at == 1 ? c == '/'
			       : at > 1 && (c | 0x20) == (name[at - 2] | 0x20);

	html->matched = goes_on ? at + 1 : c == '<';
	if (html->matched == html->tag.len + 2) {
		html->closes = true;
		html->state = ATTRIBUTES;
	}
}

static bool take(struct mail_html_text *html, uint8_t c, struct buf *out)
{
	switch ((enum state)html->state) {
	case TEXT:
		if (c == '<')
			html->state = OPENED;
		else
			begin_entity(html);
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
	case ASSIGNED:
		return before_value(html, c, out);
	case VALUE:
		return in_value(html, c, out);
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
		(void)end_entity(html, false, out);
	else if (html->state == OPENED)
		buf_add_octet(out, '<');
}
