/*
 * A client stores the converted card again when its user edits it. So nothing
 * is dropped: what the other version lacks gets the name that Apple's clients
 * use, or else stays as it is.
 */
#include "vobject/card_version.h"

#include "vobject/content.h"

#define BINARY_PROPERTIES "PHOTO LOGO SOUND KEY"
#define DATE_PROPERTIES "BDAY ANNIVERSARY X-ANNIVERSARY X-ABDATE"
#define OMIT_YEAR "X-APPLE-OMIT-YEAR"
#define NO_YEAR "1604"

/* In these tables, version 3 comes first. */
static const char *const names[][2] = {
	{ "X-ADDRESSBOOKSERVER-KIND", "KIND" },
	{ "X-ADDRESSBOOKSERVER-MEMBER", "MEMBER" },
	{ "X-ANNIVERSARY", "ANNIVERSARY" },
};

static const char *const formats[][2] = {
	{ "JPEG", "image/jpeg" },
	{ "JPG", "image/jpeg" },
	{ "PNG", "image/png" },
	{ "GIF", "image/gif" },
	{ "BMP", "image/bmp" },
	{ "TIFF", "image/tiff" },
	{ "WEBP", "image/webp" },
	{ "BASIC", "audio/basic" },
	{ "WAVE", "audio/wav" },
	{ "PGP", "application/pgp-keys" },
	{ "X509", "application/pkix-cert" },
};

/* A property in its new form. */
struct line {
	struct arena *arena;
	const struct vprop *prop;
	bool to_4;
	struct slice value;
	const char *dropped; /* names of parameters, separated by spaces */
	struct slice format; /* a value of TYPE that is dropped */
	struct buf added;    /* parameters */
};

#define SET_VALUE(line, ...) \
	((line)->value = slice_str(arena_printf((line)->arena, __VA_ARGS__)))

#define TRANSLATE(table, word, to_4) \
	translate(table, ARRAY_LEN(table), word, to_4)

static struct slice translate(const char *const table[][2], size_t count,
			      struct slice word, bool to_4)
{
	for (size_t i = 0; i < count; i++) {
		if (slice_eq_nocase(word, slice_str(table[i][!to_4])))
			return slice_str(table[i][to_4]);
	}
	return word;
}

static struct slice without(struct arena *arena, struct slice text,
			    const char *bytes)
{
	uint8_t *copy = arena_alloc(arena, text.len + 1);
	size_t len = 0;

	for (size_t i = 0; i < text.len; i++) {
		if (strchr(bytes, text.data[i]) == NULL)
			copy[len++] = text.data[i];
	}
	return slice_of(copy, len);
}

/* The values of all TYPE parameters and bare words. Set `params` to begin. */
struct types {
	struct slice params, list;
};

static bool next_type(struct types *types, struct slice *type_r)
{
	struct slice name, value;

	while (types->list.len == 0) {
		if (!vparam_next(&types->params, &name, &value))
			return false;
		if (value.data == NULL || VNAME_IS(name, "TYPE"))
			types->list = value.data == NULL ? name : value;
	}
	*type_r = slice_cut(&types->list, ',');
	slice_cut_prefix_nocase(type_r, SLICE_LIT("\""));
	slice_cut_end(type_r, '"');
	return true;
}

/* ---- values ---- */

static struct slice guess_media_type(struct slice base64)
{
	return slice_str(slice_cut_prefix_nocase(&base64, SLICE_LIT("/9j/"))
				 ? "image/jpeg"
			 : slice_cut_prefix_nocase(&base64, SLICE_LIT("iVBOR"))
				 ? "image/png"
			 : slice_cut_prefix_nocase(&base64, SLICE_LIT("R0lGOD"))
				 ? "image/gif"
				 : "application/octet-stream");
}

static void binary_to_4(struct line *line)
{
	struct types types = { .params = line->prop->params };
	bool is_inline =
		vname_in(vprop_param(line->prop, "ENCODING"), "B BASE64");
	struct slice type, media = SLICE_NONE;

	while (next_type(&types, &type)) {
		is_inline |= VNAME_IS(type, "BASE64");
		if (slice_has(TRANSLATE(formats, type, true), '/')) {
			line->format = type;
			media = without(line->arena,
					TRANSLATE(formats, type, true), "\":;");
		}
	}
	if (is_inline) {
		struct slice data = without(line->arena, line->value, " \t");

		if (media.len == 0)
			media = guess_media_type(data);
		line->dropped = "ENCODING VALUE";
		SET_VALUE(line, "data:%.*s;base64,%.*s", SLICE_FMT(media),
			  SLICE_FMT(data));
	} else if (media.len > 0) {
		buf_printf(&line->added, ";MEDIATYPE=%.*s", SLICE_FMT(media));
	}
}

static void binary_to_3(struct line *line)
{
	struct slice media = vprop_param(line->prop, "MEDIATYPE");
	struct slice data = line->value;
	/* Some clients escape the comma and the semicolon. */
	struct slice head = without(line->arena, slice_cut(&data, ','), "\\");

	if (vprop_param(line->prop, "ENCODING").len > 0 ||
	    VNAME_IS(vprop_param(line->prop, "VALUE"), "text"))
		return;
	line->dropped = "MEDIATYPE VALUE";
	if (slice_cut_prefix_nocase(&head, SLICE_LIT("data:")) &&
	    head.len >= 7 &&
	    VNAME_IS(slice_from(head, head.len - 7), ";base64")) {
		media = head;
		line->value = data;
		buf_add_str(&line->added, ";ENCODING=b");
	} else {
		buf_add_str(&line->added, ";VALUE=uri");
	}
	media = without(line->arena, slice_cut(&media, ';'), "\":");
	media = TRANSLATE(formats, media, false);
	if (media.len > 0)
		buf_printf(&line->added, ";TYPE=%.*s", SLICE_FMT(media));
}

static void date_to_4(struct line *line)
{
	struct slice time = line->value;
	struct slice date = without(line->arena, slice_cut(&time, 'T'), "-");
	bool no_year = slice_eq(vprop_param(line->prop, OMIT_YEAR),
				slice_first(date, 4));
	uint64_t number;

	if (date.len != 8 || !slice_to_u64(date, UINT32_MAX, &number))
		return;
	time = without(line->arena, time, ":");
	date = slice_from(date, no_year ? 4 : 0);
	line->dropped = "VALUE " OMIT_YEAR;
	SET_VALUE(line, "%s%.*s%s%.*s", no_year ? "--" : "", SLICE_FMT(date),
		  time.len > 0 ? "T" : "", SLICE_FMT(time));
}

static void date_to_3(struct line *line)
{
	struct slice date = without(line->arena, line->value, "-");
	bool no_year = slice_has_prefix(line->value, SLICE_LIT("--"));
	const char *digits = (const char *)date.data;
	uint64_t number;

	if (date.len != (no_year ? 4 : 8) ||
	    !slice_to_u64(date, UINT32_MAX, &number))
		return;
	line->dropped = "VALUE";
	if (no_year)
		buf_add_str(&line->added, ";" OMIT_YEAR "=" NO_YEAR);
	SET_VALUE(line, "%.4s-%.2s-%.2s", no_year ? NO_YEAR : digits,
		  digits + date.len - 4, digits + date.len - 2);
}

static void convert_position(struct line *line)
{
	struct slice east = without(line->arena, line->value, "\\");
	bool is_uri = slice_cut_prefix_nocase(&east, SLICE_LIT("geo:"));
	struct slice north = slice_cut(&east, is_uri ? ',' : ';');

	if (is_uri != line->to_4 && east.len > 0 && !slice_has(east, ',') &&
	    !slice_has(east, ';')) {
		line->dropped = "VALUE";
		SET_VALUE(line, "%s%.*s%c%.*s", line->to_4 ? "geo:" : "",
			  SLICE_FMT(north), line->to_4 ? ',' : ';',
			  SLICE_FMT(east));
	}
}

/* By default TZ is an offset in version 3, and a text in version 4. */
static void convert_zone(struct line *line)
{
	struct slice offset = without(line->arena, line->value, ":");
	const char *digits = (const char *)offset.data;

	if (offset.len == 5 && (*digits == '+' || *digits == '-')) {
		line->dropped = "VALUE";
		SET_VALUE(line, "%.3s%s%.2s", digits, line->to_4 ? "" : ":",
			  digits + 3);
		if (line->to_4)
			buf_add_str(&line->added, ";VALUE=utc-offset");
	} else if (!line->to_4 && vprop_param(line->prop, "VALUE").len == 0) {
		buf_add_str(&line->added, ";VALUE=text");
	}
}

static void convert_value(struct line *line)
{
	struct slice name = line->prop->name;

	if (vname_in(name, BINARY_PROPERTIES))
		(line->to_4 ? binary_to_4 : binary_to_3)(line);
	else if (VNAME_IS(vprop_param(line->prop, "VALUE"), "text"))
		return;
	else if (vname_in(name, DATE_PROPERTIES) || VNAME_IS(name, "REV"))
		(line->to_4 ? date_to_4 : date_to_3)(line);
	else if (VNAME_IS(name, "GEO"))
		convert_position(line);
	else if (VNAME_IS(name, "TZ"))
		convert_zone(line);
	else if (!line->to_4 && VNAME_IS(name, "TEL") &&
		 slice_cut_prefix_nocase(&line->value, SLICE_LIT("tel:")))
		line->dropped = "VALUE";
}

/* ---- lines ---- */

static void add_params(const struct line *line, struct buf *out)
{
	struct slice params = line->prop->params, name, value;
	struct types types = { .params = params };
	struct slice rank = vprop_param(line->prop, "PREF");
	bool preferred = VNAME_IS(rank, "1");

	while (next_type(&types, &value)) {
		const char *quote =
			slice_has(value, ':') || slice_has(value, ';') ? "\""
								       : "";

		if (VNAME_IS(value, "pref"))
			preferred = true;
		else if (value.len > 0 && !slice_eq(value, line->format) &&
			 !VNAME_IS(value, "BASE64"))
			buf_printf(out, ";TYPE=%s%.*s%s", quote,
				   SLICE_FMT(value), quote);
	}
	if (preferred)
		buf_add_str(out, line->to_4 ? ";PREF=1" : ";TYPE=pref");
	while (vparam_next(&params, &name, &value)) {
		if (value.data != NULL && !vname_in(name, "TYPE CHARSET") &&
		    !vname_in(name, line->dropped) &&
		    !(preferred && VNAME_IS(name, "PREF")))
			buf_printf(out, ";%.*s=%.*s", SLICE_FMT(name),
				   SLICE_FMT(value));
	}
	buf_add_slice(out, buf_slice(&line->added));
}

static void write_prop(const struct vprop *prop, bool to_4, struct buf *out)
{
	struct arena arena = { 0 };
	struct line line = { .arena = &arena,
			     .prop = prop,
			     .to_4 = to_4,
			     .value = prop->value,
			     .dropped = "" };
	struct buf text = { 0 };

	convert_value(&line);
	buf_add(&text, prop->text.data,
		(size_t)(prop->name.data - prop->text.data));
	buf_add_slice(&text, TRANSLATE(names, prop->name, to_4));
	add_params(&line, &text);
	buf_add_octet(&text, ':');
	buf_add_slice(&text, line.value);
	/* The UID identifies the card, however odd its line is. */
	vline_write(VNAME_IS(prop->name, "UID") ? prop->text : buf_slice(&text),
		    out);
	buf_fini(&text);
	buf_fini(&line.added);
	arena_fini(&arena);
}

/* Version 3 requires N. A client that derives FN from it must find the name. */
static void write_name(const struct vcomp *card, struct buf *out)
{
	struct slice name = vcomp_value(card, "FN");
	struct buf plain = { 0 }, line = { 0 };

	if (!slice_eq(name, vcomp_value(card, "ORG")) ||
	    VNAME_IS(vcomp_value(card, "KIND"), "group"))
		vtext_unescape(name, &plain);
	buf_add_str(&line, "N:");
	vtext_escape(buf_slice(&plain), &line);
	buf_add_str(&line, ";;;;");
	vline_write(buf_slice(&line), out);
	buf_fini(&plain);
	buf_fini(&line);
}

bool vcard_convert(struct slice text, unsigned version, struct buf *out)
{
	struct vobject_problem problem = { 0 };
	struct arena arena = { 0 };
	const struct vcomp *card =
		vcomp_parse(&arena, text, "valid-address-data", &problem);
	bool to_4 = version == 4;
	bool converts =
		card != NULL && VNAME_IS(card->name, "VCARD") &&
		vname_in(vcomp_value(card, "VERSION"), to_4 ? "3.0" : "4.0");

	if (converts) {
		buf_printf(out, "BEGIN:VCARD\r\nVERSION:%u.0\r\n", version);
		if (!to_4 && vcomp_prop(card, "N") == NULL)
			write_name(card, out);
		for (const struct vprop *p = card->props; p != NULL;
		     p = p->next) {
			if (!VNAME_IS(p->name, "VERSION"))
				write_prop(p, to_4, out);
		}
		buf_add_str(out, "END:VCARD\r\n");
	}
	arena_fini(&arena);
	return converts;
}
