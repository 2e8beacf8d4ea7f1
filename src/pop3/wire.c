/*
 * Dot-stuffing, and the end of a reply (wire.h).
 */
#include "pop3/wire.h"

/* The LF has been read. True: it was the last line of TOP. */
static bool end_line(struct pop3_stuffer *stuffer, struct buf *out)
{
	bool empty = stuffer->column == (stuffer->after_cr ? 1 : 0);

	buf_add_str(out, stuffer->after_cr ? "\n" : "\r\n");
	stuffer->column = 0;
	stuffer->after_cr = false;
	if (!stuffer->top)
		return false;
	if (stuffer->in_body)
		stuffer->body_lines--;
	stuffer->in_body |= empty;
	return stuffer->in_body && stuffer->body_lines == 0;
}

bool pop3_stuff(struct pop3_stuffer *stuffer, struct slice in, struct buf *out)
{
	while (in.len > 0) {
		size_t len = slice_find(in, '\n');

		if (len > 0) {
			if (stuffer->column == 0 && in.data[0] == '.')
				buf_add_octet(out, '.');
			buf_add(out, in.data, len);
			stuffer->column += len;
			stuffer->after_cr = in.data[len - 1] == '\r';
		}
		if (len == in.len)
			break;
		if (end_line(stuffer, out))
			return true;
		in = slice_from(in, len + 1);
	}
	return false;
}

void pop3_stuff_end(const struct pop3_stuffer *stuffer, struct buf *out)
{
	buf_add_str(out, stuffer->column > 0 ? "\r\n.\r\n" : ".\r\n");
}

static bool is_last_line(const struct pop3_scanner *scanner)
{
	if (!scanner->in_data)
		return !scanner->multiline || scanner->column == 0 ||
		       scanner->start[0] != '+';
	return scanner->column == 2 && scanner->start[0] == '.' &&
	       scanner->start[1] == '\r';
}

bool pop3_scan(struct pop3_scanner *scanner, struct slice *in)
{
	while (in->len > 0) {
		size_t len = slice_find(*in, '\n');
		bool whole = len < in->len;

		for (size_t i = 0; i < len && scanner->column + i < 2; i++)
			scanner->start[scanner->column + i] = in->data[i];
		scanner->column += len;
		*in = slice_from(*in, whole ? len + 1 : len);
		if (!whole)
			break;
		if (is_last_line(scanner))
			return true;
		scanner->in_data = true;
		scanner->column = 0;
	}
	return false;
}
