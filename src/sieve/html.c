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

/* The other names of HTML 4, and "apos". */
static const struct {
	const char *name;
	uint32_t character;
} others[] = {
	{ "quot", 0x22 },      { "amp", 0x26 },      { "apos", 0x27 },
	{ "lt", 0x3c },        { "gt", 0x3e },       { "OElig", 0x152 },
	{ "oelig", 0x153 },    { "Scaron", 0x160 },  { "scaron", 0x161 },
	{ "Yuml", 0x178 },     { "fnof", 0x192 },    { "circ", 0x2c6 },
	{ "tilde", 0x2dc },    { "Alpha", 0x391 },   { "Beta", 0x392 },
	{ "Gamma", 0x393 },    { "Delta", 0x394 },   { "Epsilon", 0x395 },
	{ "Zeta", 0x396 },     { "Eta", 0x397 },     { "Theta", 0x398 },
	{ "Iota", 0x399 },     { "Kappa", 0x39a },   { "Lambda", 0x39b },
	{ "Mu", 0x39c },       { "Nu", 0x39d },      { "Xi", 0x39e },
	{ "Omicron", 0x39f },  { "Pi", 0x3a0 },      { "Rho", 0x3a1 },
	{ "Sigma", 0x3a3 },    { "Tau", 0x3a4 },     { "Upsilon", 0x3a5 },
	{ "Phi", 0x3a6 },      { "Chi", 0x3a7 },     { "Psi", 0x3a8 },
	{ "Omega", 0x3a9 },    { "alpha", 0x3b1 },   { "beta", 0x3b2 },
	{ "gamma", 0x3b3 },    { "delta", 0x3b4 },   { "epsilon", 0x3b5 },
	{ "zeta", 0x3b6 },     { "eta", 0x3b7 },     { "theta", 0x3b8 },
	{ "iota", 0x3b9 },     { "kappa", 0x3ba },   { "lambda", 0x3bb },
	{ "mu", 0x3bc },       { "nu", 0x3bd },      { "xi", 0x3be },
	{ "omicron", 0x3bf },  { "pi", 0x3c0 },      { "rho", 0x3c1 },
	{ "sigmaf", 0x3c2 },   { "sigma", 0x3c3 },   { "tau", 0x3c4 },
	{ "upsilon", 0x3c5 },  { "phi", 0x3c6 },     { "chi", 0x3c7 },
	{ "psi", 0x3c8 },      { "omega", 0x3c9 },   { "thetasym", 0x3d1 },
	{ "upsih", 0x3d2 },    { "piv", 0x3d6 },     { "ensp", 0x2002 },
	{ "emsp", 0x2003 },    { "thinsp", 0x2009 }, { "zwnj", 0x200c },
	{ "zwj", 0x200d },     { "lrm", 0x200e },    { "rlm", 0x200f },
	{ "ndash", 0x2013 },   { "mdash", 0x2014 },  { "lsquo", 0x2018 },
	{ "rsquo", 0x2019 },   { "sbquo", 0x201a },  { "ldquo", 0x201c },
	{ "rdquo", 0x201d },   { "bdquo", 0x201e },  { "dagger", 0x2020 },
	{ "Dagger", 0x2021 },  { "bull", 0x2022 },   { "hellip", 0x2026 },
	{ "permil", 0x2030 },  { "prime", 0x2032 },  { "Prime", 0x2033 },
	{ "lsaquo", 0x2039 },  { "rsaquo", 0x203a }, { "oline", 0x203e },
	{ "frasl", 0x2044 },   { "euro", 0x20ac },   { "image", 0x2111 },
	{ "weierp", 0x2118 },  { "real", 0x211c },   { "trade", 0x2122 },
	{ "alefsym", 0x2135 }, { "larr", 0x2190 },   { "uarr", 0x2191 },
	{ "rarr", 0x2192 },    { "darr", 0x2193 },   { "harr", 0x2194 },
	{ "crarr", 0x21b5 },   { "lArr", 0x21d0 },   { "uArr", 0x21d1 },
	{ "rArr", 0x21d2 },    { "dArr", 0x21d3 },   { "hArr", 0x21d4 },
	{ "forall", 0x2200 },  { "part", 0x2202 },   { "exist", 0x2203 },
	{ "empty", 0x2205 },   { "nabla", 0x2207 },  { "isin", 0x2208 },
	{ "notin", 0x2209 },   { "ni", 0x220b },     { "prod", 0x220f },
	{ "sum", 0x2211 },     { "minus", 0x2212 },  { "lowast", 0x2217 },
	{ "radic", 0x221a },   { "prop", 0x221d },   { "infin", 0x221e },
	{ "ang", 0x2220 },     { "and", 0x2227 },    { "or", 0x2228 },
	{ "cap", 0x2229 },     { "cup", 0x222a },    { "int", 0x222b },
	{ "there4", 0x2234 },  { "sim", 0x223c },    { "cong", 0x2245 },
	{ "asymp", 0x2248 },   { "ne", 0x2260 },     { "equiv", 0x2261 },
	{ "le", 0x2264 },      { "ge", 0x2265 },     { "sub", 0x2282 },
	{ "sup", 0x2283 },     { "nsub", 0x2284 },   { "sube", 0x2286 },
	{ "supe", 0x2287 },    { "oplus", 0x2295 },  { "otimes", 0x2297 },
	{ "perp", 0x22a5 },    { "sdot", 0x22c5 },   { "lceil", 0x2308 },
	{ "rceil", 0x2309 },   { "lfloor", 0x230a }, { "rfloor", 0x230b },
	{ "lang", 0x2329 },    { "rang", 0x232a },   { "loz", 0x25ca },
	{ "spades", 0x2660 },  { "clubs", 0x2663 },  { "hearts", 0x2665 },
	{ "diams", 0x2666 },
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

/* Old mail has "&NBSP;". `name` has at most REFERENCE_MAX bytes. */
static uint32_t reference_in_any_case(struct slice name)
{
	uint8_t lower[REFERENCE_MAX] = { 0 };
	uint32_t c = reference(name);

	for (size_t i = 0; i < name.len; i++)
		lower[i] = sieve_lower(name.data[i]);
	return c != 0 ? c : reference(slice_of(lower, name.len));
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
		c = reference_in_any_case(slice_cut(&rest, ';'));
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
	struct slice rest = after(html, "]]>");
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
	    (html.len == 0 || !sieve_among(html.data[0], "/!?"))) {
		buf_add_octet(out, '<');
		return html;
	}
	if (slice_has_prefix(html, SLICE_LIT("!--")))
		return after_comment(html);
	if (slice_has_prefix_nocase(html, SLICE_LIT("![CDATA[")))
		return add_cdata(slice_from(html, strlen("![CDATA[")), out);
	if (out->len > 0 && !mail_lex_is_blank(out->data[out->len - 1]))
		buf_add_octet(out, ' ');
	if (name.len < html.len && sieve_among(html.data[name.len], "/-:."))
		return after_tag(html);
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
