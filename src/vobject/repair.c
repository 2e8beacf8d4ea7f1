/*
 * Character sets, quoted-printable and the other habits of vCard 2.1.
 */
#include "vobject/repair.h"

#include "base/text/typed_text.h"
#include "base/text/unicode.h"
#include "mail/decode.h"
#include "vobject/check.h"
#include "vobject/file.h"

#define STRAY_BYTES_MAX 64 /* in a value that is otherwise UTF-8 */

/* Some address books write UTF-16 without a mark. The first letter is ASCII. */
static const char *unmarked_charset(struct slice file)
{
	if (file.len >= 2 && file.data[1] == 0)
		return "UTF-16LE";
	return file.len >= 2 && file.data[0] == 0 ? "UTF-16BE" : "UTF-8";
}

void vrepair_init(struct vrepair *repair, struct arena *arena,
		  struct slice file)
{
	struct buf *copy = &repair->file;

	*repair = (struct vrepair){ .arena = arena };
	(void)typed_text_decode(&file, unmarked_charset(file), copy);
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

/* As ENCODING=word, or as a bare parameter. */
static bool has_encoding(const struct vprop *prop, const char *words)
{
	struct slice params = prop->params, name, value;

	while (vparam_next(&params, &name, &value)) {
		if (value.data == NULL ? vname_in(name, words)
				       : VNAME_IS(name, "ENCODING") &&
						 vname_in(value, words))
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

/*
 * The old formats fold before a blank of the value. Programs that label
 * iCalendar as version 1.0 add one after a full line.
 */
static bool keeps_blank(const struct vrepair *repair)
{
	return repair->old_card ||
	       (repair->old_calendar && !vrepair_was_full(repair));
}

/* Joins the physical lines of one property into repair->raw. */
static void gather(struct vrepair *repair, bool quoted, bool base64)
{
	struct vreader *reader = &repair->reader;
	struct buf *raw = &repair->raw;
	bool in_value = false;

	buf_clear(raw);
	for (bool first = true; reader->rest.len > 0; first = false) {
		struct slice line = peek_line(reader->rest);
		size_t width = line.len;

		if (first) {
			/* It is taken as it is. */
		} else if (quoted && raw->len > 0 &&
			   raw->data[raw->len - 1] == '=' && in_value) {
			raw->len--;
			if (VNAME_IS(line, "END:VCARD"))
				return;
		} else if (line.len > 0 &&
			   (line.data[0] == ' ' || line.data[0] == '\t')) {
			line = slice_from(line, keeps_blank(repair) ? 0 : 1);
		} else if (!base64 || slice_has(line, ':')) {
			return;
		}
		buf_add_slice(raw, line);
		repair->width = width;
		in_value |= slice_has(line, ':');
		slice_cut(&reader->rest, '\n');
		reader->lines++;
	}
}

static bool has_replacement(struct slice text)
{
	return slice_contains(text, SLICE_LIT("\xef\xbf\xbd"));
}

static bool has_long_character(struct slice utf8)
{
	for (size_t i = 0; i < utf8.len; i++) {
		if (utf8.data[i] >= 0xe0)
			return true;
	}
	return false;
}

/*
 * Whether bytes that are valid UTF-8 are still in their declared charset.
 * Programs keep the CHARSET of what they have converted. Only the East Asian
 * charsets look like UTF-8 by chance, and then like its two-byte characters.
 */
static bool is_as_declared(struct slice charset, struct slice bytes,
			   struct slice decoded)
{
	if (ascii_only(bytes))
		return slice_has_prefix_nocase(charset,
					       SLICE_LIT("ISO-2022")) ||
		       vname_in(charset, "UTF-7 HZ-GB-2312") ||
		       slice_has(bytes, 0);
	return slice_eq(bytes, decoded) ||
	       (!has_replacement(decoded) && !has_long_character(bytes) &&
		utf8_length(decoded) < bytes.len);
}

static void doubt_once(struct vrepair *repair, bool *reported, const char *text)
{
	if (*reported || repair->doubt != NULL)
		return;
	*reported = true;
	repair->doubt = text;
}

/* Like utf8_decode, but it also takes Java's pairs of encoded surrogates. */
static size_t decode_character(struct slice text, uint32_t *c_r)
{
	const uint8_t *b = text.data;

	if (text.len < 6 || b[0] != 0xed || (b[1] & 0xf0) != 0xa0 ||
	    b[3] != 0xed || (b[4] & 0xf0) != 0xb0)
		return utf8_decode(text, c_r);
	*c_r = 0x10000 + ((b[1] & 0x0fu) << 16 | (b[2] & 0x3fu) << 10 |
			  (b[4] & 0x0fu) << 6 | (b[5] & 0x3fu));
	return 6;
}

/* A few stray bytes do not make UTF-8 another charset. False: there are many.
 */
static bool add_nearly_utf8(struct vrepair *repair, struct slice bytes,
			    struct buf *out)
{
	size_t valid = 0, stray = 0;
	uint32_t c;

	for (size_t at = 0, len; at<bytes.len; at += len> 0 ? len : 1) {
		len = decode_character(slice_from(bytes, at), &c);
		valid += len > 1;
		stray += len == 0;
	}
	if (stray > valid || stray > STRAY_BYTES_MAX)
		return false;
	for (size_t at = 0, len; at<bytes.len; at += len> 0 ? len : 1) {
		len = decode_character(slice_from(bytes, at), &c);
		if (len > 0)
			utf8_add(c, out);
		else if (mail_charset_decode(
				 &repair->charsets, SLICE_LIT("WINDOWS-1252"),
				 slice_of(bytes.data + at, 1), out) != ERR_NONE)
			buf_add_octet(out, '?');
	}
	return true;
}

static void add_decoded(struct vrepair *repair, struct slice charset,
			struct slice bytes, struct buf *out)
{
	bool utf8 = utf8_valid(bytes);
	size_t start = out->len;
	struct slice decoded;

	if (charset.len == 0 ||
	    !mail_charsets_known(&repair->charsets, charset)) {
		if (utf8) {
			buf_add_slice(out, bytes);
			return;
		}
		doubt_once(repair, &repair->guessed,
			   "the text is not UTF-8 and names no known charset; "
			   "it is read as Windows-1252");
		if (add_nearly_utf8(repair, bytes, out))
			return;
		charset = SLICE_LIT("WINDOWS-1252");
	} else if (vname_in(charset, "US-ASCII ISO-8859-1")) {
		charset = SLICE_LIT("WINDOWS-1252");
	}
	if (mail_charset_decode(&repair->charsets, charset, bytes, out) !=
	    ERR_NONE)
		buf_add_slice(out, bytes);
	decoded = slice_from(buf_slice(out), start);
	if (utf8 && !is_as_declared(charset, bytes, decoded)) {
		out->len = start;
		buf_add_slice(out, bytes);
		if (!ascii_only(bytes))
			doubt_once(repair, &repair->overruled,
				   "the text is read as UTF-8, although it "
				   "names another charset");
	} else if (!utf8 && has_replacement(decoded)) {
		repair->doubt = "characters that are not valid in the charset "
				"were replaced";
		repair->damaged = true;
	}
}

static void add_params(struct vrepair *repair, const struct vprop *prop,
		       bool base64, bool is_text)
{
	struct slice params = prop->params, name, value;
	struct slice charset = vprop_param(prop, "CHARSET");
	struct buf *line = &repair->line;

	while (vparam_next(&params, &name, &value)) {
		bool bare = value.data == NULL;

		if (name.len == 0 || VNAME_IS(name, "CHARSET") ||
		    ((bare || VNAME_IS(name, "ENCODING")) &&
		     vname_in(bare ? name : value,
			      "QUOTED-PRINTABLE 7BIT 8BIT INLINE")))
			continue;
		if (is_text && (bare || VNAME_IS(name, "ENCODING")) &&
		    vname_in(bare ? name : value, "BASE64 B"))
			continue;
		if (base64 &&
		    (bare ? vname_in(name, "BASE64 B")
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
			value = bare ? name : value;
			add_decoded(repair,
				    ascii_only(value) ? SLICE_NONE : charset,
				    value, line);
		}
	}
}

/* The characters that vCard 3.0 escapes in this property and 2.1 does not. */
static const char *new_escapes(struct slice name)
{
	if (vname_in(name, "N ADR ORG"))
		return "\\,";
	if (vname_in(name, "FN NOTE LABEL TITLE ROLE MAILER SORT-STRING"))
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
	    !vname_in(prop->name,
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
	struct buf bytes = { 0 };
	struct vprop prop;
	bool is_text;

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
	/* vCard 2.1 also has base64 for text, which needs its CHARSET. */
	is_text = base64 && repair->old_card && *new_escapes(prop.name) != '\0';
	add_params(repair, &prop, base64, is_text);
	buf_add_octet(&repair->line, ':');
	if (quoted || is_text)
		mail_decode(quoted ? MAIL_ENCODING_QUOTED
				   : MAIL_ENCODING_BASE64,
			    prop.value, &bytes);
	add_decoded(repair, vprop_param(&prop, "CHARSET"),
		    quoted || is_text ? buf_slice(&bytes) : prop.value,
		    &repair->value);
	buf_fini(&bytes);
	add_value(repair, &prop, base64 && !is_text);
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
	repair->doubt = NULL;
	repair->damaged = false;
	while (repair->reader.rest.len > 0) {
		bool quoted = false, base64 = false;
		struct vreader start = repair->reader;
		struct vprop prop;

		*line_r = repair->reader.lines + 1;
		/* The parameters may be folded too. */
		gather(repair, false, false);
		if (vprop_parse(buf_slice(&repair->raw), &prop)) {
			quoted = has_encoding(&prop, "QUOTED-PRINTABLE");
			base64 = has_encoding(&prop, "BASE64 B");
		}
		if (quoted || base64) {
			repair->reader = start;
			gather(repair, quoted, base64);
		}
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
