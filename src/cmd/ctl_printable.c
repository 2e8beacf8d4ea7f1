/*
 * Escapes control characters in answers of the daemon (base/text/printable.h).
 */
#include "cmd/ctl_printable.h"

#include <string.h>

#include "base/text/printable.h"

/* The daemon formats these values itself, as pages of many lines. */
static bool is_page(const char *key)
{
	return strcmp(key, "page") == 0 || strcmp(key, "routes") == 0;
}

static json_t *copy_string(const json_t *value, bool keep_lines)
{
	struct slice rest =
		slice_of(json_string_value(value), json_string_length(value));
	struct buf text = { 0 };
	json_t *copy;

	while (keep_lines && slice_find(rest, '\n') < rest.len) {
		printable_add(slice_cut(&rest, '\n'), &text);
		buf_add_octet(&text, '\n');
	}
	printable_add(rest, &text);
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
		json_object_set_new(copy, buf_cstr(&name),
				    is_page(key) && json_is_string(member)
					    ? copy_string(member, true)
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
		return copy_string(value, false);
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
