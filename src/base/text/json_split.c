/*
 * Splitting an array out of lines of JSON (json_split.h).
 */
#include "base/text/json_split.h"

static void track_nesting(struct json_split *split, uint8_t byte)
{
	if (split->escaped)
		split->escaped = false;
	else if (byte == '"')
		split->in_string = !split->in_string;
	else if (split->in_string)
		split->escaped = byte == '\\';
	else if (byte == '[' || byte == '{')
		split->depth++;
	else if ((byte == ']' || byte == '}') && split->depth > 0)
		split->depth--;
}

static bool is_at_item_depth(const struct json_split *split)
{
	return !split->in_string && split->depth == split->item_depth;
}

static enum json_split_event end_line(struct json_split *split)
{
	bool is_cut = split->in_array;

	split->depth = 0;
	split->in_array = false;
	split->in_string = false;
	split->escaped = false;
	return is_cut ? JSON_SPLIT_CUT : JSON_SPLIT_LINE;
}

static enum json_split_event take_byte(struct json_split *split,
				       struct slice *in)
{
	uint8_t byte = in->data[0];
	bool at_border = split->in_array && is_at_item_depth(split);

	/* The bracket stays in the input for the next call. */
	if (at_border && byte == ']' && split->item.len > 0)
		return JSON_SPLIT_ITEM;
	*in = slice_from(*in, 1);
	if (byte == '\n')
		return end_line(split);
	if (at_border && byte == ',')
		return JSON_SPLIT_ITEM;
	if (at_border && byte == ']')
		split->in_array = false;
	track_nesting(split, byte);
	buf_add_octet(split->in_array ? &split->item : &split->line, byte);
	if (byte == '[' && is_at_item_depth(split) &&
	    slice_has_prefix(buf_slice(&split->line), split->prefix) &&
	    slice_has_suffix(buf_slice(&split->line), split->opener))
		split->in_array = true;
	return JSON_SPLIT_MORE;
}

enum json_split_event json_split_next(struct json_split *split,
				      struct slice *in)
{
	if (split->last != JSON_SPLIT_MORE)
		buf_clear(&split->item);
	if (split->last == JSON_SPLIT_LINE || split->last == JSON_SPLIT_CUT)
		buf_clear(&split->line);
	split->last = JSON_SPLIT_MORE;
	while (in->len > 0 && split->last == JSON_SPLIT_MORE)
		split->last = take_byte(split, in);
	return split->last;
}

void json_split_fini(struct json_split *split)
{
	buf_fini(&split->line);
	buf_fini(&split->item);
}
