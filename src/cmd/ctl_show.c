/*
 * Results as text, from templates and columns (ctl_show.h).
 */
#include "cmd/ctl_show.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/text/units.h"
#include "cmd/ctl_time.h"

/* ---- templates ---- */

static void add_list(const json_t *list, struct slice separator,
		     struct buf *out)
{
	const json_t *item;

	FIELD_EACH (list, item) {
		if (item_at > 0)
			buf_add_slice(out, separator);
		buf_add_slice(out, field_slice(item));
	}
}

/* `words` is what stands between the braces. False: the value is absent. */
static bool add_value(const json_t *object, struct slice words, struct buf *out)
{
	struct slice key = slice_cut(&words, '|');
	struct slice first = slice_cut(&words, '|');
	struct slice kind = slice_first(key, slice_find(key, ':') + 1);
	const json_t *value;
	uint64_t number;

	if (key.data[0] == '#' || key.data[0] == '?')
		kind = slice_first(key, 1);
	else if (kind.len == key.len)
		kind.len = 0;
	value = json_object_getn(object, (const char *)key.data + kind.len,
				 key.len - kind.len);
	number = (uint64_t)json_integer_value(value);
	if (slice_eq(kind, SLICE_LIT("?"))) {
		buf_add_slice(out, json_is_true(value) ? first : words);
		return true;
	}
	if (slice_eq(kind, SLICE_LIT("list:"))) {
		add_list(value, first.len > 0 ? first : SLICE_LIT(", "), out);
		return json_array_size(value) > 0;
	}
	if (kind.len == 0) {
		buf_add_slice(out, field_slice(value));
		return json_string_length(value) > 0;
	}
	if (slice_eq(kind, SLICE_LIT("size:")))
		units_format_size(number, out);
	else if (slice_eq(kind, SLICE_LIT("time:")))
		ctl_time_format(number, out);
	else if (slice_eq(kind, SLICE_LIT("minute:")))
		ctl_time_format_minute(number, out);
	else if (first.len == 0)
		buf_add_u64(out, number);
	else
		buf_printf(out, "%" PRIu64 " %.*s", number,
			   SLICE_FMT(number == 1 ? first : words));
	return json_is_integer(value);
}

bool ctl_expand(const json_t *object, const char *form, struct buf *out)
{
	struct slice rest = slice_str(form);
	bool complete = true;

	while (rest.len > 0) {
		buf_add_slice(out, slice_cut(&rest, '{'));
		if (rest.len > 0)
			complete &=
				add_value(object, slice_cut(&rest, '}'), out);
	}
	return complete;
}

static void print_and_free(struct buf *text)
{
	fputs(buf_cstr(text), stdout);
	buf_fini(text);
}

void ctl_show(const json_t *object, const char *form)
{
	struct buf text = { 0 };

	(void)ctl_expand(object, form, &text);
	print_and_free(&text);
}

/* ---- tables ---- */

void ctl_table_begin(struct table *table, const struct ctl_column *columns)
{
	for (; columns->text || columns->format; columns++)
		table_add_column(table, columns->heading, columns->width,
				 columns->fit);
	table_end_row(table);
}

void ctl_table_add(struct table *table, const struct ctl_column *columns,
		   const json_t *item)
{
	struct buf text = { 0 };

	for (; columns->text || columns->format; columns++) {
		buf_clear(&text);
		if (columns->format) {
			columns->format(item, &text);
		} else if (!ctl_expand(item, columns->text, &text) &&
			   (columns->if_none || columns->optional)) {
			buf_clear(&text);
			buf_add_str(&text,
				    columns->if_none ? columns->if_none : "");
		}
		if (columns->optional && text.len == 0)
			break;
		buf_add_slice(table_cell(table), buf_slice(&text));
	}
	table_end_row(table);
	buf_fini(&text);
}

void ctl_table_print(struct table *table)
{
	struct buf text = { 0 };

	table_flush(table, &text);
	print_and_free(&text);
}

void ctl_show_table(const json_t *object, const char *key,
		    const struct ctl_column *columns)
{
	struct table table = { 0 };
	const json_t *item;

	ctl_table_begin(&table, columns);
	FIELD_EACH (json_object_get(object, key), item)
		ctl_table_add(&table, columns, item);
	ctl_table_print(&table);
}
