/*
 * HTML to text, in one pass.
 */
#include "sieve/html.h"

#include "base/attr.h"
#include "base/unicode.h"
#include "mail/lex.h"
#include "sieve/text.h"

/* Bytes between & and ; of the longest name that is decoded. */
#define REFERENCE_MAX 9

/* The names of U+00A0 to U+00FF. */
static const char *const latin1[] = {
	"nbsp",   "iexcl",  "cent",   "pound",  "curren", "yen",    "brvbar",
	"sect",   "uml",    "copy",   "ordf",   "laquo",  "not",    "shy",
	"reg",    "macr",   "deg",    "plusmn", "sup2",   "sup3",   "acute",
	"micro",  "para",   "middot", "cedil",  "sup1",   "ordm",   "raquo",
	"frac14", "frac12", "frac34", "iquest", "Agrave", "Aacute", "Acirc",
	"Atilde", "Auml",   "Aring",  "AElig",  "Ccedil", "Egrave", "Eacute",
	"Ecirc",  "Euml",   "Igrave", "Iacute", "Icirc",  "Iuml",   "ETH",
	"Ntilde", "Ograve", "Oacute", "Ocirc",  "Otilde", "Ouml",   "times",
	"Oslash", "Ugrave", "Uacute", "Ucirc",  "Uuml",   "Yacute", "THORN",
	"szlig",  "agrave", "aacute", "acirc",  "atilde", "auml",   "aring",
	"aelig",  "ccedil", "egrave", "eacute", "ecirc",  "euml",   "igrave",
	"iacute", "icirc",  "iuml",   "eth",    "ntilde", "ograve", "oacute",
	"ocirc",  "otilde", "ouml",   "divide", "oslash", "ugrave", "uacute",
	"ucirc",  "uuml",   "yacute", "thorn",  "yuml",
};

static const struct {
	const char *name;
	uint32_t character;
} others[] = {
	{ "amp", '&' },      { "lt", '<' },        { "gt", '>' },
	{ "quot", '"' },     { "apos", '\'' },     { "OElig", 0x152 },
	{ "oelig", 0x153 },  { "Scaron", 0x160 },  { "scaron", 0x161 },
	{ "zwnj", 0x200c },  { "ndash", 0x2013 },  { "mdash", 0x2014 },
	{ "lsquo", 0x2018 }, { "rsquo", 0x2019 },  { "sbquo", 0x201a },
	{ "ldquo", 0x201c }, { "rdquo", 0x201d },  { "bdquo", 0x201e },
	{ "bull", 0x2022 },  { "hellip", 0x2026 }, { "euro", 0x20ac },
	{ "trade", 0x2122 },
};

/*
 * Takes "#65;" or "#x41;" off the text; 0 if it is not a character. As in
 * browsers, the number may have any length, and the ";" may be missing.
 */
static uint32_t take_numeric(struct slice *html)
{
	bool hex = slice_has_prefix_nocase(*html, SLICE_LIT("#x"));
	size_t len = hex ? 2 : 1;
	int base = hex ? 16 : 10;
	uint32_t c = 0;

	for (; len < html->len && c <= 0x10ffff; len++) {
		int digit = mail_lex_hex(html->data[len]);

		if (digit < 0 || digit >= base)
			break;
		c = c * (uint32_t)base + (uint32_t)digit;
	}
	if (len < html->len && html->data[len] == ';')
		len++;
	*html = slice_from(*html, len);
	return c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff) ? 0 : c;
}

static bool is_name(struct slice text, const char *name)
{
	return text.data[0] == (uint8_t)name[0] &&
	       slice_eq(text, slice_str(name));
}

static uint32_t reference(struct slice name)
{
	for (size_t i = 0; i < ARRAY_LEN(others); i++) {
		if (is_name(name, others[i].name))
			return others[i].character;
	}
	for (size_t i = 0; i < ARRAY_LEN(latin1); i++) {
		if (is_name(name, latin1[i]))
			return 0xa0 + (uint32_t)i;
	}
	return 0;
}

/* After "&". Returns the rest. */
static struct slice add_reference(struct slice html, struct buf *out)
{
	struct slice near = slice_first(html, REFERENCE_MAX + 1);
	size_t len = slice_find(near, ';');
	struct slice rest = html;
	uint32_t c = 0;

	if (slice_has_prefix(html, SLICE_LIT("#")))
		c = take_numeric(&rest);
	else if (len > 0 && len < near.len)
		c = reference(slice_cut(&rest, ';'));
	utf8_add(c != 0 ? c : '&', out);
	return c != 0 ? rest : html;
}

/* What follows the first `end`, in any case. */
static struct slice after(struct slice html, const char *end)
{
	struct slice tail = slice_str(end + 1);

	while (html.len > 0) {
		slice_cut(&html, (uint8_t)end[0]);
		if (slice_has_prefix_nocase(html, tail))
			return slice_from(html, tail.len);
	}
	return html;
}

/* What follows the > of a tag. A quoted attribute may contain one. */
static struct slice after_tag(struct slice html)
{
	uint8_t previous = 0;

	while (html.len > 0 && html.data[0] != '>') {
		uint8_t c = html.data[0];

		html = slice_from(html, 1);
		if (previous == '=' && (c == '"' || c == '\''))
			slice_cut(&html, c);
		if (!mail_lex_is_blank(c))
			previous = c;
	}
	return slice_from(html, html.len > 0);
}

/* After "<". Returns the rest. */
static struct slice skip_markup(struct slice html, struct buf *out)
{
	struct slice name = slice_first(html, sieve_identifier_len(html));

	if (name.len == 0 &&
	    (html.len == 0 || !sieve_among(html.data[0], "/!?"))) {
		buf_add_octet(out, '<');
		return html;
	}
	if (out->len > 0 && !mail_lex_is_blank(out->data[out->len - 1]))
		buf_add_octet(out, ' ');
	if (slice_has_prefix(html, SLICE_LIT("!--")))
		return after(html, "-->");
	if (slice_eq_nocase(name, SLICE_LIT("script")))
		html = after(html, "</script");
	else if (slice_eq_nocase(name, SLICE_LIT("style")))
		html = after(html, "</style");
	return after_tag(html);
}

void sieve_html_text(struct slice html, struct buf *out)
{
	while (html.len > 0) {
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
			html = add_reference(slice_from(html, len + 1), out);
	}
}
