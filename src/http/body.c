/*
 * The framing of request bodies (body.h).
 */
#include "http/body.h"

#include "base/text/ascii.h"

#define SIZE_DIGITS_MAX 15

unsigned http_body_begin(struct http_body *body,
			 const struct http_request *request)
{
	unsigned framings = 0;

	body->chunked = false;
	body->left = body->line_len = body->trailer_len = 0;
	for (size_t i = 0; i < request->field_count; i++) {
		const struct http_field *field = &request->fields[i];

		if (slice_eq_nocase(field->name, SLICE_LIT("Content-Length"))) {
			framings++;
			if (!slice_to_u64(field->value, INT64_MAX, &body->left))
				return 400;
		} else if (slice_eq_nocase(field->name,
					   SLICE_LIT("Transfer-Encoding"))) {
			framings++;
			body->chunked = true;
			if (!slice_eq_nocase(field->value,
					     SLICE_LIT("chunked")))
				return 501;
		}
	}
	if (framings > 1 || (body->chunked && request->minor == 0))
		return 400;
	if (body->chunked)
		body->state = HTTP_BODY_SIZE;
	else
		body->state = body->left ? HTTP_BODY_DATA : HTTP_BODY_DONE;
	return 0;
}

static bool take_size(struct http_body *body, struct slice line)
{
	struct slice digits = slice_cut(&line, ';');

	while (slice_cut_end(&digits, ' ') || slice_cut_end(&digits, '\t'))
		continue;
	if (digits.len == 0 || digits.len > SIZE_DIGITS_MAX)
		return false;
	for (size_t i = 0; i < digits.len; i++) {
		int value = ascii_hex_value(digits.data[i]);

		if (value < 0)
			return false;
		body->left = body->left * 16 + (unsigned)value;
	}
	body->state = body->left ? HTTP_BODY_DATA : HTTP_BODY_TRAILER;
	return true;
}

static bool end_line(struct http_body *body)
{
	struct slice line = slice_of(body->line, body->line_len - 1);

	body->line_len = 0;
	if (!slice_cut_end(&line, '\r') || slice_has(line, '\r'))
		return false;
	if (body->state == HTTP_BODY_SIZE)
		return take_size(body, line);
	if (body->state == HTTP_BODY_DATA_END) {
		body->state = HTTP_BODY_SIZE;
		return line.len == 0;
	}
	if (line.len == 0)
		body->state = HTTP_BODY_DONE;
	body->trailer_len += line.len;
	return body->trailer_len <= HTTP_CHUNK_LINE_MAX;
}

bool http_body_take(struct http_body *body, struct slice *in,
		    struct slice *data_r)
{
	*data_r = SLICE_NONE;
	if (body->state == HTTP_BODY_DATA) {
		*data_r = slice_first(*in, body->left < in->len
						   ? (size_t)body->left
						   : in->len);
		*in = slice_from(*in, data_r->len);
		body->left -= data_r->len;
		if (body->left == 0)
			body->state = body->chunked ? HTTP_BODY_DATA_END
						    : HTTP_BODY_DONE;
		return true;
	}
	while (in->len > 0) {
		uint8_t byte = in->data[0];

		if (body->line_len == sizeof(body->line))
			return false;
		body->line[body->line_len++] = byte;
		*in = slice_from(*in, 1);
		if (byte == '\n')
			return end_line(body);
	}
	return true;
}
