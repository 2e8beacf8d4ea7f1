/*
 * Finds the end of a request head (head.h).
 */
#include "http/head.h"

/* A line of the head is complete. */
static unsigned end_line(struct buf *head)
{
	struct slice text = buf_slice(head);

	if (!slice_has_suffix(text, SLICE_LIT("\r\n")))
		return 400;
	if (text.len == 2) /* RFC 9112 section 2.2 */
		buf_clear(head);
	return slice_has_suffix(text, SLICE_LIT("\r\n\r\n")) ? 200 : 0;
}

unsigned http_head_collect(struct buf *head, struct slice *in)
{
	while (in->len > 0) {
		struct slice rest = slice_first(*in, HTTP_HEAD_MAX - head->len);
		size_t end = slice_find(rest, '\n');
		struct slice piece = slice_first(rest, end + 1);
		unsigned status;

		buf_add_slice(head, piece);
		*in = slice_from(*in, piece.len);
		status = end < rest.len ? end_line(head) : 0;
		if (status)
			return status;
		if (head->len == HTTP_HEAD_MAX)
			return slice_find(buf_slice(head), '\n') < head->len
				       ? 431
				       : 414;
	}
	return 0;
}
