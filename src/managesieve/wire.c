/*
 * Strings and replies (wire.h).
 */
#include "managesieve/wire.h"

#include "base/text/ascii.h"
#include "base/text/unicode.h"

#define QUOTED_MAX 1024 /* bytes between the quotes */

static void skip_spaces(struct slice *text)
{
	*text = slice_from(*text, ascii_span_of(*text, " "));
}

struct slice managesieve_take_word(struct slice *text)
{
	struct slice word = slice_cut(text, ' ');

	skip_spaces(text);
	return word;
}

bool managesieve_take_string(struct slice *text, struct arena *arena,
			     struct slice *string_r)
{
	bool is_quoted = slice_has_prefix(*text, SLICE_LIT("\""));

	if (!literal_take_string(text, arena, string_r))
		return false;
	skip_spaces(text);
	return !is_quoted || !(ascii_has_any(*string_r, "\r\n") ||
			       slice_has(*string_r, '\0'));
}

static bool can_quote(struct slice string)
{
	size_t len = string.len;

	for (size_t i = 0; i < string.len && len <= QUOTED_MAX; i++) {
		if (string.data[i] < ' ')
			return false;
		len += string.data[i] == '"' || string.data[i] == '\\';
	}
	return len <= QUOTED_MAX && utf8_valid(string);
}

void managesieve_add_string(struct buf *out, struct slice string, bool client)
{
	if (!can_quote(string)) {
		buf_printf(out, "{%zu%s}\r\n", string.len, client ? "+" : "");
		buf_add_slice(out, string);
		return;
	}
	ascii_add_quoted(string, out);
}

bool managesieve_is_status(struct slice line)
{
	struct slice word = slice_trim(slice_cut(&line, ' '));

	return slice_eq_nocase(word, SLICE_LIT("OK")) ||
	       slice_eq_nocase(word, SLICE_LIT("NO")) ||
	       slice_eq_nocase(word, SLICE_LIT("BYE"));
}

static void scan_byte(struct managesieve_scanner *scanner, uint8_t byte)
{
	if (scanner->column < sizeof(scanner->start))
		scanner->start[scanner->column++] = byte;
	literal_tail_add(&scanner->tail, slice_of(&byte, 1));
}

/* True: the reply has ended with this line. */
static bool scan_line_end(struct managesieve_scanner *scanner)
{
	struct slice start = slice_of(scanner->start, scanner->column);
	struct literal literal;

	if (literal_tail_end(&scanner->tail, &literal)) {
		scanner->left = literal.size;
		return false;
	}
	scanner->column = 0;
	return managesieve_is_status(start);
}

bool managesieve_scan(struct managesieve_scanner *scanner, struct slice *in)
{
	while (in->len > 0) {
		uint8_t byte = in->data[0];
		size_t len = scanner->left < in->len ? (size_t)scanner->left
						     : in->len;

		*in = slice_from(*in, len > 0 ? len : 1);
		if (len > 0)
			scanner->left -= len;
		else if (byte != '\n')
			scan_byte(scanner, byte);
		else if (scan_line_end(scanner))
			return true;
	}
	return false;
}
