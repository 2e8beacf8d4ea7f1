/*
 * Tags and character references (html.h).
 */
#include "mail/html.h"

#include "base/text/ascii.h"
#include "mail/lex.h"

#define CODE_POINT_MAX 0x10ffff
#define REPLACEMENT 0xfffd

struct slice mail_html_after(struct slice html, const char *end)
{
	struct slice tail = slice_str(end + 1);

	while (html.len > 0) {
		slice_cut(&html, (uint8_t)end[0]);
		if (slice_has_prefix_nocase(html, tail))
			return slice_from(html, tail.len);
	}
	return html;
}

struct slice mail_html_after_tag(struct slice html, bool allows_blanks)
{
	uint8_t previous = 0;

	while (html.len > 0 && html.data[0] != '>') {
		uint8_t c = html.data[0];

		html = slice_from(html, 1);
		if (previous == '=' && (c == '"' || c == '\''))
			slice_cut(&html, c);
		if (!allows_blanks || !ascii_is_space(c))
			previous = c;
	}
	return slice_from(html, html.len > 0);
}

bool mail_html_take_number(struct slice *html, uint32_t *c_r)
{
	bool hex = slice_has_prefix_nocase(*html, SLICE_LIT("#x"));
	size_t len = hex ? 2 : 1;
	int base = hex ? 16 : 10;
	uint32_t c = 0;

	for (; len < html->len; len++) {
		int digit = ascii_hex_value(html->data[len]);

		if (digit < 0 || digit >= base)
			break;
		if (c <= CODE_POINT_MAX)
			c = c * (uint32_t)base + (uint32_t)digit;
	}
	*html = slice_from(*html, len);
	*c_r = c;
	return c <= CODE_POINT_MAX && (c < 0xd800 || c > 0xdfff);
}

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

/* From U+0391, and from U+03B1. */
static const char greek_capitals[] =
	"Alpha Beta Gamma Delta Epsilon Zeta Eta Theta Iota Kappa Lambda Mu Nu "
	"Xi Omicron Pi Rho - Sigma Tau Upsilon Phi Chi Psi Omega";
static const char greek_letters[] =
	"alpha beta gamma delta epsilon zeta eta theta iota kappa lambda mu nu "
	"xi omicron pi rho sigmaf sigma tau upsilon phi chi psi omega";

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
	{ "OElig", 0x152 },   { "oelig", 0x153 },   { "Scaron", 0x160 },
	{ "scaron", 0x161 },  { "Yuml", 0x178 },    { "sbquo", 0x201a },
	{ "lsaquo", 0x2039 }, { "rsaquo", 0x203a }, { "lrm", 0x200e },
	{ "rlm", 0x200f },
};

/* HTML reads the numbers from 128 as Windows-1252. */
static const uint16_t windows_numbers[] = {
	0x20ac, 0x81,   0x201a, 0x192,  0x201e, 0x2026, 0x2020, 0x2021,
	0x2c6,  0x2030, 0x160,  0x2039, 0x152,  0x8d,   0x17d,  0x8f,
	0x90,   0x2018, 0x2019, 0x201c, 0x201d, 0x2022, 0x2013, 0x2014,
	0x2dc,  0x2122, 0x161,  0x203a, 0x153,  0x9d,   0x17e,  0x178,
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

uint32_t mail_html_entity(struct slice name)
{
	unsigned at;
	uint32_t c;

	if (slice_has_prefix(name, SLICE_LIT("#"))) {
		if (!mail_html_take_number(&name, &c))
			c = REPLACEMENT;
		if (c >= 0x80 && c < 0x80 + ARRAY_LEN(windows_numbers))
			c = windows_numbers[c - 0x80];
		return name.len == 0 ? c : 0;
	}
	if (name.len < 2)
		return 0;
	for (size_t i = 0; i < ARRAY_LEN(entities); i++)
		if (slice_eq(name, slice_str(entities[i].name)))
			return entities[i].c;
	at = find_word(latin1_entities, name, slice_eq);
	if (at > 0)
		return 0x9f + at;
	at = find_word(greek_capitals, name, slice_eq);
	if (at > 0)
		return 0x390 + at;
	at = find_word(greek_letters, name, slice_eq);
	return at > 0 ? 0x3b0 + at : 0;
}

bool mail_html_is_hidden(struct slice element)
{
	return find_word("style script title", element, slice_eq_nocase) > 0;
}

bool mail_html_is_inline(struct slice element)
{
	return find_word("a b i u s em strong span font sub sup small big code "
			 "wbr mark abbr ins del strike tt nobr o:p",
			 element, slice_eq_nocase) > 0;
}
