/*
 * Classes of ASCII characters, and tests of texts for them.
 *
 * Unlike <ctype.h> nothing depends on the locale, so apply may use all of it.
 * A `set` is a C string of characters. NUL is in no set.
 */
#ifndef BASE_ASCII_H
#define BASE_ASCII_H

#include "base/buf.h"
#include "base/slice.h"

/* ---- characters ---- */

static inline uint8_t ascii_lower(uint8_t c)
{
	return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

static inline uint8_t ascii_upper(uint8_t c)
{
	return c >= 'a' && c <= 'z' ? (uint8_t)(c - 'a' + 'A') : c;
}

static inline bool ascii_is_digit(uint8_t c)
{
	return c >= '0' && c <= '9';
}

static inline bool ascii_is_letter(uint8_t c)
{
	return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

static inline bool ascii_is_alnum(uint8_t c)
{
	return ascii_is_letter(c) || ascii_is_digit(c);
}

/* VCHAR of RFC 5234. */
static inline bool ascii_is_visible(uint8_t c)
{
	return c > ' ' && c <= '~';
}

static inline bool ascii_is_printable(uint8_t c)
{
	return c >= ' ' && c <= '~';
}

static inline bool ascii_is_control(uint8_t c)
{
	return c < ' ' || c == 0x7f;
}

static inline bool ascii_is_blank(uint8_t c)
{
	return c == ' ' || c == '\t';
}

/* A blank or a part of a line end. */
static inline bool ascii_is_space(uint8_t c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static inline bool ascii_is_one_of(uint8_t c, const char *set)
{
	return c != '\0' && strchr(set, c) != NULL;
}

/* Of either case; -1 if `c` is no hexadecimal digit. */
static inline int ascii_hex_value(uint8_t c)
{
	if (ascii_is_digit(c))
		return c - '0';
	return (c | 0x20) >= 'a' && (c | 0x20) <= 'f' ? (c | 0x20) - 'a' + 10
						      : -1;
}

/* ---- texts ---- */

typedef bool ascii_class(uint8_t c);

/* The length of the longest prefix that is in the class. */
static inline size_t ascii_span(struct slice text, ascii_class *is_in)
{
	size_t len = 0;

	while (len < text.len && is_in(text.data[len]))
		len++;
	return len;
}

/* Returns that prefix, and moves `*text` past it. */
static inline struct slice ascii_cut(struct slice *text, ascii_class *is_in)
{
	struct slice prefix = slice_first(*text, ascii_span(*text, is_in));

	*text = slice_from(*text, prefix.len);
	return prefix;
}

/* True for an empty text. */
static inline bool ascii_all(struct slice text, ascii_class *is_in)
{
	return ascii_span(text, is_in) == text.len;
}

bool ascii_has_control(struct slice text);

/* As strspn and strcspn. */
size_t ascii_span_of(struct slice text, const char *set);
size_t ascii_span_until(struct slice text, const char *set);

static inline bool ascii_has_only(struct slice text, const char *set)
{
	return ascii_span_of(text, set) == text.len;
}

static inline bool ascii_has_any(struct slice text, const char *set)
{
	return ascii_span_until(text, set) < text.len;
}

/* Not empty, and made of letters, digits and the set `also`. */
bool ascii_is_name(struct slice text, const char *also);

/* Not empty, and made of visible characters outside the set `except`. */
bool ascii_is_word(struct slice text, const char *except);

/* Equal to `form`, in which "0" stands for any digit: "0000-00-00". */
bool ascii_has_form(struct slice text, const char *form);

/* One to 16 hexadecimal digits in lower case, as "%x" writes them. */
bool ascii_hex_number(struct slice text, uint64_t *value_r);

/* Appends `text` with its ASCII letters in lower case. */
void ascii_add_lower(struct slice text, struct buf *out);

/* Appends `text` in double quotes, with a backslash before " and \. */
void ascii_add_quoted(struct slice text, struct buf *out);

#endif
