/*
 * Framing of server responses: where they end, and their first words.
 */
#include "imap/response.h"

#include "base/panic.h"

/* ---- first words ---- */

bool imap_response_is(const struct imap_response *response, const char *name)
{
	return slice_eq_nocase(response->name, slice_str(name));
}

bool imap_response_has_code(const struct imap_response *response,
			    const char *code)
{
	return slice_eq_nocase(response->code, slice_str(code));
}

static void split_status(struct imap_response *response)
{
	static const char *const names[] = {
		[IMAP_OK] = "OK",           [IMAP_NO] = "NO",
		[IMAP_BAD] = "BAD",         [IMAP_BYE] = "BYE",
		[IMAP_PREAUTH] = "PREAUTH",
	};
	struct slice text = response->args;
	size_t close;

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (imap_response_is(response, names[i])) {
			response->has_status = true;
			response->status = (enum imap_status_word)i;
		}
	}
	if (!response->has_status)
		return;
	close = slice_find(text, ']');
	if (close < text.len && text.data[0] == '[') {
		response->code_args = slice_from(slice_first(text, close), 1);
		response->code = slice_cut(&response->code_args, ' ');
		text = slice_from(text, close + 1);
	}
	response->text = slice_trim(text);
}

bool imap_response_split(struct slice text, struct imap_response *response_r)
{
	struct imap_response *response = response_r;
	struct slice first;
	uint64_t number;

	*response = (struct imap_response){ .raw = text };
	if (text.len == 0)
		return false;
	if (text.data[0] == '+') {
		response->kind = IMAP_RESPONSE_CONTINUE;
		response->args = slice_trim(slice_from(text, 1));
		response->text = response->args;
		return true;
	}
	first = slice_cut(&text, ' ');
	response->name = slice_cut(&text, ' ');
	if (!slice_eq(first, SLICE_LIT("*"))) {
		response->tag = first;
	} else {
		response->kind = IMAP_RESPONSE_UNTAGGED;
		if (slice_to_u64(response->name, UINT32_MAX, &number)) {
			response->numbered = true;
			response->number = (uint32_t)number;
			response->name = slice_cut(&text, ' ');
		}
	}
	response->args = text;
	if (!response->numbered)
		split_status(response);
	if (response->kind == IMAP_RESPONSE_UNTAGGED)
		return response->name.len > 0;
	return first.len > 0 && response->has_status &&
	       response->status != IMAP_BYE && response->status != IMAP_PREAUTH;
}

/* ---- the framer ---- */

struct slice imap_framer_head(const struct imap_framer *framer)
{
	struct slice head = slice_of(framer->head, framer->head_len);

	(void)slice_cut_end(&head, '\r');
	return head;
}

/* Keeps the start of the response and the end of the line. */
static void remember(struct imap_framer *framer, struct slice text)
{
	if (!framer->continued) {
		struct slice head = slice_first(text, sizeof(framer->head) -
							      framer->head_len);

		memcpy(framer->head + framer->head_len, head.data, head.len);
		framer->head_len += (uint8_t)head.len;
	}
	literal_tail_add(&framer->tail, text);
}

/* Servers repeat what clients sent in their texts, so "{5}" can end one. */
static bool may_have_literals(const struct imap_framer *framer)
{
	struct imap_response response;

	return imap_response_split(imap_framer_head(framer), &response) &&
	       response.kind == IMAP_RESPONSE_UNTAGGED && !response.has_status;
}

static enum imap_frame end_line(struct imap_framer *framer)
{
	struct literal literal;

	if (literal_tail_end(&framer->tail, &literal) &&
	    literal.size != UINT64_MAX && may_have_literals(framer)) {
		framer->continued = true;
		framer->literal_left = literal.size;
		return IMAP_FRAME_ANNOUNCE;
	}
	framer->inside = false;
	return IMAP_FRAME_END;
}

enum imap_frame imap_framer_next(struct imap_framer *framer, struct slice *in,
				 struct slice *piece_r)
{
	size_t len;

	MUST(in->len > 0);
	if (framer->literal_left > 0) {
		len = framer->literal_left < in->len
			      ? (size_t)framer->literal_left
			      : in->len;
		framer->literal_left -= len;
		*piece_r = slice_first(*in, len);
		*in = slice_from(*in, len);
		return IMAP_FRAME_LITERAL;
	}
	if (!framer->inside) {
		framer->inside = true;
		framer->continued = false;
		framer->head_len = 0;
	}
	len = slice_find(*in, '\n');
	remember(framer, slice_first(*in, len));
	*piece_r = slice_first(*in, len + 1);
	*in = slice_from(*in, piece_r->len);
	return len < piece_r->len ? end_line(framer) : IMAP_FRAME_TEXT;
}

/* ---- the reader ---- */

void imap_reader_fini(struct imap_reader *reader)
{
	buf_fini(&reader->text);
	arena_fini(&reader->arena);
}

static struct slice without_line_end(struct slice text)
{
	(void)slice_cut_end(&text, '\n');
	(void)slice_cut_end(&text, '\r');
	return text;
}

/* Returns whether the literal that was just announced is streamed. */
static bool begin_literal(struct imap_reader *reader)
{
	struct slice text = without_line_end(buf_slice(&reader->text));
	struct imap_response *response = &reader->response;
	struct literal literal;

	reader->streaming = imap_response_split(text, response) &&
			    imap_response_is(response, "FETCH") &&
			    literal_cut(&text, &literal);
	if (!reader->streaming)
		return false;
	reader->text.len = text.len;
	buf_add_str(&reader->text, "{}");
	reader->literal_size = reader->framer.literal_left;
	(void)imap_response_split(buf_slice(&reader->text), response);
	return true;
}

enum imap_read imap_reader_next(struct imap_reader *reader, struct slice *in,
				size_t max)
{
	while (in->len > 0) {
		enum imap_frame kind;
		struct slice piece;

		if (imap_framer_at_boundary(&reader->framer)) {
			buf_clear(&reader->text);
			arena_clear(&reader->arena);
		}
		kind = imap_framer_next(&reader->framer, in, &piece);
		if (kind == IMAP_FRAME_LITERAL && reader->streaming) {
			reader->data = piece;
			return IMAP_READ_DATA;
		}
		if (reader->text.len + piece.len > max)
			return IMAP_READ_TOO_LONG;
		buf_add_slice(&reader->text, piece);
		if (kind == IMAP_FRAME_ANNOUNCE && begin_literal(reader))
			return IMAP_READ_LITERAL;
		if (kind != IMAP_FRAME_END)
			continue;
		piece = without_line_end(buf_slice(&reader->text));
		return imap_response_split(piece, &reader->response)
			       ? IMAP_READ_RESPONSE
			       : IMAP_READ_MALFORMED;
	}
	return IMAP_READ_MORE;
}
