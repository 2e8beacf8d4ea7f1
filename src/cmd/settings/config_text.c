/*
 * One pass over the text that knows comments, strings, brackets, and whether a
 * name or a value comes next. Whatever it does not rewrite is copied, so the
 * verdict on the syntax stays libconfig's.
 */
#include "cmd/settings/config_text.h"

#include <string.h>

#define NESTING_MAX 32 /* brackets that are tracked; the schema needs 2 */

/* libconfig cuts a number to 32 bits silently; a longer one becomes a text. */
#define NUMBER_DIGITS_MAX 9

/* A syntax error. libconfig would skip an open comment or string to the end. */
#define REFUSED '!'

struct bracket {
	uint8_t opener;
	unsigned line;
};

struct rewriter {
	struct slice in; /* what is left */
	struct buf *out;
	struct config_hint *hint;
	unsigned line;
	struct bracket open[NESTING_MAX];
	unsigned depth;
	uint8_t last;       /* last token: its character, 'n' name, 'v' value */
	unsigned last_line; /* where it ended */
	size_t last_at;     /* where it begins in `out` */
};

static bool is_one_of(uint8_t byte, const char *set)
{
	return byte != 0 && strchr(set, byte);
}

static void suspect(struct rewriter *r, unsigned line, const char *text)
{
	if (r->hint->line == 0)
		*r->hint = (struct config_hint){ line, text };
}

static struct slice take(struct rewriter *r, size_t len)
{
	struct slice taken =
		slice_first(r->in, len < r->in.len ? len : r->in.len);

	for (size_t i = 0; i < taken.len; i++)
		r->line += taken.data[i] == '\n';
	r->in = slice_from(r->in, taken.len);
	return taken;
}

/* The length of the blank, comment or @include line at the start; 0: none. */
static size_t filler_length(struct rewriter *r)
{
	struct slice in = r->in;

	if (is_one_of(in.data[0], " \t\r\n\f"))
		return 1;
	if (in.data[0] == '#' || slice_has_prefix(in, SLICE_LIT("//")) ||
	    slice_has_prefix(in, SLICE_LIT("@include")))
		return slice_find(in, '\n');
	if (!slice_has_prefix(in, SLICE_LIT("/*")))
		return 0;
	for (size_t i = 3; i < in.len; i++)
		if (in.data[i - 1] == '*' && in.data[i] == '/')
			return i + 1;
	suspect(r, r->line, "this comment is not closed");
	buf_add_octet(r->out, REFUSED);
	return in.len;
}

static void copy_string(struct rewriter *r)
{
	size_t len = 1;

	while (len < r->in.len && r->in.data[len] != '"')
		len += r->in.data[len] == '\\' ? 2 : 1;
	if (len >= slice_find(r->in, '\n'))
		suspect(r, r->line, "the closing quote is missing");
	if (len >= r->in.len)
		buf_add_octet(r->out, REFUSED);
	buf_add_slice(r->out, take(r, len + 1));
}

static void add_quoted(struct buf *out, struct slice text)
{
	buf_add_octet(out, '"');
	for (size_t i = 0; i < text.len; i++) {
		if (is_one_of(text.data[i], "\"\\"))
			buf_add_octet(out, '\\');
		buf_add_octet(out, text.data[i]);
	}
	buf_add_octet(out, '"');
}

static void copy_single_quoted(struct rewriter *r)
{
	struct slice rest = slice_from(r->in, 1);
	size_t len = slice_find(rest, '\'');

	if (len < slice_find(rest, '\n')) {
		add_quoted(r->out, slice_first(rest, len));
		take(r, len + 2);
		return;
	}
	suspect(r, r->line, "the closing quote is missing");
	buf_add_slice(r->out, take(r, 1));
}

/* Up to one of `stops` or a comment; the "//" of a URL is no comment. */
static size_t word_length(struct slice in, const char *stops)
{
	size_t len = 1;

	for (; len < in.len && !is_one_of(in.data[len], stops); len++) {
		struct slice rest = slice_from(in, len);

		if (slice_has_prefix(rest, SLICE_LIT("/*")) ||
		    (slice_has_prefix(rest, SLICE_LIT("//")) &&
		     in.data[len - 1] != ':'))
			break;
	}
	return len;
}

static struct slice take_word(struct rewriter *r, const char *stops)
{
	struct slice word = take(r, word_length(r->in, stops));

	/* U+2018, U+2019, U+201C to U+201E */
	if (word.len >= 3 && slice_has_prefix(word, SLICE_LIT("\xe2\x80")) &&
	    is_one_of(word.data[2], "\x98\x99\x9c\x9d\x9e"))
		suspect(r, r->line, "typographic quotes: write \"...\"");
	else if (slice_has_prefix(word, SLICE_LIT("\xc2\xa0")))
		suspect(r, r->line, "a no-break space: write a plain one");
	return word;
}

/* What follows a name. */
static bool is_assigned(struct slice rest)
{
	rest = slice_trim(rest);
	return rest.len > 0 && (is_one_of(rest.data[0], "={") ||
				slice_has_prefix(rest, SLICE_LIT(": ")));
}

/* What looks like a name is rather the rest of the value before it. */
static void suspect_value(struct rewriter *r)
{
	if (r->last == 'v')
		suspect(r, r->line, "a value with spaces needs quotes");
	else if (r->last == ',')
		suspect(r, r->line,
			"a list needs brackets, and a number has no commas");
}

static void copy_name(struct rewriter *r)
{
	struct slice name = take_word(r, " \t\r\n\f#\"=:;,{}[]()");

	if (r->last == 'n')
		suspect(r, r->last_line, "\"=\" is missing after the name");
	else if (r->line == r->last_line && !is_assigned(r->in))
		suspect_value(r);
	for (size_t i = 0; i < name.len; i++)
		buf_add_octet(r->out, name.data[i] == '.' ? CONFIG_TEXT_DOT
							  : name.data[i]);
}

static bool all_of(struct slice word, const char *set)
{
	for (size_t i = 0; i < word.len; i++)
		if (!is_one_of(word.data[i], set))
			return false;
	return word.len > 0;
}

/* A boolean or an integer that libconfig reads rightly. */
static bool is_scalar(struct slice word)
{
	if (slice_eq_nocase(word, SLICE_LIT("true")) ||
	    slice_eq_nocase(word, SLICE_LIT("false")))
		return true;
	if (slice_has_prefix_nocase(word, SLICE_LIT("0x")))
		return word.len <= NUMBER_DIGITS_MAX + 1 &&
		       all_of(slice_from(word, 2), "0123456789abcdefABCDEF");
	if (is_one_of(word.data[0], "+-"))
		word = slice_from(word, 1);
	return word.len <= NUMBER_DIGITS_MAX && all_of(word, "0123456789");
}

static void copy_value(struct rewriter *r, bool in_list)
{
	unsigned line = r->line;
	struct slice word = take_word(r, " \t\r\n\f#\"=;,{}[]()");
	bool orphan = !in_list && line != r->last_line;

	/* On a later line it is rather the next name than a value. */
	if (orphan && !is_scalar(word))
		suspect(r, r->last_line, "the value is missing");
	if (orphan || is_scalar(word) || word.data[0] >= 0x80)
		buf_add_slice(r->out, word);
	else
		add_quoted(r->out, word);
}

static void copy_opener(struct rewriter *r, uint8_t opener)
{
	if (r->last == 'n')
		buf_add_octet(r->out, '=');
	if (r->depth < NESTING_MAX)
		r->open[r->depth] = (struct bracket){ opener, r->line };
	r->depth++;
	buf_add_slice(r->out, take(r, 1));
}

static void copy_closer(struct rewriter *r, uint8_t closer)
{
	if (closer != '}' && r->last == ',')
		r->out->data[r->last_at] = ' ';
	if (r->depth == 0)
		suspect(r, r->line, "this bracket closes nothing");
	else
		r->depth--;
	buf_add_slice(r->out, take(r, 1));
}

/* The innermost open bracket; NULL: none, or one too deep to be tracked. */
static const struct bracket *innermost(const struct rewriter *r)
{
	return r->depth > 0 && r->depth <= NESTING_MAX ? &r->open[r->depth - 1]
						       : NULL;
}

/* Copies one token and returns what `last` shall be. */
static uint8_t copy_token(struct rewriter *r)
{
	const struct bracket *bracket = innermost(r);
	bool in_list = bracket && bracket->opener != '{';
	uint8_t first = r->in.data[0];

	if (is_one_of(first, "{[(")) {
		copy_opener(r, first);
	} else if (is_one_of(first, "}])")) {
		copy_closer(r, first);
	} else if (is_one_of(first, "=:;,")) {
		if (first == ':' && r->last == ']')
			suspect(r, r->line, "an IPv6 address needs quotes");
		buf_add_slice(r->out, take(r, 1));
	} else if (first == '"') {
		copy_string(r);
		return 'v';
	} else if (first == '\'') {
		copy_single_quoted(r);
		return 'v';
	} else if (in_list || is_one_of(r->last, "=:")) {
		copy_value(r, in_list);
		return 'v';
	} else {
		copy_name(r);
		return 'n';
	}
	return first;
}

void config_text_unify_lines(struct slice text, struct buf *out)
{
	size_t returns = 0;

	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '\r') {
			returns++;
			continue;
		}
		for (; returns > 0 && text.data[i] != '\n'; returns--)
			buf_add_octet(out, '\n');
		returns = 0;
		buf_add_octet(out, text.data[i]);
	}
}

void config_text_rewrite(struct slice text, struct buf *out,
			 struct config_hint *hint_r)
{
	struct rewriter r = {
		.in = text,
		.out = out,
		.hint = hint_r,
		.line = 1,
	};
	const struct bracket *unclosed;

	*hint_r = (struct config_hint){ 0 };
	while (r.in.len > 0) {
		size_t filler = filler_length(&r);
		size_t at = out->len;

		if (filler > 0) {
			buf_add_slice(out, take(&r, filler));
			continue;
		}
		r.last = copy_token(&r);
		r.last_line = r.line;
		r.last_at = at;
	}
	unclosed = innermost(&r);
	if (unclosed)
		suspect(&r, unclosed->line, "this bracket is not closed");
	/* libconfig 1.5 refuses a comment on a last line without its end. */
	buf_add_octet(out, '\n');
}

void config_text_unit(struct slice text, bool size, struct buf *out)
{
	/* The unit, then its other spellings; "M" could also mean months. */
	static const char *const sizes[] = { "K k kb kib", "M m mb mib",
					     "G g gb gib", "T t tb tib", NULL };
	static const char *const durations[] = { "ms msec msecs",
						 "s sec secs second seconds",
						 "m min mins minute minutes",
						 "h hour hours",
						 "d day days",
						 NULL };
	size_t digits = 0;
	struct slice unit;

	while (digits < text.len && is_one_of(text.data[digits], "0123456789"))
		digits++;
	unit = slice_trim(slice_from(text, digits));
	for (const char *const *row = size ? sizes : durations; *row; row++) {
		struct slice others = slice_str(*row);
		struct slice name = slice_cut(&others, ' ');

		while (others.len > 0)
			if (slice_eq_nocase(unit, slice_cut(&others, ' ')))
				unit = name;
	}
	buf_add_slice(out, slice_first(text, digits));
	buf_add_slice(out, unit);
}

struct slice config_text_line(struct slice text, unsigned number)
{
	struct slice line = SLICE_NONE;

	for (unsigned i = 0; i < number; i++)
		line = slice_cut(&text, '\n');
	slice_cut_end(&line, '\r');
	return slice_trim(line);
}
