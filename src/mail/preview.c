/*
 * Previews: transfer encoding -> charset -> markup or quotes -> one line.
 *
 * If a message has nothing but quoted text, that is its preview.
 */
#include "mail/preview.h"

#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "mail/decode.h"
#include "mail/html.h"
#include "mail/visible.h"

#define REPLACEMENT 0xfffd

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
		part = shown ? mime_part_next(part, NULL)
			     : mime_part_after(part, NULL);
	}
	return NULL;
}

bool mail_preview_known(const struct mime_part *root, struct slice *preview_r)
{
	if (!root->envelope || !root->envelope->has_preview)
		return false;
	*preview_r = root->envelope->preview;
	return true;
}

struct mail_range mail_preview_range(const struct mime_part *root)
{
	const struct mime_part *part = mail_preview_part(root);
	struct slice known;
	uint64_t max;

	if (!part || mail_preview_known(root, &known))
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

/* After "&". What is no entity stands for itself. */
static uint32_t cut_entity(struct slice *text)
{
	struct slice head = slice_first(*text, MAIL_HTML_ENTITY_MAX + 1);
	struct slice name = slice_first(head, slice_find(head, ';'));
	uint32_t c = name.len < head.len ? mail_html_entity(name) : 0;

	if (!c)
		return '&';
	*text = slice_from(*text, name.len + 1);
	return c;
}

static bool starts_tag(struct slice text)
{
	return text.len > 0 && (ascii_is_letter(text.data[0]) ||
				ascii_is_one_of(text.data[0], "/!?"));
}

/* After "<". `depth` counts the open blockquotes. */
static void take_tag(struct line *line, struct slice *text, unsigned *depth)
{
	bool closes = text->data[0] == '/';
	struct slice name = slice_from(*text, closes);

	if (slice_has_prefix(*text, SLICE_LIT("!--"))) {
		*text = mail_html_after(*text, "-->");
		return;
	}
	name.len = ascii_span(name, ascii_is_letter);
	*text = mail_html_after_tag(*text, false);
	if (!closes && mail_html_is_hidden(name)) {
		do
			*text = mail_html_after(*text, "</");
		while (text->len > 0 && !slice_has_prefix_nocase(*text, name));
		*text = mail_html_after_tag(*text, false);
	}
	if (slice_eq_nocase(name, SLICE_LIT("blockquote")))
		*depth = closes ? *depth - (*depth > 0) : *depth + 1;
	if (!mail_html_is_inline(name))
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
	struct mail_charsets charsets = { 0 };
	struct mail_converter *conv =
		mail_param_converter(&part->params, &charsets);
	struct buf decoded = { 0 };

	mail_decode(mail_encoding_of(part->encoding), bytes, &decoded);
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
	struct mail_visible visible = { .form = mail_visible_form_of(part) };
	struct buf text = { 0 }, scratch = { 0 };

	decode(part, bytes, &text);
	add_plain(&line, mail_visible_feed(&visible, buf_slice(&text), true,
					   &scratch));
	buf_fini(&scratch);
	buf_fini(&text);
}
