/*
 * Line ends of mail from files: runs between bare LFs are copied whole. There
 * are no failures.
 */
#include "mail/strip.h"

void mail_strip_feed(struct mail_strip *strip, struct slice in, struct buf *out)
{
	size_t before = out->len;
	size_t copied = 0;

	if (in.len == 0)
		return;
	(void)buf_reserve(out, in.len);
	for (size_t lf = slice_find(in, '\n'); lf < in.len;
	     lf += 1 + slice_find(slice_from(in, lf + 1), '\n')) {
		strip->lines++;
		if (lf > 0 ? in.data[lf - 1] == '\r' : strip->cr)
			continue;
		buf_add(out, in.data + copied, lf - copied);
		buf_add_octet(out, '\r');
		strip->added++;
		copied = lf;
	}
	buf_add_slice(out, slice_from(in, copied));
	strip->cr = in.data[in.len - 1] == '\r';
	strip->octets += out->len - before;
}
