/*
 * Escapes control characters in answers of the daemon (base/text/printable.h).
 */
#include "cmd/ctl_printable.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/text/printable.h"
#include "server/core/json/json_fields.h"

/* The daemon formats these values itself, as pages of many lines. */
static bool is_page(struct slice key)
{
	return slice_eq(key, SLICE_LIT("page")) ||
	       slice_eq(key, SLICE_LIT("routes"));
}

void ctl_printable_add(struct slice key, const json_t *string, struct buf *out)
{
	struct slice rest = field_slice(string);

	while (is_page(key) && slice_find(rest, '\n') < rest.len) {
		printable_add(slice_cut(&rest, '\n'), out);
		buf_add_octet(out, '\n');
	}
	printable_add(rest, out);
}

static json_t *copy_string(const json_t *value, struct slice key)
{
	struct buf text = { 0 };
	json_t *copy;

	ctl_printable_add(key, value, &text);
	copy = json_string(buf_cstr(&text));
	buf_fini(&text);
	return copy;
}

static json_t *copy_object(json_t *value)
{
	json_t *copy = json_object();
	struct buf name = { 0 };
	const char *key;
	json_t *member;

	json_object_foreach(value, key, member)
	{
		buf_clear(&name);
		printable_add(slice_str(key), &name);
		json_object_set_new(
			copy, buf_cstr(&name),
			json_is_string(member)
				? copy_string(member, slice_str(key))
				: ctl_printable_copy(member));
	}
	buf_fini(&name);
	return copy;
}

/* The depth of the recursion is bounded by jansson's parser. */
json_t *ctl_printable_copy(json_t *value)
{
	json_t *copy;

	if (json_is_string(value))
		return copy_string(value, SLICE_NONE);
	if (json_is_object(value))
		return copy_object(value);
	if (!json_is_array(value))
		return json_incref(value);
	copy = json_array();
	for (size_t i = 0; i < json_array_size(value); i++)
		json_array_append_new(
			copy, ctl_printable_copy(json_array_get(value, i)));
	return copy;
}

void ctl_printable_put(struct slice text, FILE *to)
{
	struct buf shown = { 0 };

	printable_add(text, &shown);
	fputs(buf_cstr(&shown), to);
	buf_fini(&shown);
}

static void put_line(FILE *to, const char *fmt, va_list args) printf_like(2, 0);

static void put_line(FILE *to, const char *fmt, va_list args)
{
	struct buf text = { 0 };

	buf_vprintf(&text, fmt, args);
	ctl_printable_put(buf_slice(&text), to);
	fputc('\n', to);
	buf_fini(&text);
}

void ctl_put_line(FILE *to, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	put_line(to, fmt, args);
	va_end(args);
}

bool tell(const char *fmt, ...)
{
	va_list args;

	if (isatty(STDERR_FILENO))
		fputs("\r\033[K", stderr); /* erases a progress bar */
	fputs("murderctl: ", stderr);
	va_start(args, fmt);
	put_line(stderr, fmt, args);
	va_end(args);
	return false;
}

bool tell_errno(const char *verb, const char *path)
{
	return tell("cannot %s %s: %s", verb, path, strerror(errno));
}

void ctl_put_text(struct slice text, FILE *to)
{
	size_t start = 0;

	for (size_t i = 0; i < text.len; i++) {
		uint8_t byte = text.data[i];

		if (byte != '\r' && byte != '\n' && byte != '\t')
			continue;
		ctl_printable_put(slice_of(text.data + start, i - start), to);
		if (byte != '\r')
			fputc(byte, to);
		start = i + 1;
	}
	ctl_printable_put(slice_from(text, start), to);
}

bool ctl_printable_json(const json_t *value, FILE *to)
{
	struct buf text = { 0 };
	struct buf line = { 0 };
	bool good = json_dump_callback(value, buf_add_piece, &text,
				       JSON_COMPACT) == 0;

	printable_add_json(buf_slice(&text), &line);
	buf_add_octet(&line, '\n');
	good = fwrite(line.data, line.len, 1, to) == 1 && good;
	buf_fini(&text);
	buf_fini(&line);
	return good;
}
