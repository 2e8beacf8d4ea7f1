/*
 * The fuzzy form of text, and the terms of a query (fuzzy.h). The search index
 * stores this form: raise its SEGMENT_VERSION after a change.
 */
#include "mail/fuzzy.h"

#include "base/text/unicode.h"

#define CURLY_QUOTE 0x201c /* stands for all their forms in a query */

/* What no normal form takes apart. Folded letters are capitals. */
static const struct {
	uint32_t c;
	char plain[3];
} spellings[] = {
	{ 0xc6, "AE" },  { 0xd0, "D" },    { 0xd8, "O" },    { 0xdf, "SS" },
	{ 0x110, "D" },  { 0x126, "H" },   { 0x141, "L" },   { 0x152, "OE" },
	{ 0x2bc, "'" },  { 0x1e9e, "SS" }, { 0x2010, "-" },  { 0x2012, "-" },
	{ 0x2013, "-" }, { 0x2014, "-" },  { 0x2018, "'" },  { 0x2019, "'" },
	{ 0x201a, "'" }, { 0x201c, "\"" }, { 0x201d, "\"" }, { 0x201e, "\"" },
	{ 0x2028, " " }, { 0x2029, " " },  { 0x2212, "-" },
};

/* Accents, Hebrew and Arabic vowel points, tatweel, invisible characters. */
static const struct {
	uint32_t first;
	uint32_t last;
} ignored[] = {
	{ 0xad, 0xad },     { 0x300, 0x36f },   { 0x591, 0x5bd },
	{ 0x5bf, 0x5bf },   { 0x5c1, 0x5c2 },   { 0x5c7, 0x5c7 },
	{ 0x61c, 0x61c },   { 0x640, 0x640 },   { 0x64b, 0x655 },
	{ 0x670, 0x670 },   { 0x180e, 0x180e }, { 0x200b, 0x200f },
	{ 0x202a, 0x202e }, { 0x2060, 0x2069 }, { 0xfe00, 0xfe0f },
	{ 0xfeff, 0xfeff },
};

static bool is_ignored(uint32_t c)
{
	for (size_t i = 0; i < ARRAY_LEN(ignored) && ignored[i].first <= c; i++)
		if (c <= ignored[i].last)
			return true;
	return false;
}

/* Takes the first character off `text`. The result is not longer than that. */
static struct slice cut_character(struct slice *text)
{
	uint32_t c;
	size_t len = utf8_decode(*text, &c);
	struct slice character = slice_first(*text, len > 0 ? len : 1);

	*text = slice_from(*text, character.len);
	if (len == 0 || (c > 0x2212 && c < 0xfe00))
		return character;
	if (is_ignored(c))
		return SLICE_NONE;
	for (size_t i = 0; i < ARRAY_LEN(spellings) && spellings[i].c <= c; i++)
		if (spellings[i].c == c)
			return slice_str(spellings[i].plain);
	return character;
}

void mail_fuzzy_add(struct slice folded, bool *after_space, struct buf *out)
{
	uint8_t *to = buf_reserve(out, folded.len + 1);
	bool space = *after_space;
	size_t len = 0;

	while (folded.len > 0) {
		struct slice plain = slice_of(folded.data, 1);

		if (folded.data[0] >= 0x80)
			plain = cut_character(&folded);
		else
			folded = slice_of(folded.data + 1, folded.len - 1);
		for (size_t i = 0; i < plain.len; i++) {
			bool is_space = plain.data[i] <= ' ';

			if (!is_space || !space)
				to[len++] = is_space ? ' ' : plain.data[i];
			space = is_space;
		}
	}
	out->len += len;
	*after_space = space;
}

/* ---- queries ---- */

/* Phones type curly quotes, and East Asian keyboards a wide space. */
static uint32_t peek_typed(struct slice text, size_t *len_r)
{
	uint32_t c;

	*len_r = utf8_decode(text, &c);
	if (*len_r == 0) {
		*len_r = 1;
		return text.data[0];
	}
	if (c <= ' ' || c == 0xa0 || c == 0x3000)
		return ' ';
	return c == 0xab || c == 0xbb || (c >= 0x201c && c <= 0x201e)
		       ? CURLY_QUOTE
		       : c;
}

/* Takes the text up to `end` off the query. False: it has no such end. */
static bool cut_until(struct slice *query, uint32_t end, struct slice *text_r)
{
	size_t at = 0, len = 0;
	bool is_escaped = false;

	for (; at < query->len; at += len) {
		uint32_t c = peek_typed(slice_from(*query, at), &len);

		if (c == end && !is_escaped)
			break;
		is_escaped = !is_escaped && c == '\\' && end != ' ';
	}
	*text_r = slice_first(*query, at);
	if (at == query->len) {
		*query = SLICE_NONE;
		return false;
	}
	*query = slice_from(*query, at + len);
	return true;
}

static bool cut_phrase(struct slice *query, struct slice *text_r)
{
	size_t len;
	uint32_t quote = peek_typed(*query, &len);
	struct slice rest = slice_from(*query, len);

	if ((quote != '"' && quote != '\'' && quote != CURLY_QUOTE) ||
	    !cut_until(&rest, quote, text_r))
		return false;
	*query = rest;
	return true;
}

bool mail_fuzzy_next_term(struct slice *query, struct arena *arena,
			  struct slice *term_r)
{
	bool is_phrase;
	struct slice text;
	uint8_t *term;
	size_t len;

	while (query->len > 0 && peek_typed(*query, &len) == ' ')
		*query = slice_from(*query, len);
	if (query->len == 0)
		return false;
	is_phrase = cut_phrase(query, &text);
	if (!is_phrase)
		(void)cut_until(query, ' ', &text);
	term = arena_alloc(arena, text.len + 1);
	len = 0;
	for (size_t at = 0; at < text.len; at++) {
		at += is_phrase && text.data[at] == '\\' && at + 1 < text.len;
		/* Bulwark appends a * to words, also within quotes. */
		if (len > 0 && term[len - 1] != ' ' &&
		    slice_has_prefix(slice_from(text, at), SLICE_LIT("* ")))
			continue;
		if (len > 0 || text.data[at] != '*')
			term[len++] = text.data[at];
	}
	while (len > 0 && term[len - 1] == '*')
		len--;
	*term_r = slice_of(term, len);
	return true;
}
