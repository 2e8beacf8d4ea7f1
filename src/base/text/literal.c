/*
 * An announcement is read from its end: whatever stands before it may be text
 * that is wrong.
 *
 * Failures: a text that is too long ends the connection, as nobody knows where
 * the next one begins.
 */
#include "base/text/literal.h"

#include "base/compare.h"

/* Cuts decimal digits off the end. */
static bool cut_digits(struct slice *line, uint64_t *number_r)
{
	size_t begin = line->len;

	while (begin > 0 && line->data[begin - 1] >= '0' &&
	       line->data[begin - 1] <= '9')
		begin--;
	if (begin == line->len)
		return false;
	if (!slice_to_u64(slice_from(*line, begin), INT64_MAX, number_r))
		*number_r = UINT64_MAX;
	line->len = begin;
	return true;
}

bool literal_cut(struct slice *line, struct literal *literal_r)
{
	struct slice rest = *line;

	if (!slice_cut_end(&rest, '}'))
		return false;
	literal_r->sync = !slice_cut_end(&rest, '+');
	if (!cut_digits(&rest, &literal_r->size) || !slice_cut_end(&rest, '{'))
		return false;
	literal_r->literal8 = slice_cut_end(&rest, '~');
	*line = rest;
	return true;
}

void literal_tail_add(struct literal_tail *tail, struct slice piece)
{
	size_t added = min_size(piece.len, sizeof(tail->bytes));
	size_t kept = min_size(tail->len, sizeof(tail->bytes) - added);

	if (added == 0)
		return;
	memmove(tail->bytes, tail->bytes + tail->len - kept, kept);
	memcpy(tail->bytes + kept, piece.data + piece.len - added, added);
	tail->len = (uint8_t)(kept + added);
}

bool literal_tail_end(struct literal_tail *tail, struct literal *literal_r)
{
	struct slice line = slice_of(tail->bytes, tail->len);

	tail->len = 0;
	(void)slice_cut_end(&line, '\r');
	return literal_cut(&line, literal_r);
}

/* ---- whole texts ---- */

void literal_frame_clear(struct literal_frame *frame)
{
	buf_fini(&frame->text); /* an idle session holds no memory here */
	frame->line_at = 0;
	frame->left = 0;
}

void literal_frame_fini(struct literal_frame *frame)
{
	buf_fini(&frame->text);
}

static void take_literal(struct literal_frame *frame, struct slice *in)
{
	size_t len = frame->left < in->len ? (size_t)frame->left : in->len;

	buf_add_slice(&frame->text, slice_first(*in, len));
	*in = slice_from(*in, len);
	frame->left -= len;
}

/* A line has ended; perhaps the command has not. */
static enum literal_feed line_end(struct literal_frame *frame, size_t max)
{
	struct slice line;
	struct literal literal;

	if (frame->text.len > frame->line_at &&
	    frame->text.data[frame->text.len - 1] == '\r')
		frame->text.len--;
	line = slice_from(buf_slice(&frame->text), frame->line_at);
	if (!literal_cut(&line, &literal))
		return LITERAL_FEED_DONE;
	buf_add_octet(&frame->text, '\n');
	if (literal.size > max || frame->text.len + literal.size > max)
		return LITERAL_FEED_TOO_LONG;
	frame->left = literal.size;
	frame->line_at = frame->text.len + (size_t)literal.size;
	return literal.sync ? LITERAL_FEED_GO_AHEAD : LITERAL_FEED_MORE;
}

static enum literal_feed take_line(struct literal_frame *frame,
				   struct slice *in, size_t max)
{
	size_t at = slice_find(*in, '\n');
	bool whole = at < in->len;

	if (frame->text.len + at > max)
		return LITERAL_FEED_TOO_LONG;
	buf_add_slice(&frame->text, slice_first(*in, at));
	*in = slice_from(*in, whole ? at + 1 : at);
	return whole ? line_end(frame, max) : LITERAL_FEED_MORE;
}

enum literal_feed literal_frame_feed(struct literal_frame *frame,
				     struct slice *in, size_t max)
{
	enum literal_feed event = LITERAL_FEED_MORE;

	while (in->len > 0 && event == LITERAL_FEED_MORE) {
		if (frame->left > 0)
			take_literal(frame, in);
		else
			event = take_line(frame, in, max);
	}
	return event;
}

/* After the first quote. */
static bool take_quoted(struct slice *text, struct arena *arena,
			struct slice *string_r)
{
	size_t end = 0;
	size_t len = 0;
	uint8_t *copy;

	while (end < text->len && text->data[end] != '"' &&
	       text->data[end] != '\n')
		end += text->data[end] == '\\' ? 2 : 1;
	if (end >= text->len || text->data[end] != '"')
		return false;
	*string_r = slice_first(*text, end);
	*text = slice_from(*text, end + 1);
	if (!slice_has(*string_r, '\\'))
		return true;
	copy = arena_alloc(arena, end);
	for (size_t i = 0; i < end; i++) {
		if (string_r->data[i] == '\\')
			i++;
		copy[len++] = string_r->data[i];
	}
	*string_r = slice_of(copy, len);
	return true;
}

bool literal_take_string(struct slice *text, struct arena *arena,
			 struct slice *string_r)
{
	struct literal literal;
	struct slice marker;

	if (slice_cut_start(text, '"'))
		return take_quoted(text, arena, string_r);
	if (!slice_has(*text, '\n'))
		return false;
	marker = slice_cut(text, '\n');
	if (!literal_cut(&marker, &literal) || marker.len > 0 ||
	    literal.size > text->len)
		return false;
	*string_r = slice_first(*text, (size_t)literal.size);
	*text = slice_from(*text, string_r->len);
	return true;
}
