/*
 * The fuzzy form of text, and the terms of a query (fuzzy.h). The search index
 * stores this form: raise its SEGMENT_VERSION after a change.
 */
#include "mail/fuzzy.h"

#include "base/text/unicode.h"

/* What no normal form takes apart. Folded letters are capitals. */
static const struct {
	uint32_t c;
	char plain[3];
} spellings[] = {
	{ 0xc6, "AE" },   { 0xd0, "D" },    { 0xd8, "O" },    { 0xdf, "SS" },
	{ 0x110, "D" },   { 0x126, "H" },   { 0x141, "L" },   { 0x152, "OE" },
	{ 0x1e9e, "SS" }, { 0x2010, "-" },  { 0x2013, "-" },  { 0x2018, "'" },
	{ 0x2019, "'" },  { 0x201c, "\"" }, { 0x201d, "\"" }, { 0x2028, " " },
	{ 0x2029, " " },
};

/* Accents, Hebrew and Arabic vowel points, and invisible characters. */
static bool is_ignored(uint32_t c)
{
	return c == 0xad || (c >= 0x300 && c <= 0x36f) ||
	       (c >= 0x5b0 && c <= 0x5bd) || (c >= 0x64b && c <= 0x655) ||
	       (c >= 0x200b && c <= 0x200f) || (c >= 0x202a && c <= 0x202e) ||
	       (c >= 0x2060 && c <= 0x2069) || c == 0xfeff;
}

/* Takes the first character off `text`. The result is not longer than that. */
static struct slice cut_character(struct slice *text)
{
	uint32_t c;
	size_t len = utf8_decode(*text, &c);
	struct slice character = slice_first(*text, len > 0 ? len : 1);

	*text = slice_from(*text, character.len);
	if (len == 0 || (c > 0x2069 && c != 0xfeff))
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

bool mail_fuzzy_next_term(struct slice *query, struct arena *arena,
			  struct slice *term_r)
{
	struct slice text = slice_trim(*query);
	uint8_t quote = 0;
	size_t len = 0;
	size_t at;

	if (text.len == 0)
		return false;
	if ((text.data[0] == '"' || text.data[0] == '\'') &&
	    slice_find(slice_from(text, 1), text.data[0]) + 1 < text.len)
		quote = text.data[0];
	for (at = quote != 0; at < text.len && (quote ? text.data[at] != quote
						      : text.data[at] > ' ');
	     at++)
		at += quote && text.data[at] == '\\' && at + 1 < text.len;
	*query = slice_from(text, at + 1);
	text = slice_from(slice_first(text, at), quote != 0);

	uint8_t *term = arena_alloc(arena, text.len + 1);

	for (at = 0; at < text.len; at++) {
		at += quote && text.data[at] == '\\' && at + 1 < text.len;
		if (len > 0 || text.data[at] != '*')
			term[len++] = text.data[at];
	}
	while (len > 0 && term[len - 1] == '*')
		len--;
	*term_r = slice_of(term, len);
	return true;
}
