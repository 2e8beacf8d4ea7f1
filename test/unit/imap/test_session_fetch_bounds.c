/*
 * FETCH of odd and hostile messages: what it holds, reads and sends at a time.
 */
#include <criterion/criterion.h>

#include "imap/session/session_fetch.h"
#include "scene.h"

/* One session on john's Sent, and what its commands have cost. */
struct meter {
	struct fake_store *store;
	struct fake_mailbox *mailbox;
	struct scene_client client;
	struct buf said;  /* by the last command */
	size_t most_out;  /* bytes of output that waited */
	size_t most_held; /* bytes in the arenas of the command */
	uint64_t read;    /* bytes of bodies */
	unsigned parsed;  /* bodies, for their structure */
	unsigned turns;   /* given up to other connections */
};

static void meter_init(struct meter *m)
{
	*m = (struct meter){ .store = fake_store_new() };
	scene_given_john(m->store);
	m->mailbox = scene_mailbox(m->store, "Sent");
}

static void meter_fini(struct meter *m)
{
	scene_client_fini(&m->client);
	fake_store_free(&m->store);
	buf_fini(&m->said);
}

static void measure(struct meter *m)
{
	struct imap_session *session = m->client.session;
	const struct session_fetch *fetch = session->fetch;
	const struct imap_ask *ask = m->client.port.asked;
	size_t held = arena_used(&session->arena);

	if (fetch)
		held += arena_used(&fetch->rows_arena) +
			arena_used(&fetch->root_arena);
	if (held > m->most_held)
		m->most_held = held;
	if (session->out.len > m->most_out)
		m->most_out = session->out.len;
	if (!ask)
		return;
	m->parsed += ask->kind == IMAP_ASK_STRUCTURE;
	m->turns += ask->kind == IMAP_ASK_TURN;
	for (size_t i = 0;
	     ask->kind == IMAP_ASK_READ && i < session->ask.read.count; i++)
		m->read += session->ask.read.pieces[i].len;
}

/* Runs one command to its end, reading the output as late as possible. */
static void run(struct meter *m, const char *command)
{
	struct imap_session *session = m->client.session;
	struct buf line = { 0 };

	buf_clear(&m->said);
	buf_printf(&line, "a %s\r\n", command);
	cr_assert_eq(imap_session_feed(session, 0, buf_slice(&line)), line.len);
	buf_fini(&line);
	for (;;) {
		measure(m);
		if (fake_port_step(&m->client.port))
			continue;
		if (session->out.len == 0)
			return;
		buf_add_slice(&m->said, buf_slice(&session->out));
		buf_clear(&session->out);
		imap_session_sent(session, 0);
	}
}

static void examine(struct meter *m)
{
	scene_client_login(&m->client, m->store, "john");
	run(m, "EXAMINE Sent");
}

static void expect(struct meter *m, const char *command, struct slice data)
{
	struct buf wanted = { 0 };

	run(m, command);
	buf_add_str(&wanted, "* 1 FETCH (");
	buf_add_slice(&wanted, data);
	buf_add_str(&wanted, ")\r\na OK FETCH completed\r\n");
	cr_assert(slice_eq(buf_slice(&m->said), buf_slice(&wanted)), "%s: %.*s",
		  command, SLICE_FMT(slice_first(buf_slice(&m->said), 500)));
	buf_fini(&wanted);
}

static void expect_ok(const struct meter *m)
{
	cr_assert(slice_has_suffix(buf_slice(&m->said),
				   SLICE_LIT("\na OK FETCH completed\r\n")));
}

static void repeat(struct buf *out, const char *text, size_t times)
{
	while (times-- > 0)
		buf_add_str(out, text);
}

static void add_many_parts(struct buf *text, unsigned number, size_t parts)
{
	buf_printf(text,
		   "Subject: %u\r\n"
		   "Content-Type: multipart/mixed; boundary=b\r\n\r\n",
		   number);
	repeat(text, "--b\r\n\r\n", parts);
}

/* ---- memory ---- */

Test(fetch_bounds, one_structure_is_held_at_a_time)
{
	struct buf text = { 0 };
	struct meter m;

	meter_init(&m);
	for (unsigned i = 0; i < 12; i++) {
		buf_clear(&text);
		add_many_parts(&text, i, i % 2 ? 9000 : 2000);
		fake_message_add(m.mailbox, buf_slice(&text));
	}
	examine(&m);
	run(&m, "FETCH 1:* (ENVELOPE BODY.PEEK[HEADER] BODYSTRUCTURE)");
	expect_ok(&m);
	cr_expect_lt(m.most_held, 4 * 1024 * 1024);
	cr_expect_lt(m.most_out, IMAP_OUTPUT_HIGH + 1000);
	buf_fini(&text);
	meter_fini(&m);
}

Test(fetch_bounds, output_waits_between_items_and_between_addresses)
{
	struct buf command = { 0 };
	struct buf text = { 0 };
	struct meter m;

	meter_init(&m);
	buf_add_str(&text, "From: ");
	repeat(&text, "a,", 9000);
	buf_add_str(&text, "\r\n\r\n");
	fake_message_add(m.mailbox, buf_slice(&text));
	examine(&m);
	buf_add_str(&command, "FETCH 1 (");
	for (unsigned i = 0; i < 100; i++)
		buf_printf(&command, "BODY.PEEK[HEADER.FIELDS.NOT (X%u)] ", i);
	buf_add_str(&command, "ENVELOPE)");
	run(&m, buf_cstr(&command));
	expect_ok(&m);
	cr_expect_gt(m.said.len, 2500000);
	cr_expect_lt(m.most_out, IMAP_OUTPUT_HIGH + text.len + 1000);
	buf_fini(&command);
	buf_fini(&text);
	meter_fini(&m);
}

/* ---- time ---- */

Test(fetch_bounds, work_without_output_gives_up_its_turn)
{
	struct buf command = { 0 };
	struct buf text = { 0 };
	struct meter m;

	meter_init(&m);
	add_many_parts(&text, 1, 9000);
	fake_message_add(m.mailbox, buf_slice(&text));
	examine(&m);
	buf_add_str(&command, "FETCH 1 (");
	for (unsigned i = 0; i < 200; i++)
		buf_printf(&command, "BINARY.SIZE[%u] ", 8000 + i);
	buf_add_str(&command, "UID)");
	run(&m, buf_cstr(&command));
	expect_ok(&m);
	cr_expect_gt(m.turns, 5);
	buf_fini(&command);
	buf_fini(&text);
	meter_fini(&m);
}

Test(fetch_bounds, many_field_names_select_the_same_as_few)
{
	struct buf command = { 0 };
	struct meter m;

	meter_init(&m);
	fake_message_add(m.mailbox,
			 SLICE_LIT("x-7: a\r\nX-100: b\r\nX-42: c\r\n\r\n"));
	examine(&m);
	buf_add_str(&command, "FETCH 1 BODY[HEADER.FIELDS (");
	for (unsigned i = 99; i > 0; i--)
		buf_printf(&command, "%c-%u ", i % 2 ? 'X' : 'x', i);
	buf_add_str(&command, "To)]");
	run(&m, buf_cstr(&command));
	cr_expect(
		slice_has_suffix(buf_slice(&m.said),
				 SLICE_LIT("{19}\r\nx-7: a\r\nX-42: c\r\n\r\n)"
					   "\r\na OK FETCH completed\r\n")));
	buf_fini(&command);
	meter_fini(&m);
}

#define PIECE 4999 /* decoded bytes: no multiple of a line or a group */
#define LINES 20000

/* Each line of the part decodes to `plain`. */
static const struct {
	const char *encoding;
	const char *line;
	const char *plain;
} encodings[] = {
	{ "base64", "YWJjZGVmZ2hpamtsbW5vcHFyc3R1dnd4eXow\r\n",
	  "abcdefghijklmnopqrstuvwxyz0" },
	{ "quoted-printable", "caf=C3=A9 au lait  \r\nsoft =\r\n",
	  "caf\xc3\xa9 au lait\r\nsoft " },
	{ "8bit", "just as it is, line by line\r\n",
	  "just as it is, line by line\r\n" },
};

static void expect_piece(struct meter *m, struct slice whole, size_t offset)
{
	struct slice piece = slice_first(slice_from(whole, offset), PIECE);
	struct buf command = { 0 };
	struct buf data = { 0 };

	buf_printf(&command, "FETCH 1 BINARY[3001]<%zu.%d>", offset, PIECE);
	buf_printf(&data, "BINARY[3001]<%zu> {%zu}\r\n", offset, piece.len);
	buf_add_slice(&data, piece);
	expect(m, buf_cstr(&command), buf_slice(&data));
	buf_fini(&command);
	buf_fini(&data);
}

/* A message whose structure is too large to be cached in its row. */
static size_t given_encoded(struct meter *m, size_t which, struct buf *whole)
{
	struct buf text = { 0 };
	size_t len;

	add_many_parts(&text, 1, 3000);
	buf_printf(&text, "--b\r\nContent-Description: %040000d\r\n", 0);
	buf_printf(&text, "Content-Transfer-Encoding: %s\r\n\r\n",
		   encodings[which].encoding);
	repeat(&text, encodings[which].line, LINES);
	repeat(whole, encodings[which].plain, LINES);
	buf_add_str(&text, "\r\n--b--\r\n");
	fake_message_add(m->mailbox, buf_slice(&text));
	m->store->no_structures = true;
	len = text.len;
	buf_fini(&text);
	return len;
}

Test(fetch_bounds, a_binary_in_pieces_is_read_a_few_times_only)
{
	for (size_t i = 0; i < ARRAY_LEN(encodings); i++) {
		struct buf whole = { 0 };
		struct buf size = { 0 };
		struct meter m;
		size_t len;

		meter_init(&m);
		len = given_encoded(&m, i, &whole);
		examine(&m);
		for (size_t at = 0; at < whole.len; at += PIECE)
			expect_piece(&m, buf_slice(&whole), at);
		cr_expect_lt(m.read, 5 * len, "%s", encodings[i].encoding);
		cr_expect_eq(m.parsed, 1);

		/* In any order, and the size, once it has been decoded. */
		m.read = 0;
		for (size_t at = whole.len; at > 100000; at -= 100000)
			expect_piece(&m, buf_slice(&whole), at);
		buf_printf(&size, "BINARY.SIZE[3001] %zu", whole.len);
		expect(&m, "FETCH 1 BINARY.SIZE[3001]", buf_slice(&size));
		cr_expect_lt(m.read, len / 2, "%s", encodings[i].encoding);
		buf_fini(&whole);
		buf_fini(&size);
		meter_fini(&m);
	}
}

/* ---- what a literal and IMAP4rev1 cannot show ---- */

Test(fetch_bounds, only_binary_sends_nul)
{
	struct meter m;

	meter_init(&m);
	fake_message_add(m.mailbox, SLICE_LIT("X: \0\r\n\r\na\0b"));
	examine(&m);
	expect(&m, "FETCH 1 (RFC822.SIZE BODY[])",
	       SLICE_LIT("RFC822.SIZE 11 BODY[] {11}\r\nX: \x80\r\n\r\na\x80"
			 "b"));
	expect(&m, "FETCH 1 BODY[HEADER.FIELDS (X)]",
	       SLICE_LIT("BODY[HEADER.FIELDS (X)] {8}\r\nX: \x80\r\n\r\n"));
	expect(&m, "FETCH 1 BODY[1]<1.1>", SLICE_LIT("BODY[1]<1> {1}\r\n\x80"));
	expect(&m, "FETCH 1 BINARY[1]", SLICE_LIT("BINARY[1] ~{3}\r\na\0b"));
	expect(&m, "FETCH 1 BINARY[]",
	       SLICE_LIT("BINARY[] ~{11}\r\nX: \0\r\n\r\na\0b"));
	meter_fini(&m);
}

Test(fetch_bounds, message_global_has_parts_in_rev2_only)
{
	struct meter m;

	meter_init(&m);
	fake_message_add(m.mailbox,
			 SLICE_LIT("Content-Type: message/global\r\n\r\n"
				   "Subject: s\r\n\r\nx\r\n"));
	examine(&m);
	expect(&m, "FETCH 1 BODYSTRUCTURE",
	       SLICE_LIT("BODYSTRUCTURE (\"message\" \"global\" NIL NIL NIL "
			 "\"7BIT\" 17 NIL NIL NIL NIL)"));
	run(&m, "UNSELECT");
	run(&m, "ENABLE IMAP4rev2");
	run(&m, "EXAMINE Sent");
	expect(&m, "FETCH 1 BODY",
	       SLICE_LIT("BODY (\"message\" \"global\" NIL NIL NIL \"7BIT\" 17 "
			 "(NIL \"s\" NIL NIL NIL NIL NIL NIL NIL NIL) "
			 "(\"text\" \"plain\" (\"charset\" \"us-ascii\") "
			 "NIL NIL \"7BIT\" 3 1) 3)"));
	meter_fini(&m);
}

Test(fetch_bounds, message_global_may_be_encoded)
{
	struct meter m;

	meter_init(&m);
	fake_message_add(m.mailbox,
			 SLICE_LIT("Content-Type: message/global\r\n"
				   "Content-Transfer-Encoding: base64\r\n\r\n"
				   "WDogeQ==\r\n"));
	examine(&m);
	expect(&m, "FETCH 1 BINARY[1]", SLICE_LIT("BINARY[1] {4}\r\nX: y"));
	meter_fini(&m);
}

Test(fetch_bounds, messages_are_numbered_across_many_gaps)
{
	struct uidset uids = { 0 };
	struct imap_view *first;
	struct imap_view *view;
	uint32_t seq = 0;
	size_t at = 0;

	for (uint32_t uid = 5; uid < 2000; uid += 5)
		uidset_add(&uids, uid, uid + uid % 3);
	first = imap_view_new(1, 1, 2000, &uids);
	view = imap_view_advance(first, 2, 2000);
	imap_view_unref(&first);
	for (uint32_t uid = 1; uid < 2000; uid++) {
		if (!uidset_has(&view->uids, uid))
			continue;
		cr_assert_eq(imap_view_seq(view, uid), ++seq);
		cr_assert_eq(imap_view_next_seq(view, &at, uid), seq);
		cr_assert_eq(imap_view_uid(view, seq), uid);
	}
	cr_assert_eq(view->count, seq);
	imap_view_unref(&view);
}

Test(fetch_bounds, the_patterns_of_a_list_are_bounded_together)
{
	struct buf command = { 0 };
	struct meter m;

	meter_init(&m);
	examine(&m);
	buf_printf(&command, "LIST %01000d (", 0);
	repeat(&command, "x ", 100);
	buf_add_str(&command, "x)");
	run(&m, buf_cstr(&command));
	cr_expect(slice_has_prefix(buf_slice(&m.said),
				   SLICE_LIT("a NO [LIMIT]")));
	buf_fini(&command);
	meter_fini(&m);
}
