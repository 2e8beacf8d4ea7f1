/*
 * The tokens of a script (RFC 5228 section 8.1). Lines end in CRLF or LF; in
 * strings both become CRLF.
 */
#include "base/text/ascii.h"
#include "sieve/compiler.h"
#include "sieve/text.h"

static bool at(const struct sieve_compiler *c, const char *text)
{
	return slice_has_prefix(c->rest, slice_str(text));
}

static void advance(struct sieve_compiler *c, size_t len)
{
	for (size_t i = 0; i < len; i++)
		c->line += c->rest.data[i] == '\n';
	c->rest = slice_from(c->rest, len);
}

/* Passes one line, and returns it without its end. */
static struct slice take_line(struct sieve_compiler *c)
{
	size_t len = slice_find(c->rest, '\n');
	struct slice line = slice_first(c->rest, len);

	advance(c, len < c->rest.len ? len + 1 : len);
	slice_cut_end(&line, '\r');
	return line;
}

static bool skip_bracket_comment(struct sieve_compiler *c)
{
	uint32_t line = c->line;

	advance(c, 2);
	while (!at(c, "*/")) {
		if (c->rest.len == 0)
			return sieve_refuse(
				c, line, "the comment is not closed with */");
		advance(c, 1);
	}
	advance(c, 2);
	return true;
}

/* In a script whose lines end in CR alone, it would hide all that follows. */
static bool skip_hash_comment(struct sieve_compiler *c)
{
	uint32_t number = c->line;
	struct slice line = take_line(c);

	while (slice_cut_end(&line, '\r'))
		continue;
	if (slice_has(line, '\r'))
		return sieve_refuse(c, number,
				    "a line ends in CR alone; save the script "
				    "with LF or CRLF");
	return true;
}

static bool skip_blanks(struct sieve_compiler *c)
{
	while (c->rest.len > 0) {
		if (ascii_is_one_of(c->rest.data[0], " \t\r\n"))
			advance(c, 1);
		else if (!at(c, "#") && !at(c, "/*"))
			break;
		else if (at(c, "#") ? !skip_hash_comment(c)
				    : !skip_bracket_comment(c))
			return false;
	}
	return true;
}

static bool end_string(struct sieve_compiler *c)
{
	c->token.kind = SIEVE_TOKEN_STRING;
	c->token.text = buf_slice(&c->string);
	if (slice_find(c->token.text, 0) < c->token.text.len)
		return sieve_refuse(c, c->token.line,
				    "the string contains a NUL byte");
	return true;
}

static bool lex_quoted(struct sieve_compiler *c)
{
	struct slice in = c->rest;

	for (size_t i = 1; i < in.len; i++) {
		if (in.data[i] == '"') {
			advance(c, i + 1);
			return end_string(c);
		}
		if (in.data[i] == '\\' && i + 1 < in.len)
			i++;
		if (in.data[i] == '\n' && in.data[i - 1] != '\r')
			buf_add_octet(&c->string, '\r');
		buf_add_octet(&c->string, in.data[i]);
	}
	return sieve_refuse(c, c->token.line,
			    "the string is not closed with a quotation mark");
}

/* After "text:". */
static bool lex_multiline(struct sieve_compiler *c)
{
	struct slice line = slice_trim(take_line(c));

	if (line.len > 0 && line.data[0] != '#')
		return sieve_refuse(
			c, c->token.line,
			"the text must start on the line after \"text:\"");
	while (c->rest.len > 0) {
		line = take_line(c);
		if (slice_eq(line, SLICE_LIT(".")))
			return end_string(c);
		if (slice_has_prefix(line, SLICE_LIT("..")))
			line = slice_from(line, 1);
		buf_add_slice(&c->string, line);
		buf_add_str(&c->string, "\r\n");
	}
	return sieve_refuse(
		c, c->token.line,
		"\"text:\" is not closed by a line with only a dot");
}

static bool lex_number(struct sieve_compiler *c)
{
	size_t len = 0;
	unsigned shift = 0;

	while (len < c->rest.len && ascii_is_digit(c->rest.data[len]))
		len++;

	struct slice digits = slice_first(c->rest, len);
	uint8_t unit = len < c->rest.len ? ascii_lower(c->rest.data[len]) : 0;

	if (ascii_is_one_of(unit, "kmg")) {
		shift = unit == 'k' ? 10 : unit == 'm' ? 20 : 30;
		len++;
	}
	c->token.kind = SIEVE_TOKEN_NUMBER;
	c->token.text = slice_first(c->rest, len);
	if (!slice_to_u64(digits, (uint64_t)INT64_MAX >> shift,
			  &c->token.number))
		return sieve_refuse(c, c->line, "the number %.*s is too large",
				    SIEVE_QUOTE(c->token.text));
	c->token.number <<= shift;
	advance(c, len);
	return true;
}

static bool lex_word(struct sieve_compiler *c)
{
	size_t colon = c->rest.data[0] == ':';
	size_t len = sieve_identifier_len(slice_from(c->rest, colon));

	if (len == 0) {
		while (++len < c->rest.len && len < 4 &&
		       (c->rest.data[len] & 0xc0) == 0x80)
			continue;
		if (c->rest.data[0] == 0)
			return sieve_refuse(c, c->line, "unexpected NUL byte");
		if (at(c, "\xc2\xa0"))
			return sieve_refuse(
				c, c->line,
				"unexpected no-break space (U+00A0)");
		if (at(c, "\xff\xfe") || at(c, "\xfe\xff"))
			return sieve_refuse(
				c, c->line,
				"the script is in UTF-16; save it as UTF-8");
		return sieve_refuse(c, c->line, "unexpected character '%.*s'",
				    SLICE_FMT(slice_first(c->rest, len)));
	}
	c->token.kind = colon ? SIEVE_TOKEN_TAG : SIEVE_TOKEN_WORD;
	c->token.text = slice_of(c->rest.data + colon, len);
	advance(c, colon + len);
	return true;
}

bool sieve_lex(struct sieve_compiler *c)
{
	c->previous_line = c->line;
	if (!skip_blanks(c))
		return false;
	c->token = (struct sieve_token){ .kind = SIEVE_TOKEN_END,
					 .line = c->line };
	buf_clear(&c->string);
	if (c->rest.len == 0) {
		c->token.line = c->previous_line;
		return true;
	}

	uint8_t first = c->rest.data[0];

	if (first == '"')
		return lex_quoted(c);
	if (ascii_is_digit(first))
		return lex_number(c);
	if (slice_has_prefix_nocase(c->rest, SLICE_LIT("text:"))) {
		advance(c, strlen("text:"));
		return lex_multiline(c);
	}
	if (!ascii_is_one_of(first, ";,{}[]()"))
		return lex_word(c);
	c->token.kind = first;
	c->token.text = slice_first(c->rest, 1);
	advance(c, 1);
	return true;
}
