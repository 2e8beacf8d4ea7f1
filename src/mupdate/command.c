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

/*
 * What Cyrus's clients make of an empty initial response, which EXTERNAL has:
 * the "=" of IMAP and an empty literal behind it.
 */
#define EMPTY_RESPONSE SLICE_LIT("={0+}\n")

static bool read_string(struct slice *text, struct arena *arena,
			struct slice *string_r)
{
	if (slice_has_prefix(*text, EMPTY_RESPONSE))
		*text = slice_from(*text, 1);
	return !slice_has_prefix(*text, SLICE_LIT("~")) && /* no literal8 */
	       literal_take_string(text, arena, string_r);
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
