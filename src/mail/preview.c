/*
 * Previews: transfer encoding -> charset -> markup or quotes -> one line.
 *
 * If a message has nothing but quoted text, that is its preview.
 */
#include "mail/preview.h"

#include "base/text/unicode.h"
#include "mail/decode.h"
#include "mail/html.h"

#define REPLACEMENT 0xfffd
#define ENTITY_MAX 12 /* bytes between "&" and ";" */

/* ---- the part ---- */

static bool is_html(const struct mime_part *part)
{
	return slice_eq_nocase(part->subtype, SLICE_LIT("html"));
}

static bool is_readable(const struct mime_part *part)
{
	return mime_part_is_text(part) && mime_part_size(part) > 0 &&
	       (is_html(part) ||
		slice_eq_nocase(part->subtype, SLICE_LIT("plain"))) &&
	       mail_encoding_of(part->encoding) != MAIL_ENCODING_UNKNOWN;
}

const struct mime_part *mail_preview_part(const struct mime_part *root)
{
	const struct mime_part *part = root;

	while (part) {
		bool shown = !slice_eq_nocase(part->disposition,
					      SLICE_LIT("attachment"));

		if (shown && is_readable(part))
			return part;
		if (shown && part->child) {
			part = part->child;
			continue;
		}
		while (part && !part->next)
			part = part->parent;
		part = part ? part->next : NULL;
	}
	return NULL;
}

struct mail_range mail_preview_range(const struct mime_part *root)
{
	const struct mime_part *part = mail_preview_part(root);
	uint64_t max;

	if (!part)
		return (struct mail_range){ 0, 0 };
	max = is_html(part) ? MAIL_PREVIEW_HTML_MAX : MAIL_PREVIEW_PLAIN_MAX;
	return (struct mail_range){ part->body_begin,
				    mime_part_size(part) < max
					    ? mime_part_size(part)
					    : max };
}

/* ---- the line ---- */

struct line {
	struct buf *out;
	size_t characters;
	size_t max;
	bool space;  /* is due before the next character */
	bool quotes; /* quoted text is wanted too */
};

static bool is_full(const struct line *line)
{
	return line->characters + line->space >= line->max;
}

/* Newsletters pad their first lines with these. */
static bool is_invisible(uint32_t c)
{
	return c == 0xad || c == 0x34f || c == 0x200b || c == 0xfeff ||
	       (c >= 0x202a && c <= 0x202e) || (c >= 0x2060 && c <= 0x2069);
}

static bool is_space(uint32_t c)
{
	return c <= ' ' || (c >= 0x7f && c <= 0xa0) ||
	       (c >= 0x2000 && c <= 0x200a) || c == 0x2028 || c == 0x2029;
}

static void add(struct line *line, uint32_t c)
{
	bool in_word = line->characters > 0 && !line->space;

	/* Joiners mean something only inside a word. */
	if (is_invisible(c) || ((c == 0x200c || c == 0x200d) && !in_word))
		return;
	if (is_space(c)) {
		line->space = line->characters > 0;
		return;
	}
	if (line->space)
		buf_add_octet(line->out, ' ');
	utf8_add(c, line->out);
	line->characters += 1u + line->space;
	line->space = false;
}

static uint32_t cut_character(struct slice *text)
{
	uint32_t c;
	size_t len = utf8_decode(*text, &c);

	*text = slice_from(*text, len ? len : 1);
	return len ? c : REPLACEMENT;
}

static void add_plain(struct line *line, struct slice text)
{
	while (text.len > 0 && !is_full(line)) {
		struct slice row = slice_cut(&text, '\n');

		if (!line->quotes && slice_has_prefix(row, SLICE_LIT(">")))
			continue;
		while (row.len > 0 && !is_full(line))
			add(line, cut_character(&row));
		add(line, ' ');
	}
}

/* ---- HTML ---- */

/* U+00A0 to U+00FF. */
static const char latin1_entities[] =
	"nbsp iexcl cent pound curren yen brvbar sect uml copy ordf laquo not "
	"shy reg macr deg plusmn sup2 sup3 acute micro para middot cedil sup1 "
	"ordm raquo frac14 frac12 frac34 iquest Agrave Aacute Acirc Atilde "
	"Auml Aring AElig Ccedil Egrave Eacute Ecirc Euml Igrave Iacute Icirc "
	"Iuml ETH Ntilde Ograve Oacute Ocirc Otilde Ouml times Oslash Ugrave "
	"Uacute Ucirc Uuml Yacute THORN szlig agrave aacute acirc atilde auml "
	"aring aelig ccedil egrave eacute ecirc euml igrave iacute icirc iuml "
	"eth ntilde ograve oacute ocirc otilde ouml divide oslash ugrave "
	"uacute ucirc uuml yacute thorn yuml";

static const struct {
	const char *name;
	uint32_t c;
} entities[] = {
	{ "amp", '&' },       { "lt", '<' },        { "gt", '>' },
	{ "quot", '"' },      { "apos", '\'' },     { "ensp", 0x2002 },
	{ "emsp", 0x2003 },   { "thinsp", 0x2009 }, { "zwnj", 0x200c },
	{ "zwj", 0x200d },    { "ndash", 0x2013 },  { "mdash", 0x2014 },
	{ "lsquo", 0x2018 },  { "rsquo", 0x2019 },  { "ldquo", 0x201c },
	{ "rdquo", 0x201d },  { "bdquo", 0x201e },  { "bull", 0x2022 },
	{ "hellip", 0x2026 }, { "euro", 0x20ac },   { "trade", 0x2122 },
};

/* The position of `word` in a list with spaces, from 1; 0: it is not there. */
static unsigned find_word(const char *list, struct slice word,
			  bool (*equal)(struct slice a, struct slice b))
{
	struct slice rest = slice_str(list);

	for (unsigned at = 1; rest.len > 0; at++)
		if (equal(slice_cut(&rest, ' '), word))
			return at;
	return 0;
}

static uint32_t numeric_entity(struct slice name)
{
	uint32_t c;

	if (!mail_html_take_number(&name, &c))
		c = REPLACEMENT;
	return name.len == 0 ? c : 0;
}

/* After "&". What is no entity stands for itself. */
static uint32_t cut_entity(struct slice *text)
{
	struct slice head = slice_first(*text, ENTITY_MAX + 1);
	struct slice name = slice_first(head, slice_find(head, ';'));
	unsigned latin1;
	uint32_t c = 0;

	if (name.len == head.len)
		return '&';
	if (slice_has_prefix(name, SLICE_LIT("#")))
		c = numeric_entity(name);
	for (size_t i = 0; !c && i < ARRAY_LEN(entities); i++)
		if (slice_eq(name, slice_str(entities[i].name)))
			c = entities[i].c;
	if (!c && (latin1 = find_word(latin1_entities, name, slice_eq)))
		c = 0x9f + latin1;
	if (!c)
		return '&';
	*text = slice_from(*text, name.len + 1);
	return c;
}

static bool is_letter(uint8_t byte)
{
	return (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
}

static bool starts_tag(struct slice text)
{
	return text.len > 0 &&
	       (is_letter(text.data[0]) || text.data[0] == '/' ||
		text.data[0] == '!' || text.data[0] == '?');
}

/* After "<". `depth` counts the open blockquotes. */
static void take_tag(struct line *line, struct slice *text, unsigned *depth)
{
	bool closes = text->data[0] == '/';
	struct slice name = slice_from(*text, closes);
	size_t len = 0;

	if (slice_has_prefix(*text, SLICE_LIT("!--"))) {
		*text = mail_html_after(*text, "-->");
		return;
	}
	while (len < name.len && is_letter(name.data[len]))
		len++;
	name.len = len;
	*text = mail_html_after_tag(*text, false);
	if (!closes && find_word("style script title", name, slice_eq_nocase)) {
		do
			*text = mail_html_after(*text, "</");
		while (text->len > 0 && !slice_has_prefix_nocase(*text, name));
		*text = mail_html_after_tag(*text, false);
	}
	if (slice_eq_nocase(name, SLICE_LIT("blockquote")))
		*depth = closes ? *depth - (*depth > 0) : *depth + 1;
	if (!find_word("a b i u s em strong span font sub sup small big code "
		       "wbr",
		       name, slice_eq_nocase))
		add(line, ' ');
}

static void add_html(struct line *line, struct slice text)
{
	unsigned depth = 0;

	while (text.len > 0 && !is_full(line)) {
		uint32_t c = cut_character(&text);

		if (c == '<' && starts_tag(text))
			take_tag(line, &text, &depth);
		else if (depth == 0 || line->quotes)
			add(line, c == '&' ? cut_entity(&text) : c);
	}
}

/* ---- the preview ---- */

static void decode(const struct mime_part *part, struct slice bytes,
		   struct buf *text)
{
	struct mail_decoder decoder = { 0 };
	struct mail_charsets charsets = { 0 };
	struct mail_converter *conv =
		mail_param_converter(&part->params, &charsets);
	struct buf decoded = { 0 };

	mail_decoder_init(&decoder, mail_encoding_of(part->encoding));
	mail_decoder_feed(&decoder, bytes, &decoded);
	mail_decoder_finish(&decoder, &decoded);
	mail_decoder_fini(&decoder);
	if (conv) {
		mail_converter_feed(conv, buf_slice(&decoded), text);
		/* A character that the limit has cut is not damage. */
		if (bytes.len >= mime_part_size(part))
			mail_converter_finish(conv, text);
	} else {
		buf_add_slice(text, buf_slice(&decoded));
	}
	mail_charsets_put(&charsets, &conv);
	mail_charsets_fini(&charsets);
	buf_fini(&decoded);
}

static void add_part(struct line *line, const struct mime_part *part,
		     struct slice text)
{
	if (is_html(part))
		add_html(line, text);
	else
		add_plain(line, text);
}

void mail_preview(const struct mime_part *part, struct slice bytes,
		  struct buf *out)
{
	struct line line = { .out = out, .max = MAIL_PREVIEW_CHARACTERS };
	struct buf text = { 0 };

	decode(part, bytes, &text);
	for (int pass = 0; pass < 2 && line.characters == 0; pass++) {
		line.quotes = pass > 0;
		add_part(&line, part, buf_slice(&text));
	}
	buf_fini(&text);
}

void mail_preview_all(const struct mime_part *part, struct slice bytes,
		      struct buf *out)
{
	struct line line = { .out = out, .max = SIZE_MAX, .quotes = true };
	struct buf text = { 0 };

	decode(part, bytes, &text);
	add_part(&line, part, buf_slice(&text));
	buf_fini(&text);
}
