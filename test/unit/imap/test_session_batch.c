/*
 * Pipelined commands, and the requests that a distant replica costs.
 */
#include <criterion/criterion.h>

#include "scene.h"

Test(session_batch, each_store_reports_its_own_result)
{
	scene_play(scene_given_john, "# select INBOX\n"
				     "P: A1 STORE 1 FLAGS (\\Draft)\n"
				     "P: A2 STORE 2 FLAGS.SILENT (\\Draft)\n"
				     "P: A3 STORE 2 +FLAGS (\\Draft)\n"
				     "C: A4 STORE 1 FLAGS ()\n"
				     "S: * 1 FETCH (UID 1 FLAGS (\\Draft))\n"
				     "S: A1 OK STORE completed\n"
				     "S: A2 OK STORE completed\n"
				     "S: * 2 FETCH (UID 2 FLAGS (\\Draft))\n"
				     "S: A3 OK STORE completed\n"
				     "S: * 1 FETCH (UID 1 FLAGS ())\n"
				     "S: A4 OK STORE completed\n");
}

Test(session_batch, each_append_reports_its_own_uid)
{
	scene_play(scene_given_john,
		   "P: A1 APPEND INBOX {1+}\nP: a\n"
		   "P: A2 APPEND INBOX {1+}\nP: b\n"
		   "P: A3 APPEND INBOX {1+}\nC: c\n"
		   "S: A1 OK [APPENDUID 1 5] APPEND completed\n"
		   "S: A2 OK [APPENDUID 1 6] APPEND completed\n"
		   "S: A3 OK [APPENDUID 1 7] APPEND completed\n");
}

static struct fake_store *store;
static struct scene_client client;
static size_t spare = SIZE_MAX;

static size_t window(struct imap_port *port unused_arg)
{
	return SIZE_MAX;
}

static size_t reserve_read(struct imap_port *port unused_arg, size_t bytes)
{
	client.port.reserved = bytes < spare ? bytes : spare;
	return client.port.reserved;
}

static struct buf *output(void)
{
	return imap_session_output(client.session);
}

static void setup(void)
{
	store = fake_store_new();
	scene_given_john(store);
	scene_fill(scene_mailbox(store, "Sent"), 501);
	scene_client_login(&client, store, "john");
	client.port.port.window = window;
	client.port.port.reserve_read = reserve_read;
	scene_say(&client, SLICE_LIT("s SELECT Sent\r\n"));
	buf_clear(output());
}

static void teardown(void)
{
	scene_client_fini(&client);
	fake_store_free(&store);
}

TestSuite(session_distant, .init = setup, .fini = teardown);

/* Sends `count` commands, with rising numbers between the two texts. */
static void feed(const char *before, const char *after, unsigned count)
{
	struct buf text = { 0 };

	for (unsigned i = 1; i <= count; i++)
		buf_printf(&text, "%s%u%s\r\n", before, i, after);
	cr_assert_eq(imap_session_feed(client.session, 0, buf_slice(&text)),
		     text.len);
	buf_fini(&text);
}

static uint64_t requests(const char *before, const char *after, unsigned count)
{
	uint64_t start = client.port.asks - client.port.turns;

	feed(before, after, count);
	fake_port_run(&client.port);
	while (output()->len > 0) {
		cr_assert_leq(output()->len, 3 * IMAP_READ_OCTETS_MAX);
		buf_clear(output());
		imap_session_sent(client.session, 0);
		fake_port_run(&client.port);
	}
	cr_assert_eq(client.port.reserved, 0);
	return client.port.asks - client.port.turns - start;
}

Test(session_distant, a_run_shares_its_requests)
{
	cr_expect_eq(requests("a UID FETCH ", " BODY.PEEK[]", 20), 2);
	/* This port counts two mailboxes at a time. */
	cr_expect_eq(requests("a", " STATUS INBOX (MESSAGES)", 21), 1 + 10);
	cr_expect_eq(requests("a STORE ", " +FLAGS.SILENT (\\Seen)", 20), 2);
	cr_expect_eq(requests("a STORE ", " +FLAGS (\\Deleted)", 20), 3);
	cr_expect_eq(requests("a UID EXPUNGE ", "", 20), 2);
	cr_expect_eq(requests("a", " NOOP", 20), 1);
}

static void append_three(struct fake_fault fault)
{
	client.port.fault = fault;
	scene_say(&client, SLICE_LIT("a APPEND INBOX {1+}\r\na\r\n"
				     "b APPEND INBOX {1+}\r\nb\r\n"
				     "c APPEND INBOX {1+}\r\nc\r\n"));
}

Test(session_distant, appends_run_alone_after_a_failed_upload)
{
	append_three(
		(struct fake_fault){ IMAP_ASK_UPLOAD, 2, ERR_FULL, false });
	scene_expect(&client, "a OK [APPENDUID 1 5] APPEND completed\r\n"
			      "b OK [APPENDUID 1 6] APPEND completed\r\n"
			      "c OK [APPENDUID 1 7] APPEND completed\r\n");
}

Test(session_distant, appends_with_an_unknown_outcome_are_not_repeated)
{
	append_three(
		(struct fake_fault){ IMAP_ASK_APPEND, 1, ERR_TIMEOUT, true });
	cr_expect(imap_session_closing(client.session));
	scene_expect(&client, "a OK [APPENDUID 1 5] APPEND completed\r\n");
}

Test(session_distant, reads_are_as_large_as_memory_allows)
{
	struct buf text = { 0 };

	cr_expect_eq(requests("a", " FETCH 1:* BODY.PEEK[HEADER]", 1), 2);
	while (text.len < 5000000)
		buf_printf(&text, "\r\n%0998d", 0);
	fake_message_add(scene_mailbox(store, "Sent"), buf_slice(&text));
	buf_fini(&text);
	requests("a", " NOOP", 1);
	cr_expect_eq(requests("a", " FETCH * BODY.PEEK[]", 1), 1 + 2);
	spare = 0;
	cr_expect_eq(requests("a", " FETCH * BODY.PEEK[]", 1), 1 + 20);
}

Test(session_distant, older_flags_never_follow_newer_ones)
{
	struct scene_client other;

	feed("a FETCH ", " FLAGS", 3);
	cr_assert(fake_port_step(&client.port));
	buf_clear(output());
	scene_client_login(&other, store, "john");
	scene_say(&other,
		  SLICE_LIT("s SELECT Sent\r\ns STORE 3 FLAGS (\\Draft)\r\n"));
	scene_client_fini(&other);
	fake_port_run(&client.port);
	scene_expect(&client, "* 2 FETCH (FLAGS ())\r\n"
			      "* 3 FETCH (UID 3 FLAGS (\\Draft))\r\n"
			      "a OK FETCH completed\r\n"
			      "* 3 FETCH (FLAGS (\\Draft))\r\n"
			      "a OK FETCH completed\r\n");
}

Test(session_distant, committed_stores_get_ok_after_a_stop_or_lost_rights)
{
	feed("a STORE ", " FLAGS.SILENT (\\Draft)", 2);
	imap_session_shutdown(client.session, 0, "stop");
	cr_assert(fake_port_step(&client.port));
	imap_session_rights(client.session, 0, IMAP_RIGHT_READ);
	fake_port_run(&client.port);
	cr_expect(
		slice_has_suffix(
			buf_slice(output()),
			SLICE_LIT(
				"a OK STORE completed\r\n"
				"a OK STORE completed\r\n"
				"* BYE [UNAVAILABLE] server is stopping\r\n")),
		"%s", buf_cstr(output()));
}

Test(session_distant, an_unknown_outcome_gets_no_response)
{
	client.port.fault = (struct fake_fault){ .kind = IMAP_ASK_STORE,
						 .err = ERR_TIMEOUT,
						 .done = true };
	feed("a STORE ", " FLAGS (\\Draft)", 3);
	fake_port_run(&client.port);
	cr_expect(imap_session_closing(client.session));
	scene_expect(&client, "");
}
