/*
 * Search in messages.
 *
 * The parts are visited in reading order. Of one the header is read and
 * searched if its kind is wanted, then a leaf that is text: read in pieces,
 * its transfer encoding taken off, converted to UTF-8, matched. A hit or a
 * failure of the reader ends it all.
 */
#include "mail/text.h"

#include "base/text/unicode.h"
#include "mail/header.h"
#include "mail/param.h"
#include "mail/word.h"

void mail_text_fini(struct mail_text *text)
{
	mail_charsets_put(&text->charsets, &text->at.converter);
	mail_charsets_fini(&text->charsets);
	mail_matcher_fini(&text->matcher);
	mail_decoder_fini(&text->decoder);
	buf_fini(&text->read);
	buf_fini(&text->decoded);
	buf_fini(&text->utf8);
	buf_fini(&text->shown);
}

/* ---- values ---- */

static void text_set_value(struct mail_text *text, struct slice utf8)
{
	mail_matcher_init(&text->matcher, text->at.needle);
	text->at.in_value = true;
	text->at.value = utf8;
	text->at.whole = utf8;
}

/*
 * A value is searched as it is, and then in each form that a reader may see:
 * with raw 8-bit text decoded, with spaces for tabs, and with single spaces. An
 * envelope no longer says which blanks were folds. False: no form is left.
 */
static bool text_next_form(struct slice value, struct mail_charsets *charsets,
			   struct buf *out)
{
	if (!utf8_valid(value))
		return mail_charset_decode(charsets, SLICE_LIT("us-ascii"),
					   value, out) == ERR_NONE;
	if (slice_has(value, '\t')) {
		buf_add_slice(out, value);
		for (size_t i = 0; i < out->len; i++)
			if (out->data[i] == '\t')
				out->data[i] = ' ';
		return true;
	}
	if (value.len == 0 || !memmem(value.data, value.len, "  ", 2))
		return false;
	for (size_t i = 0; i < value.len; i++)
		if (i == 0 || value.data[i] != ' ' || value.data[i - 1] != ' ')
			buf_add_octet(out, value.data[i]);
	return true;
}

static void text_retry_value(struct mail_text *text)
{
	struct slice needle = mail_needle_folded(text->at.needle);
	struct buf form = { 0 };

	/* A fuzzy needle of ASCII also stands for letters with accents. */
	if (mail_needle_is_fuzzy(text->at.needle)) {
		if (utf8_valid(text->at.whole))
			return;
	} else if (needle.len > 0 && ascii_only(needle) &&
		   !slice_has(needle, ' ')) {
		return; /* One word of ASCII gains nothing from another form. */
	}
	if (!text_next_form(text->at.whole, &text->charsets, &form))
		return;
	buf_fini(&text->shown);
	text->shown = form;
	text_set_value(text, buf_slice(&text->shown));
}

/* In pieces, too: folding is slow and can make a text many times longer. */
static bool text_step_value(struct mail_text *text)
{
	struct slice piece = slice_first(text->at.value, MAIL_TEXT_READ);

	text->at.value = slice_from(text->at.value, piece.len);
	text->at.in_value = text->at.value.len > 0;
	if (mail_matcher_feed(&text->matcher, piece) ||
	    (!text->at.in_value && mail_matcher_finish(&text->matcher)))
		return true;
	if (!text->at.in_value)
		text_retry_value(text);
	return false;
}

/* ---- headers ---- */

static void text_decode_value(struct mail_text *text, struct slice value)
{
	if (slice_has(value, '\n') || slice_contains(value, SLICE_LIT("=?"))) {
		buf_clear(&text->utf8);
		mail_word_decode(value, &text->charsets, &text->utf8);
		value = buf_slice(&text->utf8);
	}
	text_set_value(text, value);
}

static void text_step_address(struct mail_text *text)
{
	const struct mail_address *a = text->at.address;
	struct buf *line = &text->utf8;

	if (!a) {
		text->at.stage =
			text->at.part ? MAIL_TEXT_ENVELOPE : MAIL_TEXT_END;
		return;
	}
	text->at.address = a->next;
	buf_clear(line);
	mail_word_decode(a->name, &text->charsets, line);
	if (a->host.data)
		buf_add_str(line, line->len > 0 ? " <" : "<");
	buf_add_slice(line, a->mailbox);
	if (a->host.data) {
		buf_add_octet(line, '@');
		buf_add_slice(line, a->host);
		buf_add_octet(line, '>');
	}
	text_set_value(text, buf_slice(line));
}

static void text_step_envelope(struct mail_text *text)
{
	const struct mail_envelope *envelope = text->at.part->envelope;
	const struct mail_address *const lists[] = { envelope->from,
						     envelope->to, envelope->cc,
						     envelope->bcc };

	if (text->at.lists < ARRAY_LEN(lists)) {
		text->at.address = lists[text->at.lists++];
		text->at.stage = MAIL_TEXT_ADDRESSES;
	} else {
		text->at.stage = MAIL_TEXT_NAME;
		text_decode_value(text, envelope->subject);
	}
}

static void text_step_name(struct mail_text *text)
{
	const struct mime_part *part = text->at.part;

	text->at.stage = MAIL_TEXT_PART;
	buf_clear(&text->utf8);
	if (mail_param_decode(&part->disposition_params, SLICE_LIT("filename"),
			      &text->charsets, &text->utf8) ||
	    mail_param_decode(&part->params, SLICE_LIT("name"), &text->charsets,
			      &text->utf8))
		text_set_value(text, buf_slice(&text->utf8));
}

/* The next field that has the wanted name. */
static void text_step_named_field(struct mail_text *text)
{
	struct mail_header_field field;

	while (mail_header_next(&text->at.header, &field))
		if (slice_eq_nocase(field.name, text->at.name)) {
			text_decode_value(text, field.value);
			return;
		}
	text->at.stage = MAIL_TEXT_END;
}

/* The next field of a part, as "Name: value". */
static void text_step_field(struct mail_text *text)
{
	struct mail_header_field field;

	if (!mail_header_next(&text->at.header, &field)) {
		text->at.stage = MAIL_TEXT_PART;
		return;
	}
	buf_set(&text->utf8, field.name);
	buf_add_str(&text->utf8, ": ");
	mail_word_decode(field.value, &text->charsets, &text->utf8);
	text_set_value(text, buf_slice(&text->utf8));
}

static enum err text_step_header(struct mail_text *text, mail_text_read *read,
				 void *arg)
{
	const struct mime_part *part = text->at.part;
	struct buf *header = &text->read;
	uint64_t offset = part->header_begin;
	uint64_t left = part->body_begin - part->header_begin;

	if (left > MIME_HEADER_MAX)
		left = MIME_HEADER_MAX;
	buf_clear(header);
	while (left > 0) {
		size_t len = left < MAIL_TEXT_READ ? left : MAIL_TEXT_READ;
		enum err err = read(arg, offset, len, header);

		if (err)
			return err;
		offset += len;
		left -= len;
	}
	text->at.header = buf_slice(header);
	text->at.stage = MAIL_TEXT_FIELDS;
	return ERR_NONE;
}

/* ---- bodies ---- */

static bool text_is_searched(const struct mime_part *part)
{
	return part->kind == MIME_LEAF &&
	       (mime_part_is_text(part) ||
		slice_eq_nocase(part->type, SLICE_LIT("message")));
}

static bool text_feed_utf8(struct mail_text *text, struct slice in,
			   bool is_last)
{
	in = mail_visible_feed(&text->at.visible, in, is_last, &text->shown);
	return mail_matcher_feed(&text->matcher, in);
}

/* Octets without transfer encoding, in the charset of the part. */
static bool text_feed_decoded(struct mail_text *text,
			      struct mail_converter *conv, struct slice in)
{
	if (!conv || (mail_converter_ascii_safe(conv) && ascii_only(in)))
		return text_feed_utf8(text, in, false);
	buf_clear(&text->utf8);
	mail_converter_feed(conv, in, &text->utf8);
	return text_feed_utf8(text, buf_slice(&text->utf8), false);
}

static bool text_feed(struct mail_text *text, struct mail_converter *conv,
		      struct slice in)
{
	if (text->decoder.encoding == MAIL_ENCODING_IDENTITY ||
	    text->decoder.encoding == MAIL_ENCODING_UNKNOWN)
		return text_feed_decoded(text, conv, in);
	buf_clear(&text->decoded);
	mail_decoder_feed(&text->decoder, in, &text->decoded);
	return text_feed_decoded(text, conv, buf_slice(&text->decoded));
}

static bool text_finish(struct mail_text *text, struct mail_converter *conv)
{
	buf_clear(&text->decoded);
	mail_decoder_finish(&text->decoder, &text->decoded);
	if (text_feed_decoded(text, conv, buf_slice(&text->decoded)))
		return true;
	buf_clear(&text->utf8);
	if (conv)
		mail_converter_finish(conv, &text->utf8);
	return text_feed_utf8(text, buf_slice(&text->utf8), true) ||
	       mail_matcher_finish(&text->matcher);
}

/* ---- messages ---- */

static bool text_is_embedded(const struct mime_part *part)
{
	return part->parent && part->parent->kind == MIME_MESSAGE;
}

/* Goes on with `part`; NULL is the end of the message. */
static void text_enter(struct mail_text *text, const struct mime_part *part)
{
	text->at.part = part;
	text->at.lists = 0;
	if (!part && text->documents.len > 0 &&
	    mail_needle_is_fuzzy(text->at.needle))
		text->at.stage = MAIL_TEXT_DOCUMENTS;
	else if (!part)
		text->at.stage = MAIL_TEXT_END;
	else if (mail_needle_is_fuzzy(text->at.needle))
		text->at.stage =
			part->envelope && (text->at.all_headers || part->parent)
				? MAIL_TEXT_ENVELOPE
				: MAIL_TEXT_NAME;
	else if (text->at.all_headers || text_is_embedded(part))
		text->at.stage = MAIL_TEXT_HEADER;
	else
		text->at.stage = MAIL_TEXT_PART;
}

static void text_step_part(struct mail_text *text)
{
	const struct mime_part *part = text->at.part;

	if (!text_is_searched(part)) {
		text_enter(text, mime_part_next(part, NULL));
		return;
	}
	text->at.converter =
		mail_param_converter(&part->params, &text->charsets);
	text->at.offset = part->body_begin;
	text->at.stage = MAIL_TEXT_BODY;
	text->at.visible = (struct mail_visible){ .form = MAIL_VISIBLE_AS_IS };
	if (mail_needle_is_fuzzy(text->at.needle))
		text->at.visible.form = mail_visible_form_of(part);
	mail_matcher_init(&text->matcher, text->at.needle);
	mail_decoder_init(&text->decoder, mail_encoding_of(part->encoding));
}

static enum err text_step_body(struct mail_text *text, mail_text_read *read,
			       void *arg, bool *hit_r)
{
	struct mail_text_cursor *at = &text->at;
	uint64_t left = at->part->body_end - at->offset;
	size_t len = left < MAIL_TEXT_READ ? left : MAIL_TEXT_READ;
	enum err err;

	if (len == 0) {
		*hit_r = text_finish(text, at->converter);
		mail_charsets_put(&text->charsets, &at->converter);
		text_enter(text, mime_part_next(at->part, NULL));
		return ERR_NONE;
	}
	buf_clear(&text->read);
	err = read(arg, at->offset, len, &text->read);
	if (err)
		return err;
	at->offset += len;
	*hit_r = text_feed(text, at->converter, buf_slice(&text->read));
	return ERR_NONE;
}

/* ---- a search ---- */

static void text_begin(struct mail_text *text, enum mail_text_stage stage,
		       const struct mail_needle *needle)
{
	mail_charsets_put(&text->charsets, &text->at.converter);
	text->at =
		(struct mail_text_cursor){ .stage = stage, .needle = needle };
}

void mail_text_begin_body(struct mail_text *text, const struct mime_part *root,
			  const struct mail_needle *needle)
{
	text_begin(text, MAIL_TEXT_END, needle);
	text_enter(text, root);
}

void mail_text_begin_all(struct mail_text *text, const struct mime_part *root,
			 const struct mail_needle *needle)
{
	text_begin(text, MAIL_TEXT_END, needle);
	text->at.all_headers = true;
	text_enter(text, root);
}

void mail_text_begin_header(struct mail_text *text, struct slice header,
			    struct slice name, const struct mail_needle *needle)
{
	text_begin(text, MAIL_TEXT_FIELDS, needle);
	text->at.header = header;
	text->at.name = name;
}

void mail_text_begin_value(struct mail_text *text, struct slice value,
			   const struct mail_needle *needle)
{
	text_begin(text, MAIL_TEXT_END, needle);
	text_decode_value(text, value);
}

void mail_text_begin_addresses(struct mail_text *text,
			       const struct mail_address *list,
			       const struct mail_needle *needle)
{
	text_begin(text, MAIL_TEXT_ADDRESSES, needle);
	text->at.address = list;
}

static enum err text_step_stage(struct mail_text *text, mail_text_read *read,
				void *arg, bool *hit_r)
{
	switch (text->at.stage) {
	case MAIL_TEXT_END:
		break;
	case MAIL_TEXT_ADDRESSES:
		text_step_address(text);
		break;
	case MAIL_TEXT_FIELDS:
		if (text->at.part)
			text_step_field(text);
		else
			text_step_named_field(text);
		break;
	case MAIL_TEXT_HEADER:
		return text_step_header(text, read, arg);
	case MAIL_TEXT_ENVELOPE:
		text_step_envelope(text);
		break;
	case MAIL_TEXT_NAME:
		text_step_name(text);
		break;
	case MAIL_TEXT_PART:
		text_step_part(text);
		break;
	case MAIL_TEXT_BODY:
		return text_step_body(text, read, arg, hit_r);
	case MAIL_TEXT_DOCUMENTS:
		text->at.stage = MAIL_TEXT_END;
		text_set_value(text, text->documents);
		break;
	}
	return ERR_NONE;
}

enum err mail_text_step(struct mail_text *text, mail_text_read *read, void *arg,
			enum mail_text_result *result_r)
{
	enum err err = ERR_NONE;
	bool hit = false;

	if (!text->at.in_value)
		err = text_step_stage(text, read, arg, &hit);
	if (text->at.in_value)
		hit = text_step_value(text);
	if (hit)
		*result_r = MAIL_TEXT_HIT;
	else if (err || (text->at.stage == MAIL_TEXT_END && !text->at.in_value))
		*result_r = MAIL_TEXT_MISS;
	else
		*result_r = MAIL_TEXT_MORE;
	return err;
}
