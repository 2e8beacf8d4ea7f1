/*
 * Splits JSON text (json_split.h).
 */
#include "backup/json_split.h"

#include <jansson.h>

static bool is_space(uint8_t byte)
{
	return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

static void skip_space(struct slice *text)
{
	while (text->len > 0 && is_space(text->data[0]))
		*text = slice_from(*text, 1);
}

static bool take_byte(struct slice *text, uint8_t byte)
{
	skip_space(text);
	if (text->len == 0 || text->data[0] != byte)
		return false;
	*text = slice_from(*text, 1);
	return true;
}

/* The offset of the delimiter after the first value; 0: there is none. */
static size_t value_end(struct slice text)
{
	size_t depth = 0;

	for (size_t at = 0; at < text.len; at++) {
		uint8_t byte = text.data[at];

		if (byte == '"') {
			while (++at < text.len && text.data[at] != '"')
				if (text.data[at] == '\\')
					at++;
		} else if (byte == '[' || byte == '{') {
			depth++;
		} else if (byte == ']' || byte == '}') {
			if (depth == 0)
				return at;
			depth--;
		} else if (depth == 0 &&
			   (byte == ',' || byte == ':' || is_space(byte))) {
			return at;
		}
	}
	return 0;
}

static bool take_value(struct slice *text, struct slice *value_r)
{
	skip_space(text);
	*value_r = slice_first(*text, value_end(*text));
	*text = slice_from(*text, value_r->len);
	return value_r->len > 0;
}

struct split split_of(struct slice text)
{
	if (take_byte(&text, '{'))
		return (struct split){ .rest = text, .close = '}' };
	if (take_byte(&text, '['))
		return (struct split){ .rest = text, .close = ']' };
	return (struct split){ 0 };
}

bool split_next(struct split *split)
{
	struct slice text = split->rest;

	split->rest = SLICE_NONE;
	if (take_byte(&text, split->close)) {
		split->complete = true;
		return false;
	}
	if (text.len == 0 || (split->begun && !take_byte(&text, ',')))
		return false;
	if (split->close == '}' &&
	    !(take_value(&text, &split->key) && take_byte(&text, ':')))
		return false;
	if (!take_value(&text, &split->value))
		return false;
	split->begun = true;
	split->rest = text;
	return true;
}

bool split_key_is(const struct split *split, const char *key)
{
	size_t len = strlen(key);

	return split->key.len == len + 2 &&
	       memcmp(split->key.data + 1, key, len) == 0;
}

struct slice split_find(struct slice object, const char *key)
{
	for (struct split split = split_of(object); split_next(&split);)
		if (split_key_is(&split, key))
			return split.value;
	return SLICE_NONE;
}

uint64_t split_number(struct slice value)
{
	bool negative = take_byte(&value, '-');
	uint64_t number;

	if (!slice_to_u64(value, UINT64_MAX, &number))
		return 0;
	return negative ? 0 - number : number;
}

/* Printable ASCII without escapes. */
static bool is_plain(struct slice text)
{
	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] < ' ' || text.data[i] > '~' ||
		    text.data[i] == '\\')
			return false;
	return true;
}

const char *split_string(struct slice value, struct buf *scratch)
{
	json_t *string;

	buf_clear(scratch);
	if (value.len < 2 || value.data[0] != '"')
		return buf_cstr(scratch);
	if (is_plain(value)) {
		buf_add(scratch, value.data + 1, value.len - 2);
		return buf_cstr(scratch);
	}
	string = json_loadb((const char *)value.data, value.len,
			    JSON_DECODE_ANY, NULL);
	if (json_is_string(string))
		buf_add_str(scratch, json_string_value(string));
	json_decref(string);
	return buf_cstr(scratch);
}
