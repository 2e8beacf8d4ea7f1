/*
 * What is inside a string: encoded characters (RFC 5228 section 2.4.2.4) and
 * references to variables (RFC 5229 section 3). What only looks like one of
 * them is text.
 */
#include "base/text/ascii.h"
#include "base/text/unicode.h"
#include "mail/lex.h"
#include "sieve/compiler.h"
#include "sieve/text.h"

#define UNICODE_LAST 0x10ffff

/* Encoded characters */

/* Passes hexadecimal digits and returns their number. */
static size_t take_hex(struct slice *in, uint32_t *value_r)
{
	size_t len = 0;

	*value_r = 0;
	for (; len < in->len && ascii_hex_value(in->data[len]) >= 0; len++) {
		if (*value_r <= UNICODE_LAST)
			*value_r = *value_r * 16 +
				   (uint32_t)ascii_hex_value(in->data[len]);
	}
	*in = slice_from(*in, len);
	return len;
}

/*
 * Appends and passes the ${hex:...} or ${unicode:...} that `*text` starts with.
 * ERR_NOTFOUND: there is none. ERR_INVALID: not a Unicode character.
 */
static enum err take_encoded(struct slice *text, struct buf *out)
{
	bool hex = slice_has_prefix_nocase(*text, SLICE_LIT("${hex:"));
	struct slice in = *text;
	size_t start = out->len;
	bool valid = true;
	bool any = false;

	if (!hex && !slice_has_prefix_nocase(in, SLICE_LIT("${unicode:")))
		return ERR_NOTFOUND;
	slice_cut(&in, ':');
	for (;; any = true) {
		uint32_t value;

		(void)ascii_cut(&in, ascii_is_space);
		if (any && slice_has_prefix(in, SLICE_LIT("}")))
			break;

		size_t digits = take_hex(&in, &value);

		if (digits == 0 || (hex && digits > 2)) {
			out->len = start;
			return ERR_NOTFOUND;
		}
		if (hex)
			buf_add_octet(out, (uint8_t)value);
		else if (value > UNICODE_LAST ||
			 (value >= 0xd800 && value <= 0xdfff))
			valid = false;
		else
			utf8_add(value, out);
	}
	*text = slice_from(in, 1);
	return valid ? ERR_NONE : ERR_INVALID;
}

static bool decode_characters(struct sieve_compiler *c, struct slice *text)
{
	struct slice in = *text;

	buf_clear(&c->decoded);
	while (in.len > 0) {
		enum err err = take_encoded(&in, &c->decoded);

		if (err == ERR_INVALID)
			return sieve_refuse(c, c->token.line,
					    "${unicode:...} has a number that "
					    "is not a Unicode character");
		if (err == ERR_NOTFOUND) {
			buf_add_octet(&c->decoded, in.data[0]);
			in = slice_from(in, 1);
		}
	}
	*text = buf_slice(&c->decoded);
	return true;
}

/* Variables */

static size_t find_variable(const struct sieve_compiler *c, struct slice name,
			    bool prefixed)
{
	size_t i = 0;

	while (i < c->variable_count &&
	       (c->variables[i].prefixed != prefixed ||
		!slice_eq_nocase(c->variables[i].name, name)))
		i++;
	return i;
}

/* `name` is in the script's arena. */
static bool number_variable(struct sieve_compiler *c, uint32_t line,
			    struct slice name, uint32_t *number_r)
{
	bool prefixed = sieve_enabled(c, SIEVE_EXT_INCLUDE) &&
			slice_has_prefix_nocase(name, SLICE_LIT("global."));
	struct slice bare = slice_from(name, prefixed ? strlen("global.") : 0);

	if (!prefixed && slice_has(name, '.'))
		return sieve_refuse(
			c, line,
			"the variable \"%.*s\" is in an unknown namespace",
			SIEVE_QUOTE(name));
	if (bare.len == 0 || sieve_identifier_len(bare) < bare.len)
		return sieve_refuse(
			c, line, "\"%.*s\" is not a valid name for a variable",
			SIEVE_QUOTE(name));

	size_t i = find_variable(c, bare, prefixed);

	if (i == SIEVE_VARIABLES_MAX)
		return sieve_exceed(c, line,
				    "the script has more than %d variables",
				    SIEVE_VARIABLES_MAX);
	if (i == c->variable_count)
		c->variables[c->variable_count++] =
			(struct sieve_variable){ bare, prefixed, prefixed };
	*number_r = (uint32_t)i;
	return true;
}

bool sieve_variable_name(struct sieve_compiler *c, struct sieve_string *name)
{
	return sieve_check_enabled(c, name->line, SIEVE_EXT_VARIABLES,
				   "a variable") &&
	       number_variable(c, name->line, name->text, &name->variable);
}

bool sieve_variable_declare(struct sieve_compiler *c,
			    const struct sieve_string *name)
{
	size_t known = c->variable_count;
	struct sieve_string copy = *name;

	if (!sieve_variable_name(c, &copy))
		return false;

	struct sieve_variable *variable = &c->variables[copy.variable];

	if (variable->prefixed)
		return sieve_refuse(
			c, name->line,
			"\"global\" takes names without a namespace");
	if (copy.variable < known && !variable->global)
		return sieve_refuse(c, name->line,
				    "the variable \"%.*s\" is used before it "
				    "is declared global",
				    SIEVE_QUOTE(name->text));
	variable->global = true;
	return true;
}

/* The name in the ${name} that `text` starts with; empty if there is none. */
static struct slice reference_name(struct slice text)
{
	if (!slice_cut_prefix(&text, SLICE_LIT("${")))
		return SLICE_NONE;
	for (size_t end = 0;; end++) {
		size_t start = end;

		end += sieve_identifier_len(slice_from(text, start));
		if (end == start) {
			while (end < text.len && ascii_is_digit(text.data[end]))
				end++;
		}
		if (end == start || end == text.len)
			return SLICE_NONE;
		if (text.data[end] == '}')
			return slice_first(text, end);
		if (text.data[end] != '.' || ascii_is_digit(text.data[0]))
			return SLICE_NONE;
	}
}

static bool compile_reference(struct sieve_compiler *c, struct slice name,
			      struct sieve_piece *piece)
{
	uint64_t number;

	if (!ascii_is_digit(name.data[0])) {
		piece->kind = SIEVE_VARIABLE;
		return number_variable(c, c->token.line, name, &piece->number);
	}
	if (!slice_to_u64(name, SIEVE_CAPTURES_MAX - 1, &number))
		return sieve_exceed(
			c, c->token.line,
			"${%.*s} is above the last match variable, ${%d}",
			SIEVE_QUOTE(name), SIEVE_CAPTURES_MAX - 1);
	piece->kind = SIEVE_MATCH_VARIABLE;
	piece->number = (uint32_t)number;
	c->script->match_variables = true;
	return true;
}

static struct sieve_piece *add_piece(struct sieve_compiler *c,
				     struct sieve_piece ***tail,
				     struct slice text)
{
	struct sieve_piece *piece =
		ARENA_NEW(&c->script->arena, struct sieve_piece);

	piece->text = text;
	**tail = piece;
	*tail = &piece->next;
	return piece;
}

static bool compile_references(struct sieve_compiler *c,
			       struct sieve_string *string)
{
	struct sieve_piece **tail = &string->pieces;
	struct slice rest = string->text;
	size_t literal = 0;

	while (literal < rest.len) {
		struct slice name = reference_name(slice_from(rest, literal));

		if (name.len == 0) {
			literal++;
			continue;
		}
		if (literal > 0)
			add_piece(c, &tail, slice_first(rest, literal));
		if (!compile_reference(c, name,
				       add_piece(c, &tail, SLICE_NONE)))
			return false;
		rest = slice_from(rest, literal + name.len + strlen("${}"));
		literal = 0;
	}
	if (string->pieces != NULL && rest.len > 0)
		add_piece(c, &tail, rest);
	return true;
}

bool sieve_template_compile(struct sieve_compiler *c,
			    struct sieve_string *string_r)
{
	struct slice text = c->token.text;

	if (sieve_enabled(c, SIEVE_EXT_ENCODED) && !decode_characters(c, &text))
		return false;
	*string_r = (struct sieve_string){
		.text = arena_slice(&c->script->arena, text),
		.line = c->token.line,
	};
	return !sieve_enabled(c, SIEVE_EXT_VARIABLES) ||
	       compile_references(c, string_r);
}
