/*
 * Any bytes as a POP3 client, as a message, as another server's lists, as
 * stored UIDLs and as a format of UIDLs.
 */
#include "base/panic.h"
#include "../conversation_rig.h"
#include "pop3/listing.h"
#include "pop3/session.h"
#include "pop3/twins.h"
#include "pop3/uidl_format.h"
#include "pop3/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define TEXT SLICE_LIT("Subject: a\r\n\r\n.b\nc")

static void answer(void *asked)
{
	struct pop3_request *request = asked;
	struct pop3_message message = { .size = (uint32_t)TEXT.len };

	if (request->kind == POP3_OPEN) {
		request->err = pop3_maildrop_reserve(request->maildrop, 3);
		for (message.uid = 1; message.uid <= 3; message.uid++)
			pop3_maildrop_add(request->maildrop, &message);
	} else if (request->kind == POP3_READ) {
		MUST(request->offset + request->len <= TEXT.len);
		request->bytes = slice_first(slice_from(TEXT, request->offset),
					     request->len);
	} else {
		MUST(uidset_size(request->uids) <= 3);
	}
}

static struct conversation *
start(struct conversation_port *port, const struct conversation_config *config,
      const struct conversation_transport *transport)
{
	return pop3_session_new(port, config, transport, 0);
}

/* No message can end its own reply early. */
static void as_message(struct slice in)
{
	struct pop3_scanner scanner = { .multiline = true };
	struct pop3_stuffer stuffer = { 0 };
	struct buf out = { 0 };
	struct slice rest;

	buf_add_str(&out, "+OK\r\n");
	for (; in.len > 0; in = slice_from(in, in.len < 3 ? in.len : 3))
		(void)pop3_stuff(&stuffer, slice_first(in, 3), &out);
	pop3_stuff_end(&stuffer, &out);
	rest = buf_slice(&out);
	MUST(pop3_scan(&scanner, &rest) && rest.len == 0);
	buf_fini(&out);
}

/* What was matched is read back as it was listed. */
static void as_listing(struct slice in)
{
	struct pop3_listed known[] = { { .size = 1, .uid = 1 },
				       { .size = 1, .uid = 9 },
				       { .size = 2, .uid = 10 } };
	struct uidl_writer writer = { .part_max = 1024 };
	struct pop3_listing listing = { 0 };
	struct uidl_map map = { 0 };
	struct buf uidl = { 0 };

	pop3_listing_start(&listing);
	pop3_listing_feed(&listing, in);
	MUST(pop3_listing_match(&listing, known, 3, &writer) <= listing.count);
	uidl_writer_end(&writer);
	for (size_t i = 0; i < writer.count; i++)
		MUST(!uidl_map_add(&map, buf_slice(&writer.parts[i])));
	for (size_t i = 0; i < 3; i++) {
		buf_clear(&uidl);
		MUST(!uidl_is_valid(known[i].uidl) ||
		     (uidl_map_find(&map, 0, known[i].uid, 0, &uidl) &&
		      slice_eq(buf_slice(&uidl), known[i].uidl)));
	}
	buf_fini(&uidl);
	uidl_map_fini(&map);
	uidl_writer_fini(&writer);
	pop3_listing_fini(&listing);
}

static void as_twins(struct slice in)
{
	const struct pop3_message message = { .uid = 1 };
	struct pop3_maildrop maildrop = { 0 };
	struct buf out = { 0 };

	if (!pop3_twins_read(&maildrop, in)) {
		MUST(!pop3_maildrop_reserve(&maildrop, 1));
		pop3_maildrop_add(&maildrop, &message);
		pop3_maildrop_end(&maildrop);
		(void)pop3_twins_write(&maildrop, 100, &out);
		MUST(out.len <= 100);
		MUST(!pop3_twins_read(&maildrop, buf_slice(&out)));
	}
	buf_fini(&out);
	pop3_maildrop_fini(&maildrop);
}

static void as_uidls(struct slice in)
{
	const struct uidl_facts facts = { 1, 2, TEXT, TEXT };
	struct uidl_map map = { .renewed = true };
	struct buf out = { 0 };

	as_twins(in);
	if (!uidl_map_add(&map, in) && uidl_map_find(&map, 0, 1, -1, &out))
		MUST(out.len > 0 &&
		     slice_find(buf_slice(&out), '\n') == out.len);
	if (uidl_format(in, &facts, &out))
		MUST(out.len > 0);
	buf_fini(&out);
	uidl_map_fini(&map);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct rig_protocol protocol = { start, answer,
						      "-ERR no\r\n" };
	struct slice in = slice_of(data, size);

	rig_run(&protocol, in);
	as_message(in);
	as_listing(in);
	as_uidls(in);
	return 0;
}
