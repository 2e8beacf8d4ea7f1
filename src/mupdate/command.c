/*
 * Words and strings.
 *
 * Failures: what is malformed is left to the session, which has the whole
 * command before it and so never takes a literal for commands.
 */
#include "mupdate/command.h"

#include <string.h>

#include "base/text/ascii.h"
#include "base/text/literal.h"

/* ATOM-CHAR (RFC 2244 section 8). */
static bool is_atom_char(uint8_t octet)
{
	return octet > ' ' && octet < 0x7f && !strchr("(){\"\\", octet);
}

static bool is_atom(struct slice word)
{
	return word.len > 0 && ascii_all(word, is_atom_char);
}

/* Octets up to the quote that ends the string; text.len: there is none. */
static size_t quoted_len(struct slice text, bool *escaped_r)
{
	*escaped_r = false;
	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '"')
			return i;
		if (text.data[i] == '\n')
			break;
		if (text.data[i] == '\\') {
			*escaped_r = true;
			i++;
		}
	}
	return text.len;
}

static struct slice unescape(struct slice text, struct arena *arena)
{
	uint8_t *string = arena_alloc(arena, text.len);
	size_t len = 0;

	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '\\')
			i++;
		string[len++] = text.data[i];
	}
	return slice_of(string, len);
}

/* Behind the first quote; `*text` moves behind the last one. */
static bool read_quoted(struct slice *text, struct arena *arena,
			struct slice *string_r)
{
	bool escaped;
	size_t len = quoted_len(*text, &escaped);

	if (len == text->len)
		return false;
	*string_r = slice_first(*text, len);
	if (escaped)
		*string_r = unescape(*string_r, arena);
	*text = slice_from(*text, len + 1);
	return true;
}

/* At the brace; the frame has seen to it that the octets are there. */
static bool read_literal(struct slice *text, struct slice *string_r)
{
	size_t end = slice_find(*text, '\n');
	struct slice line = slice_first(*text, end);
	struct literal literal;

	if (end == text->len || !literal_cut(&line, &literal) || line.len > 0)
		return false;
	*text = slice_from(*text, end + 1);
	*string_r = slice_first(*text, (size_t)literal.size);
	*text = slice_from(*text, (size_t)literal.size);
	return true;
}

/*
 * What Cyrus's clients make of an empty initial response, which EXTERNAL has:
 * the "=" of IMAP and an empty literal behind it.
 */
#define EMPTY_RESPONSE SLICE_LIT("={0+}\n")

static bool read_string(struct slice *text, struct arena *arena,
			struct slice *string_r)
{
	if (text->len == 0)
		return false;
	if (slice_has_prefix(*text, EMPTY_RESPONSE)) {
		*text = slice_from(*text, 1);
		return read_literal(text, string_r);
	}
	if (text->data[0] == '{')
		return read_literal(text, string_r);
	if (text->data[0] != '"')
		return false;
	*text = slice_from(*text, 1);
	return read_quoted(text, arena, string_r);
}

/* " ATOM", as the standard wants the mechanism (section 5). */
static void read_atom(struct slice *text, struct mupdate_command *command)
{
	struct slice rest = slice_from(*text, 1);
	struct slice atom = slice_first(rest, slice_find(rest, ' '));

	if (!is_atom(atom))
		return;
	command->atom = true;
	command->strings[command->count++] = atom;
	*text = slice_from(rest, atom.len);
}

static void read_strings(struct slice text, struct arena *arena,
			 struct mupdate_command *command)
{
	command->strings = arena_zalloc(arena, MUPDATE_STRINGS_MAX,
					sizeof(*command->strings));
	if (text.len > 0)
		read_atom(&text, command);
	while (text.len > 0) {
		command->broken = true;
		if (text.data[0] != ' ' ||
		    command->count == MUPDATE_STRINGS_MAX)
			return;
		text = slice_from(text, 1);
		if (!read_string(&text, arena,
				 &command->strings[command->count]))
			return;
		command->count++;
		command->broken = false;
	}
}

void mupdate_command_read(struct slice text, struct arena *arena,
			  struct mupdate_command *command_r)
{
	size_t tag = slice_find(text, ' ');
	size_t word;

	*command_r = (struct mupdate_command){ 0 };
	if (tag == text.len)
		return;
	if (tag <= MUPDATE_TAG_MAX && is_atom(slice_first(text, tag)))
		command_r->tag = arena_slice(arena, slice_first(text, tag));
	text = slice_from(text, tag + 1);
	word = slice_find(text, ' ');
	command_r->word = slice_first(text, word);
	read_strings(slice_from(text, word), arena, command_r);
}

struct slice mupdate_answer_read(struct slice text, struct arena *arena)
{
	struct slice rest = text;
	struct slice string;

	if (read_string(&rest, arena, &string) && rest.len == 0)
		return string;
	return text;
}
