/*
 * Any bytes as responses: each split gives the same lines. Any bytes as a
 * literal or a quoted string of a message: none of them is shown.
 */
#include "base/panic.h"
#include "imap/trace/reply_mask.h"
#include "imap/trace/shown.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void mask_all(struct slice bytes, size_t step, struct buf *lines)
{
	struct reply_mask mask = { 0 };
	struct buf line = { 0 };

	for (; bytes.len > 0; bytes = slice_from(bytes, step)) {
		struct slice piece = slice_first(bytes, step);

		while (reply_mask_next(&mask, &piece, &line) != REPLY_NONE) {
			buf_add_slice(lines, buf_slice(&line));
			buf_add_octet(lines, '\n');
		}
	}
	buf_fini(&line);
}

static void check_splits(struct slice bytes)
{
	struct buf whole = { 0 };
	struct buf single = { 0 };

	mask_all(bytes, SIZE_MAX, &whole);
	mask_all(bytes, 1, &single);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&single)));
	buf_clear(&whole);
	imap_show_arguments(bytes, &whole);
	MUST(whole.len <= IMAP_SHOWN_MAX);
	buf_fini(&whole);
	buf_fini(&single);
}

static void check_secret(struct slice secret)
{
	struct buf wanted = { 0 };
	struct buf shown = { 0 };
	struct buf sent = { 0 };

	buf_printf(&sent, "* 1 FETCH (BODY[] {%zu}\r\n", secret.len);
	buf_add_slice(&sent, secret);
	buf_add_str(&sent, " X)");
	buf_printf(&wanted, "* 1 FETCH (BODY[] {%zu} X)", secret.len);
	imap_show_arguments(buf_slice(&sent), &shown);
	MUST(slice_eq(buf_slice(&shown), buf_slice(&wanted)));

	buf_add_str(&sent, "\r\n* 2 FETCH (PREVIEW \"");
	for (size_t i = 0; i < secret.len && i < 200; i++) {
		if (secret.data[i] == '"' || secret.data[i] == '\\')
			buf_add_octet(&sent, '\\');
		if (secret.data[i] >= ' ')
			buf_add_octet(&sent, secret.data[i]);
	}
	buf_add_str(&sent, "\")\r\n");
	buf_add_str(&wanted, "\n* 2 FETCH (PREVIEW \"...\")\n");
	buf_clear(&shown);
	mask_all(buf_slice(&sent), 7, &shown);
	MUST(slice_eq(buf_slice(&shown), buf_slice(&wanted)));
	buf_fini(&wanted);
	buf_fini(&shown);
	buf_fini(&sent);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_splits(slice_of(data, size));
	check_secret(slice_of(data, size));
	return 0;
}
