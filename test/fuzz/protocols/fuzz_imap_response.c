/*
 * Any bytes from a server. The reader must report the same in any split, and
 * every parser must survive every response.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "imap/response.h"

#define RESPONSE_MAX 2000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse_as_everything(struct imap_reader *reader)
{
	const struct imap_response *response = &reader->response;
	struct arena *arena = &reader->arena;
	const struct imap_space *spaces;
	struct imap_status_line values;
	struct imap_mailbox mailbox;
	struct imap_fetched fetched;
	struct imap_listed listed;
	struct uidset set = { 0 };
	struct imap_acl_data acl;
	size_t count;
	bool earlier;

	(void)imap_response_list(response, arena, false, &listed);
	(void)imap_response_status(response, arena, true, &mailbox, &values);
	(void)imap_response_fetch(response, arena, &fetched);
	(void)imap_response_acl(response, arena, false, &acl);
	(void)imap_response_namespace(response, arena, false, &spaces, &count);
	(void)imap_response_vanished(response, &earlier, &set);
	(void)imap_response_search(response, arena, &set);
	uidset_fini(&set);
}

static void play(struct slice text, size_t step, struct buf *events)
{
	struct imap_reader reader = { 0 };
	enum imap_read event = IMAP_READ_MORE;

	while (text.len > 0 && event != IMAP_READ_TOO_LONG &&
	       event != IMAP_READ_MALFORMED) {
		struct slice in = slice_first(text, step);
		size_t offered = in.len;

		event = imap_reader_next(&reader, &in, RESPONSE_MAX);
		text = slice_from(text, offered - in.len);
		if (event == IMAP_READ_DATA)
			buf_add_slice(events, reader.data);
		else if (event != IMAP_READ_MORE)
			buf_add_octet(events, (uint8_t)event);
		if (event == IMAP_READ_RESPONSE || event == IMAP_READ_LITERAL) {
			buf_add_slice(events, reader.response.raw);
			parse_as_everything(&reader);
		}
	}
	imap_reader_fini(&reader);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct buf whole = { 0 };

	play(slice_of(data, size), size, &whole);
	for (size_t step = 1; step < 20; step += 12) {
		struct buf split = { 0 };

		play(slice_of(data, size), step, &split);
		MUST(slice_eq(buf_slice(&whole), buf_slice(&split)));
		buf_fini(&split);
	}
	buf_fini(&whole);
	return 0;
}
