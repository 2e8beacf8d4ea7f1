/*
 * The parser of check_list.h.
 */
#include "cluster/plan/check_list.h"

#include "base/text/ascii.h"
#include "base/text/printable.h"

#define DIGITS_MAX 18 /* on each side of the point, so that int64_t fits */

void check_file_clean(struct buf *file)
{
	for (size_t i = 0; i < file->len; i++) {
		i += printable_span(slice_from(buf_slice(file), i));
		if (i < file->len && file->data[i] != '\n')
			file->data[i] =
				ascii_is_space(file->data[i]) ? ' ' : '?';
	}
}

static struct slice cut_word(struct slice *text)
{
	*text = slice_trim(*text);
	return slice_cut(text, ' ');
}

bool check_figure_next(struct slice *figures, struct slice *key_r,
		       struct slice *number_r)
{
	*number_r = cut_word(figures);
	if (number_r->len == 0)
		return false;
	*key_r = slice_cut(number_r, '=');
	return true;
}

static bool is_name(struct slice text)
{
	return ascii_is_name(text, "-_.") && text.len <= CHECK_NAME_MAX;
}

static bool cut_digits(struct slice *text)
{
	size_t count = ascii_cut(text, ascii_is_digit).len;

	return count > 0 && count <= DIGITS_MAX;
}

static bool are_figures(struct slice figures)
{
	struct slice key, number;

	while (check_figure_next(&figures, &key, &number)) {
		(void)slice_cut_start(&number, '-');
		if (!is_name(key) || !cut_digits(&number) ||
		    (slice_cut_start(&number, '.') && !cut_digits(&number)) ||
		    number.len > 0)
			return false;
	}
	return true;
}

static const char *parse_line(struct slice line, struct check_result *result_r)
{
	static const char *const states[] = { "OK", "WARNING", "CRITICAL" };
	size_t bar;

	if (printable_span(line) < line.len)
		return "has a control character";
	result_r->name = cut_word(&line);
	if (!is_name(result_r->name))
		return "needs a name of at most 32 letters, digits, '-', '_' "
		       "and '.'";
	result_r->state = (enum check_state)slice_index_nocase(
		cut_word(&line), states, CHECK_STATES);
	if (result_r->state >= CHECK_STATES)
		return "needs OK, WARNING or CRITICAL after the name";
	bar = line.len;
	while (bar > 0 && line.data[bar - 1] != '|')
		bar--;
	result_r->text = slice_trim(bar ? slice_first(line, bar - 1) : line);
	result_r->figures = bar ? slice_from(line, bar) : SLICE_NONE;
	return are_figures(result_r->figures)
		       ? NULL
		       : "needs key=number after its last '|'";
}

const char *check_list_parse(struct slice file, struct check_list *list_r)
{
	list_r->count = 0;
	for (list_r->line = 1; file.len > 0; list_r->line++) {
		struct slice line = slice_trim(slice_cut(&file, '\n'));
		struct check_result result;
		const char *fault;

		if (line.len == 0)
			continue;
		fault = parse_line(line, &result);
		if (fault)
			return fault;
		for (size_t i = 0; i < list_r->count; i++)
			if (slice_eq(list_r->items[i].name, result.name))
				return "repeats a name";
		if (list_r->count == CHECKS_MAX)
			return "exceeds the limit of 32 checks";
		list_r->items[list_r->count++] = result;
	}
	return NULL;
}
