/*
 * Character sets, quoted-printable and the other habits of vCard 2.1.
 */
#include "vobject/repair.h"

#include "base/unicode.h"
#include "mail/decode.h"
#include "vobject/check.h"
#include "vobject/file.h"

static const char *utf16_of(struct slice file)
{
	if (file.len < 2)
		return NULL;
	if (file.data[1] == 0 || (file.data[0] == 0xff && file.data[1] == 0xfe))
		return "UTF-16LE";
	if (file.data[0] == 0 || (file.data[0] == 0xfe && file.data[1] == 0xff))
		return "UTF-16BE";
	return NULL;
}

void vrepair_init(struct vrepair *repair, struct arena *arena,
		  struct slice file)
{
	const char *utf16 = utf16_of(file);
	struct buf *copy = &repair->file;

	*repair = (struct vrepair){ .arena = arena };
	if (utf16 != NULL &&
	    mail_charset_decode(&repair->charsets, slice_str(utf16), file,
				copy) == ERR_NONE)
		file = buf_slice(copy);
	if (slice_find(file, '\n') == file.len) { /* classic Mac OS */
		if (copy->len == 0)
			buf_add_slice(copy, file);
		for (size_t i = 0; i < copy->len; i++) {
			if (copy->data[i] == '\r')
				copy->data[i] = '\n';
		}
		file = buf_slice(copy);
	}
	while (slice_cut_end(&file, 0x1a) || slice_cut_end(&file, 0))
		continue;
	repair->reader = vreader_of(file);
}

void vrepair_fini(struct vrepair *repair)
{
	mail_charsets_fini(&repair->charsets);
	buf_fini(&repair->file);
	buf_fini(&repair->raw);
	buf_fini(&repair->line);
	buf_fini(&repair->value);
}

/* `words` are separated by spaces. */
static bool is_one_of(struct slice word, const char *words)
{
	struct slice rest = slice_str(words);

	while (rest.len > 0) {
		if (slice_eq_nocase(word, slice_cut(&rest, ' ')))
			return true;
	}
	return false;
}

/* As ENCODING=word, or as a bare parameter. */
static bool has_encoding(const struct vprop *prop, const char *words)
{
	struct slice params = prop->params, name, value;

	while (vparam_next(&params, &name, &value)) {
		if (value.data == NULL ? is_one_of(name, words)
				       : VNAME_IS(name, "ENCODING") &&
						 is_one_of(value, words))
			return true;
	}
	return false;
}

static struct slice peek_line(struct slice rest)
{
	struct slice line = slice_cut(&rest, '\n');

	while (slice_cut_end(&line, '\r'))
		continue;
	return line;
}

/* Joins the physical lines of one property into repair->raw. */
static void gather(struct vrepair *repair, bool quoted, bool base64)
{
	struct vreader *reader = &repair->reader;
	struct buf *raw = &repair->raw;

	buf_clear(raw);
	for (bool first = true; reader->rest.len > 0; first = false) {
		struct slice line = peek_line(reader->rest);

		if (first) {
			/* It is taken as it is. */
		} else if (quoted && raw->len > 0 &&
			   raw->data[raw->len - 1] == '=') {
			raw->len--;
			if (VNAME_IS(line, "END:VCARD"))
				return;
		} else if (line.len > 0 &&
			   (line.data[0] == ' ' || line.data[0] == '\t')) {
			/* In vCard 2.1 the blank belongs to the value. */
			line = slice_from(line, repair->old_card ? 0 : 1);
		} else if (!base64 || slice_find(line, ':') < line.len) {
			return;
		}
		buf_add_slice(raw, line);
		slice_cut(&reader->rest, '\n');
		reader->lines++;
	}
}

/* Text that is not UTF-8 and names no charset is taken for Windows-1252. */
static void add_decoded(struct vrepair *repair, struct slice charset,
			struct slice bytes, struct buf *out)
{
	/* Programs keep CHARSET=windows-1252 on what they have converted. */
	if (utf8_valid(bytes) &&
	    (!ascii_only(bytes) ||
	     !slice_has_prefix_nocase(charset, SLICE_LIT("ISO-2022")))) {
		buf_add_slice(out, bytes);
		return;
	}
	if (charset.len == 0 || is_one_of(charset, "US-ASCII ISO-8859-1") ||
	    !mail_charsets_known(&repair->charsets, charset))
		charset = SLICE_LIT("WINDOWS-1252");
	if (mail_charset_decode(&repair->charsets, charset, bytes, out) !=
	    ERR_NONE)
		buf_add_slice(out, bytes);
}

static void add_params(struct vrepair *repair, const struct vprop *prop,
		       bool base64)
{
	struct slice params = prop->params, name, value;
	struct buf *line = &repair->line;

	while (vparam_next(&params, &name, &value)) {
		bool bare = value.data == NULL;

		if (name.len == 0 || VNAME_IS(name, "CHARSET") ||
		    ((bare || VNAME_IS(name, "ENCODING")) &&
		     is_one_of(bare ? name : value,
			       "QUOTED-PRINTABLE 7BIT 8BIT INLINE")))
			continue;
		if (base64 &&
		    (bare ? is_one_of(name, "BASE64 B")
			  : repair->old_card && VNAME_IS(name, "ENCODING"))) {
			buf_add_str(line, ";ENCODING=b");
		} else if (repair->old_card && VNAME_IS(name, "VALUE") &&
			   VNAME_IS(value, "URL")) {
			buf_add_str(line, ";VALUE=uri");
		} else {
			buf_add_octet(line, ';');
			add_decoded(repair, SLICE_NONE,
				    bare ? SLICE_LIT("TYPE") : name, line);
			buf_add_octet(line, '=');
			add_decoded(repair, SLICE_NONE, bare ? name : value,
				    line);
		}
	}
}

/* The characters that vCard 3.0 escapes in this property and 2.1 does not. */
static const char *new_escapes(struct slice name)
{
	if (is_one_of(name, "N ADR ORG"))
		return "\\,";
	if (is_one_of(name, "FN NOTE LABEL TITLE ROLE MAILER SORT-STRING"))
		return "\\,;";
	return "";
}

static void add_value(struct vrepair *repair, const struct vprop *prop,
		      bool base64)
{
	const char *escapes = repair->old_card ? new_escapes(prop->name) : "";
	bool geo = repair->old_card && VNAME_IS(prop->name, "GEO");
	struct slice value = buf_slice(&repair->value);
	struct buf *line = &repair->line;

	for (size_t i = 0; i < value.len; i++) {
		uint8_t c = value.data[i];
		uint8_t next = i + 1 < value.len ? value.data[i + 1] : 0;

		if ((base64 && c <= ' ') || (c == '\r' && next == '\n'))
			continue;
		if (c == '\r' || c == '\n' || c == '\v') {
			buf_add_str(line, "\\n");
		} else if (c == '\\' && next == ';') {
			buf_add_str(line, "\\;");
			i++;
		} else {
			if (c != 0 && strchr(escapes, c) != NULL)
				buf_add_octet(line, '\\');
			buf_add_octet(line, geo && c == ',' ? ';' : c);
		}
	}
}

/* DTSTART;TZID=(UTC+01:00) Berlin:20260105T100000 lacks its quotes. */
static bool quote_tzid(struct vrepair *repair, const struct vprop *prop)
{
	struct slice tzid = vprop_param(prop, "TZID");
	const uint8_t *colon = memrchr(prop->value.data, ':', prop->value.len);
	const uint8_t *end = prop->text.data + prop->text.len;
	struct buf *value = &repair->value;

	if (colon == NULL || tzid.data + tzid.len != prop->value.data - 1 ||
	    !is_one_of(prop->name,
		       "DTSTART DTEND DUE EXDATE RDATE RECURRENCE-ID"))
		return false;
	buf_add(value, prop->text.data, (size_t)(tzid.data - prop->text.data));
	buf_add_octet(value, '"');
	buf_add(value, tzid.data, (size_t)(colon - tzid.data));
	buf_add_octet(value, '"');
	buf_add(value, colon, (size_t)(end - colon));
	add_decoded(repair, SLICE_NONE, buf_slice(value), &repair->line);
	return true;
}

/* From repair->raw to repair->line. */
static void rewrite(struct vrepair *repair, bool quoted, bool base64)
{
	struct slice raw = vreader_of(buf_slice(&repair->raw)).rest;
	struct mail_decoder decoder = { 0 };
	struct buf bytes = { 0 };
	struct vprop prop;

	buf_clear(&repair->line);
	buf_clear(&repair->value);
	if (!vprop_parse(raw, &prop)) {
		add_decoded(repair, SLICE_NONE, raw, &repair->line);
		return;
	}
	if (quote_tzid(repair, &prop))
		return;
	add_decoded(repair, SLICE_NONE,
		    slice_first(raw, (size_t)(prop.params.data - raw.data)),
		    &repair->line);
	add_params(repair, &prop, base64);
	buf_add_octet(&repair->line, ':');
	if (quoted) {
		mail_decoder_init(&decoder, MAIL_ENCODING_QUOTED);
		mail_decoder_feed(&decoder, prop.value, &bytes);
		mail_decoder_finish(&decoder, &bytes);
		mail_decoder_fini(&decoder);
	}
	add_decoded(repair, vprop_param(&prop, "CHARSET"),
		    quoted ? buf_slice(&bytes) : prop.value, &repair->value);
	buf_fini(&bytes);
	add_value(repair, &prop, base64);
}

/* XML cannot carry control characters, so they become spaces. */
static void replace_controls(struct buf *line)
{
	for (size_t at = 0, len; at < line->len; at += len) {
		len = vcheck_character(slice_from(buf_slice(line), at));
		if (len == 0 || line->data[at] == '\r') {
			line->data[at] = ' ';
			len = 1;
		}
	}
}

bool vrepair_next(struct vrepair *repair, struct slice *text_r,
		  unsigned *line_r)
{
	while (repair->reader.rest.len > 0) {
		bool quoted = false, base64 = false;
		struct slice first = peek_line(repair->reader.rest);
		struct vprop prop;

		*line_r = repair->reader.lines + 1;
		if (vprop_parse(first, &prop)) {
			quoted = has_encoding(&prop, "QUOTED-PRINTABLE");
			base64 = has_encoding(&prop, "BASE64 B");
		}
		gather(repair, quoted, base64);
		rewrite(repair, quoted, base64);
		replace_controls(&repair->line);
		if (slice_trim(buf_slice(&repair->line)).len > 0) {
			*text_r = arena_slice(repair->arena,
					      buf_slice(&repair->line));
			return true;
		}
	}
	return false;
}

enum vobject_kind vobject_file_kind(struct slice start)
{
	enum vobject_kind kind = VOBJECT_NONE;
	struct arena arena = { 0 };
	struct vrepair repair;
	struct slice text;
	unsigned line;

	vrepair_init(&repair, &arena, slice_first(start, 512));
	if (vrepair_next(&repair, &text, &line)) {
		if (VNAME_IS(slice_trim(text), "BEGIN:VCALENDAR"))
			kind = VOBJECT_EVENT;
		else if (VNAME_IS(slice_trim(text), "BEGIN:VCARD"))
			kind = VOBJECT_CARD;
	}
	vrepair_fini(&repair);
	arena_fini(&arena);
	return kind;
}

void vobject_file_title(struct slice file, struct buf *out)
{
	struct arena arena = { 0 };
	struct vrepair repair;
	struct slice text;
	struct vprop prop;
	unsigned line;

	vrepair_init(&repair, &arena, slice_first(file, 16384));
	while (vrepair_next(&repair, &text, &line)) {
		if (vprop_parse(text, &prop) &&
		    VNAME_IS(prop.name, "X-WR-CALNAME")) {
			vtext_unescape(slice_trim(prop.value), out);
			break;
		}
	}
	vrepair_fini(&repair);
	arena_fini(&arena);
}
