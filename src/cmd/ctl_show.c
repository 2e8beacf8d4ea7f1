/*
 * Results as text, from templates and columns (ctl_show.h).
 */
#include "cmd/ctl_show.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/panic.h"
#include "base/text/units.h"
#include "cmd/ctl_printable.h"
#include "cmd/ctl_time.h"

#define IS(text, word) slice_eq(text, SLICE_LIT(word))

/* ---- values ---- */

static json_t *value_at(const json_t *object, struct slice path)
{
	struct slice key = slice_cut(&path, '.');
	json_t *value =
		json_object_getn(object, (const char *)key.data, key.len);

	return path.len > 0 ? value_at(value, path) : value;
}

static uint64_t number_of(const json_t *value)
{
	return json_is_array(value) ? json_array_size(value)
				    : (uint64_t)json_integer_value(value);
}

static void add_list(const json_t *list, struct slice separator,
		     struct buf *out)
{
	const json_t *item;

	FIELD_EACH (list, item) {
		if (item_at > 0)
			buf_add_slice(out, separator);
		ctl_printable_add(SLICE_NONE, item, out);
	}
}

/* Returns the "#" or "?" before a key, or the word before its colon. */
static struct slice cut_kind(struct slice *key)
{
	struct slice kind = slice_first(*key, 1);

	if (IS(kind, "#") || IS(kind, "?")) {
		*key = slice_from(*key, 1);
		return kind;
	}
	return slice_find(*key, ':') < key->len ? slice_cut(key, ':')
						: SLICE_NONE;
}

/* `words` is what stands between the braces. False: the value is absent. */
static bool add_value(const json_t *object, struct slice words, struct buf *out)
{
	struct slice key = slice_cut(&words, '|');
	struct slice first = slice_cut(&words, '|');
	struct slice kind = cut_kind(&key);
	const json_t *value = value_at(object, key);
	uint64_t number = number_of(value);
	size_t len = out->len;

	if (IS(kind, "?")) {
		buf_add_slice(out, json_is_true(value) ? first : words);
		return true;
	}
	if (kind.len == 0)
		ctl_printable_add(key, value, out);
	else if (IS(kind, "#") && first.len == 0)
		buf_add_u64(out, number);
	else if (IS(kind, "#"))
		buf_printf(out, "%" PRIu64 " %.*s", number,
			   SLICE_FMT(number == 1 ? first : words));
	else if (IS(kind, "size"))
		units_format_size(number, out);
	else if (IS(kind, "duration"))
		units_format_duration(number, out);
	else if (IS(kind, "time"))
		ctl_time_format(number, out);
	else if (IS(kind, "minute"))
		ctl_time_format_minute(number, out);
	else if (IS(kind, "seconds"))
		ctl_time_format(number * 1000, out);
	else if (IS(kind, "date"))
		ctl_time_format_zoned(number, out);
	else if (IS(kind, "list"))
		add_list(value, first.len > 0 ? first : SLICE_LIT(", "), out);
	else if (IS(kind, "json"))
		(void)json_dump_callback(value, buf_add_piece, out,
					 JSON_ENCODE_ANY);
	else
		PANIC("a template has the unknown kind %.*s", SLICE_FMT(kind));
	return value && !json_is_null(value) && out->len > len;
}

/* ---- tests ---- */

static bool is_word(const json_t *value, struct slice word)
{
	if (json_is_boolean(value))
		return json_is_true(value) ? IS(word, "true")
					   : IS(word, "false");
	return slice_eq(field_slice(value), word);
}

static bool holds(const json_t *object, struct slice test)
{
	size_t equals = slice_find(test, '='), larger = slice_find(test, '>');
	const json_t *value = value_at(
		object, slice_first(test, equals < larger ? equals : larger));
	uint64_t bound;

	if (slice_has_prefix(test, SLICE_LIT("!")))
		return !holds(object, slice_from(test, 1));
	if (slice_has_prefix(test, SLICE_LIT("has:"))) {
		value = value_at(object, slice_from(test, strlen("has:")));
		return value && !json_is_null(value);
	}
	if (equals < test.len)
		return is_word(value, slice_from(test, equals + 1));
	if (larger < test.len) {
		MUST(slice_to_u64(slice_from(test, larger + 1), UINT64_MAX,
				  &bound));
		return number_of(value) > bound;
	}
	return number_of(value) != 0 || json_is_true(value) ||
	       json_string_length(value) > 0 || json_object_size(value) > 0;
}

/* ---- templates ---- */

struct expansion {
	struct slice rest; /* of the template */
	bool is_complete;
};

/* The objects with which the branch after `tag` is shown, once for each. */
static json_t *select_objects(const json_t *object, struct slice tag)
{
	struct slice words = slice_cut(&tag, '|');
	struct slice verb = slice_cut(&words, ' ');
	json_t *value = value_at(object, words), *item;
	json_t *objects = json_array();
	const char *key;

	if (IS(verb, "each")) {
		FIELD_EACH (value, item)
			field_append(
				objects,
				json_is_object(item)
					? json_incref(item)
					: FIELDS("value", json_incref(item)));
		json_object_foreach(value, key, item)
			field_append(objects, FIELDS("key", key, "value",
						     json_incref(item)));
	} else if (IS(verb, "with") && json_is_object(value)) {
		json_array_append(objects, value);
	}
	return objects;
}

static bool all_hold(const json_t *object, struct slice tests)
{
	while (tests.len > 0)
		if (!holds(object, slice_cut(&tests, ' ')))
			return false;
	return true;
}

static struct slice expand_branch(struct expansion *expansion,
				  const json_t *object, struct buf *out);

/* Shows the branch after "with KEY" or "each KEY". False: not even once. */
static bool repeat_branch(const struct expansion *from, const json_t *object,
			  struct slice tag, struct buf *out)
{
	json_t *objects = select_objects(object, tag), *item;
	bool is_shown = json_array_size(objects) > 0;

	(void)slice_cut(&tag, '|');
	FIELD_EACH (objects, item) {
		struct expansion expansion = *from;

		if (item_at > 0)
			buf_add_slice(out, tag);
		(void)expand_branch(&expansion, item, out);
	}
	json_decref(objects);
	return is_shown;
}

/* From the tag that opens it to its {end}. At most one branch is shown. */
static void expand_section(struct expansion *expansion, const json_t *object,
			   struct slice tag, struct buf *out)
{
	while (!IS(tag, "end")) {
		struct slice tests = tag;
		struct slice verb = slice_cut(&tests, ' ');
		bool repeats = IS(verb, "with") || IS(verb, "each");
		bool is_shown =
			out &&
			(repeats ? repeat_branch(expansion, object, tag, out)
				 : all_hold(object, tests));

		MUST(tag.len > 0); /* the template lacks an {end} */
		tag = expand_branch(expansion, object,
				    is_shown && !repeats ? out : NULL);
		if (is_shown)
			out = NULL;
	}
}

/*
 * Returns the tag that ends the branch, or nothing at the end of the template.
 * Without `out`, it only passes over the text.
 */
static struct slice expand_branch(struct expansion *expansion,
				  const json_t *object, struct buf *out)
{
	while (expansion->rest.len > 0) {
		struct slice text = slice_cut(&expansion->rest, '{');
		struct slice tag = slice_cut(&expansion->rest, '}');
		struct slice verb = slice_first(tag, slice_find(tag, ' '));

		if (out)
			buf_add_slice(out, text);
		if (IS(verb, "elif") || IS(verb, "else") || IS(verb, "end"))
			return tag;
		if (verb.len < tag.len &&
		    (IS(verb, "if") || IS(verb, "with") || IS(verb, "each")))
			expand_section(expansion, object, tag, out);
		else if (out && tag.len > 0 && !add_value(object, tag, out))
			expansion->is_complete = false;
	}
	return SLICE_NONE;
}

bool ctl_expand(const json_t *object, const char *form, struct buf *out)
{
	struct expansion expansion = { slice_str(form), true };
	struct slice stray = expand_branch(&expansion, object, out);

	MUST(stray.len == 0);
	return expansion.is_complete;
}

static void print_and_free(struct buf *text, FILE *to)
{
	fputs(buf_cstr(text), to);
	buf_fini(text);
}

void ctl_show_on(FILE *to, const json_t *object, const char *form)
{
	struct buf text = { 0 };

	(void)ctl_expand(object, form, &text);
	print_and_free(&text, to);
}

void ctl_show(const json_t *object, const char *form)
{
	ctl_show_on(stdout, object, form);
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
	print_and_free(&text, stdout);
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
