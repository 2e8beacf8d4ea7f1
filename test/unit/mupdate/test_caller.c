/*
 * A client's words to a master that says what a Cyrus 3.6.1 has said (recorded
 * on 2026-11-24), whole and octet by octet.
 */
#include "mupdate/caller.h"

#include <criterion/criterion.h>

#include "base/attr.h"

#define BANNER                                            \
	"* AUTH \"PLAIN\"\r\n"                            \
	"* COMPRESS \"DEFLATE\"\r\n"                      \
	"* PARTIAL-UPDATE\r\n"                            \
	"* OK MUPDATE \"mu.murder.test\" \"Cyrus IMAP\" " \
	"\"3.6.1-Debian-3.6.1-4+deb12u5\" \"(master)\"\r\n"

#define LOGIN                                  \
	"A01 AUTHENTICATE \"PLAIN\" {16+}\r\n" \
	"AG11cmRlcgBwYXNz\r\n"

struct talk {
	struct caller_port port;
	struct caller_config config;
	struct caller *caller;
	struct caller_call calls[4];
	size_t piece; /* octets at a time */
	uint64_t now_ms;
	struct buf heard; /* by the port: a word for each event */
};

static void hear_starttls(struct caller_port *port)
{
	struct talk *t = container_of(port, struct talk, port);

	buf_add_str(&t->heard, "starttls;");
}

static void hear_compress(struct caller_port *port)
{
	struct talk *t = container_of(port, struct talk, port);

	buf_add_str(&t->heard, "compress;");
}

static void hear_ready(struct caller_port *port)
{
	struct talk *t = container_of(port, struct talk, port);

	buf_add_str(&t->heard, "ready;");
}

static void hear_record(struct caller_port *port, struct caller_call *call,
			const void *data)
{
	const struct mupdate_record *record = data;
	static const char *const states[] = {
		[MUPDATE_GONE] = "gone",
		[MUPDATE_RESERVED] = "reserved",
		[MUPDATE_ACTIVE] = "active",
	};
	struct talk *t = container_of(port, struct talk, port);

	buf_printf(&t->heard, "%d %s <%.*s><%.*s><%.*s>;",
		   (int)(call - t->calls), states[record->state],
		   SLICE_FMT(record->name), SLICE_FMT(record->location),
		   SLICE_FMT(record->acl));
}

static void hear_done(struct caller_port *port, struct caller_call *call,
		      struct slice text)
{
	struct talk *t = container_of(port, struct talk, port);

	buf_printf(&t->heard, "%d %s %.*s;", (int)(call - t->calls),
		   err_name(call->err), SLICE_FMT(text));
}

static void hear_line(struct caller_port *port, bool by_master,
		      struct slice line)
{
	struct talk *t = container_of(port, struct talk, port);

	buf_printf(&t->heard, "%c: %.*s\n", by_master ? 'S' : 'C',
		   SLICE_FMT(line));
}

static void hear_relayed(struct caller_port *port, struct slice octets)
{
	struct talk *t = container_of(port, struct talk, port);

	buf_add_slice(&t->heard, octets);
}

static void talk_init(struct talk *t, size_t piece)
{
	*t = (struct talk){
		.port = { .starttls = hear_starttls,
			  .compress = hear_compress,
			  .ready = hear_ready,
			  .record = hear_record,
			  .done = hear_done },
		.config = { .user = "murder",
			    .password = "pass",
			    .plain_without_tls = true,
			    .answer_timeout_ms = 30000,
			    .heartbeat_ms = 10000 },
		.piece = piece,
	};
	t->caller =
		caller_new(&mupdate_caller_protocol, &t->config, &t->port, 0);
}

/*
 * Each conversation is held octet by octet first, then in larger pieces:
 *
 *	for (talk_begin(&t); t.piece; talk_again(&t))
 */
static void talk_begin(struct talk *t)
{
	talk_init(t, 1);
}

static void talk_again(struct talk *t)
{
	size_t piece = t->piece;

	caller_lost(t->caller, ERR_CLOSED);
	caller_free(&t->caller);
	buf_fini(&t->heard);
	t->piece = 0;
	if (piece < 1000)
		talk_init(t, piece * 10);
}

/* The master says it; octets that the client does not take are given back. */
static struct slice say(struct talk *t, const char *text)
{
	struct slice in = slice_str(text);

	while (in.len) {
		size_t taken = caller_feed(t->caller, t->now_ms,
					   slice_first(in, t->piece));

		if (taken == 0)
			break;
		in = slice_from(in, taken);
	}
	return in;
}

static void expect_buf(struct buf *buf, const char *want)
{
	cr_assert_str_eq(buf_cstr(buf), want);
	buf_clear(buf);
}

static void expect_said(struct talk *t, const char *want)
{
	expect_buf(&t->caller->out, want);
}

static void expect_heard(struct talk *t, const char *want)
{
	expect_buf(&t->heard, want);
}

static void expect_end(struct talk *t, enum err err, const char *want)
{
	struct slice text = buf_slice(&t->caller->why);

	cr_assert(t->caller->phase == CALLER_CLOSED);
	cr_assert_eq(t->caller->err, err);
	cr_assert(slice_eq(text, slice_str(want)), "%.*s", SLICE_FMT(text));
}

static void log_in(struct talk *t)
{
	say(t, BANNER);
	expect_said(t, LOGIN);
	say(t, "A01 OK \"Authenticated\"\r\n");
	expect_heard(t, "ready;");
}

/* ---- logging in ---- */

Test(mupdate_caller, compresses_behind_the_answer)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.compress = true;
		say(&t, BANNER);
		expect_said(&t, LOGIN);
		say(&t, "A01 OK \"Authenticated\"\r\n");
		expect_said(&t, "C01 COMPRESS \"DEFLATE\"\r\n");
		cr_assert_not(caller_takes(t.caller));
		t.piece = 1000;
		cr_assert_eq(say(&t, "C01 OK \"DEFLATE active\"\r\n").len, 0);
		expect_heard(&t, "compress;ready;");
	}
}

Test(mupdate_caller, leaves_what_is_deflated)
{
	static const char answer[] = "C01 OK \"DEFLATE active\"\r\n";
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.compress = true;
		say(&t, BANNER);
		say(&t, "A01 OK \"Authenticated\"\r\n");
		cr_assert_eq(
			caller_feed(t.caller, 0,
				    SLICE_LIT("C01 OK \"DEFLATE active\"\r\n"
					      "\xcb\x2a\x00")),
			strlen(answer));
	}
}

Test(mupdate_caller, goes_on_without_compression)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.compress = true;
		say(&t, BANNER);
		say(&t, "A01 OK \"Authenticated\"\r\n");
		say(&t, "C01 NO Unknown COMPRESS algorithm: DEFLATE\r\n");
		expect_heard(&t, "ready;");
	}
}

/* What was offered in the clear is forgotten, also what stands behind. */
Test(mupdate_caller, believes_the_banner_under_tls)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.starttls = true;
		t.config.plain_without_tls = false;
		say(&t, "* AUTH SCRAM-SHA-256 PLAIN\r\n"
			"* STARTTLS\r\n"
			"* what is this\r\n"
			"?\r\n"
			"* OK MUPDATE \"mu\" \"x\" \"1\" \"(master)\"\r\n");
		expect_said(&t, "S01 STARTTLS\r\n");
		cr_assert_eq(say(&t, "S01 OK \"Begin\"\r\n* AUTH X\r\n").len,
			     strlen("* AUTH X\r\n"));
		expect_heard(&t, "starttls;");
		caller_tls_up(t.caller, 0, SLICE_NONE);
		say(&t, BANNER);
		expect_said(&t, LOGIN);
	}
}

Test(mupdate_caller, says_nothing_in_the_clear_if_told_so)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.starttls = true;
		say(&t, BANNER);
		expect_said(&t, "");
		expect_end(&t, ERR_DENIED, "server offers no STARTTLS");
	}
	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.plain_without_tls = false;
		say(&t, BANNER);
		expect_said(&t, "");
		expect_end(&t, ERR_AUTH,
			   "no login mechanism that both sides allow");
	}
}

Test(mupdate_caller, is_not_let_in)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		say(&t, BANNER);
		say(&t, "A01 NO \"undefined error!\"\r\n");
		expect_end(&t, ERR_AUTH, "undefined error!");
	}
	for (talk_begin(&t); t.piece; talk_again(&t)) {
		say(&t, "* BYE \"too many connections\"\r\n");
		expect_end(&t, ERR_CLOSED, "too many connections");
	}
}

/* An OK alone would do for PLAIN, which proves nothing anyway. */
Test(mupdate_caller, wants_proof_of_the_master)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		say(&t, "* AUTH \"SCRAM-SHA-256\" \"PLAIN\"\r\n"
			"* OK MUPDATE \"mu\" \"x\" \"1\" \"(master)\"\r\n"
			"A01 OK \"Authenticated\"\r\n");
		expect_end(&t, ERR_AUTH, "server failed mutual authentication");
	}
}

/* ---- a backend ---- */

static void write_user_a(struct talk *t)
{
	static const struct slice name = { (const uint8_t *)"user.a", 6 };
	static const struct slice at = { (const uint8_t *)"be1!default", 11 };

	mupdate_caller_write(t->caller, t->now_ms, &t->calls[0],
			     MUPDATE_RESERVE, name, at, SLICE_NONE);
	mupdate_caller_write(t->caller, t->now_ms, &t->calls[1],
			     MUPDATE_ACTIVATE, name, at, SLICE_LIT("a\tlrs\t"));
	mupdate_caller_write(t->caller, t->now_ms, &t->calls[2],
			     MUPDATE_DEACTIVATE, name, at, SLICE_NONE);
	mupdate_caller_write(t->caller, t->now_ms, &t->calls[3], MUPDATE_DELETE,
			     name, SLICE_NONE, SLICE_NONE);
}

Test(mupdate_caller, writes_many_at_a_time)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		write_user_a(&t);
		expect_said(&t, "X0 RESERVE {6+}\r\nuser.a "
				"{11+}\r\nbe1!default\r\n"
				"X1 ACTIVATE {6+}\r\nuser.a "
				"{11+}\r\nbe1!default {6+}\r\na\tlrs\t\r\n"
				"X2 DEACTIVATE {6+}\r\nuser.a "
				"{11+}\r\nbe1!default\r\n"
				"X3 DELETE {6+}\r\nuser.a\r\n");
		say(&t, "X0 NO \"mailbox already exists\"\r\n"
			"X1 OK \"done\"\r\n"
			"X2 BAD \"Missing arguments\"\r\n"
			"X3 OK \"done\"\r\n");
		expect_heard(&t, "0 DENIED mailbox already exists;"
				 "1 NONE done;"
				 "2 INVALID Missing arguments;"
				 "3 NONE done;");
	}
}

/* The 3.6.1 master dies of some commands: what it has answered is done. */
Test(mupdate_caller, does_not_know_what_was_not_answered)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		write_user_a(&t);
		say(&t, "X0 OK \"done\"\r\nX1 OK \"do");
		caller_lost(t.caller, ERR_CLOSED);
		expect_heard(&t, "0 NONE done;"
				 "1 CLOSED connection closed;"
				 "2 CLOSED connection closed;"
				 "3 CLOSED connection closed;");
	}
	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		write_user_a(&t);
		say(&t, "X0 OK \"done\"\r\nX2 OK \"done\"\r\n");
		expect_end(&t, ERR_SYNTAX, "response to no pending command");
		expect_heard(&t, "0 NONE done;"
				 "1 CLOSED response to no pending command;"
				 "2 CLOSED response to no pending command;"
				 "3 CLOSED response to no pending command;");
	}
}

Test(mupdate_caller, finds_and_lists)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		mupdate_caller_list(t.caller, 0, &t.calls[0],
				    SLICE_LIT("be1.murder.test!"));
		mupdate_caller_find(t.caller, 0, &t.calls[1],
				    SLICE_LIT("user.b"));
		expect_said(&t, "X0 LIST {16+}\r\nbe1.murder.test!\r\n"
				"X1 FIND {6+}\r\nuser.b\r\n");
		say(&t, "X0 MAILBOX {6+}\r\nuser.a {23+}\r\n"
			"be1.murder.test!default {5+}\r\na\tlr\t\r\n"
			"X0 RESERVE {6+}\r\nuser.e {0+}\r\n\r\n"
			"X0 OK \"list complete\"\r\n"
			"X1 OK \"Search completed\"\r\n");
		expect_heard(
			&t,
			"0 active <user.a><be1.murder.test!default><a\tlr\t>;"
			"0 reserved <user.e><><>;"
			"0 NONE list complete;"
			"1 NONE Search completed;");
		caller_logout(t.caller);
		expect_said(&t, "Q01 LOGOUT\r\n");
		expect_end(&t, ERR_NONE, "");
	}
}

/* ---- a slave ---- */

static void follow(struct talk *t)
{
	log_in(t);
	mupdate_caller_update(t->caller, t->now_ms, &t->calls[0]);
	expect_said(t, "X0 UPDATE\r\n");
	say(t, "X0 RESERVE {9+}\r\nuser.litp {3+}\r\nbe1\r\n"
	       "X0 OK \"streaming starts\"\r\n");
	expect_heard(t, "0 reserved <user.litp><be1><>;"
			"0 NONE streaming starts;");
}

Test(mupdate_caller, follows)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		follow(&t);
		say(&t, "X0 DELETE {7+}\r\nuser.s2\r\n");
		mupdate_caller_sync(t.caller, 0, &t.calls[1]);
		expect_said(&t, "X1 NOOP\r\n");
		say(&t, "X0 MAILBOX {7+}\r\nuser.s3 \"be1!p\" \"\"\r\n"
			"X1 OK \"Noop done\"\r\n");
		expect_heard(&t, "0 gone <user.s2><><>;"
				 "0 active <user.s3><be1!p><>;"
				 "1 NONE Noop done;");
		say(&t, "X0 BYE \"stop\"\r\n");
		expect_end(&t, ERR_CLOSED, "stop");
		expect_heard(&t, "");
	}
}

Test(mupdate_caller, is_refused_an_update)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		mupdate_caller_update(t.caller, 0, &t.calls[0]);
		say(&t, "X0 NO \"busy\"\r\n");
		expect_heard(&t, "0 DENIED busy;");
		mupdate_caller_update(t.caller, 0, &t.calls[0]);
		expect_said(&t, "X0 UPDATE\r\nX1 UPDATE\r\n");
	}
}

/* ---- time ---- */

Test(mupdate_caller, notices_a_master_that_is_silent)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		cr_assert_eq(caller_tick(t.caller, 0), 30000);
		t.now_ms = 100000;
		follow(&t);
		cr_assert_eq(caller_tick(t.caller, 109999), 110000);
		expect_said(&t, "");
		cr_assert_eq(caller_tick(t.caller, 110000), 140000);
		expect_said(&t, "X1 NOOP\r\n");
		t.now_ms = 111000;
		say(&t, "X1 OK \"Noop done\"\r\n");
		expect_heard(&t, "");
		cr_assert_eq(caller_tick(t.caller, 121000), 151000);
		cr_assert_eq(caller_tick(t.caller, 151000), UINT64_MAX);
		expect_end(&t, ERR_TIMEOUT, "no answer in time");
	}
}

/* ---- somebody else takes over ---- */

Test(mupdate_caller, is_overheard_but_for_secrets)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.starttls = true;
		t.config.compress = true;
		t.port.overheard = hear_line;
		say(&t, "* STARTTLS\r\n* OK MUPDATE \"mu\"\r\n"
			"S01 OK \"Begin\"\r\n");
		caller_tls_up(t.caller, 0, SLICE_NONE);
		say(&t,
		    "* AUTH SCRAM-SHA-256\r\n* COMPRESS \"DEFLATE\"\r\n?\r\n"
		    "* OK MUPDATE \"mu\"\r\n");
		expect_heard(&t, "S: * STARTTLS\nS: * OK MUPDATE \"mu\"\n"
				 "C: S01 STARTTLS\nS: S01 OK \"Begin\"\n"
				 "starttls;"
				 "S: * AUTH SCRAM-SHA-256\n"
				 "S: * COMPRESS \"DEFLATE\"\nS: ?\n"
				 "S: * OK MUPDATE \"mu\"\n"
				 "C: A01 AUTHENTICATE \"SCRAM-SHA-256\"\n");
		say(&t, "cj1ub25jZSxzPXNhbHQsaT00MDk2\r\n");
		expect_heard(&t, "");
	}
	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.compress = true;
		t.port.overheard = hear_line;
		say(&t, "* AUTH PLAIN\r\n* COMPRESS \"DEFLATE\"\r\n"
			"* OK MUPDATE \"mu\"\r\nA01 OK \"in\"\r\n"
			"C01 NO \"no\"\r\n");
		mupdate_caller_find(t.caller, 0, &t.calls[0], SLICE_LIT("a"));
		say(&t, "X0 OK \"done\"\r\n");
		expect_heard(&t, "S: * AUTH PLAIN\n"
				 "S: * COMPRESS \"DEFLATE\"\n"
				 "S: * OK MUPDATE \"mu\"\n"
				 "C: A01 AUTHENTICATE \"PLAIN\"\n"
				 "S: A01 OK \"in\"\n"
				 "C: C01 COMPRESS \"DEFLATE\"\n"
				 "S: C01 NO \"no\"\n"
				 "ready;0 NONE done;");
	}
}

static void take_over(struct caller_port *port)
{
	caller_relay(container_of(port, struct talk, port)->caller);
}

/* Also what stands behind the answer that let him in, in one piece with it. */
Test(mupdate_caller, passes_on_what_others_say)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.port.ready = take_over;
		t.port.relayed = hear_relayed;
		say(&t, BANNER);
		expect_said(&t, LOGIN);
		say(&t, "A01 OK \"Authenticated\"\r\n* what\n\r\n{99+}\r\n ");
		expect_heard(&t, "* what\n\r\n{99+}\r\n ");
		caller_pass(t.caller, SLICE_LIT("?\n"));
		expect_said(&t, "?\n");
		cr_assert_eq(caller_tick(t.caller, 1000000), UINT64_MAX);
		caller_pass_last(t.caller, 1000000, SLICE_LIT("bye\n"));
		expect_said(&t, "bye\n");
		cr_assert_eq(caller_tick(t.caller, 1000000), 1030000);
		say(&t, "X0 OK\r\n");
		expect_heard(&t, "X0 OK\r\n");
	}
}

/* ---- what a master must not say ---- */

Test(mupdate_caller, ends_at_nonsense)
{
	static const char *const lines[] = {
		"X0 MAILBOX {1+}\r\na {1+}\r\nb\r\n",
		"X0 RESERVE a b\r\n",
		"X0\r\n",
		"\r\n",
		"X0 WHAT \"x\"\r\n",
		"X1 OK \"done\"\r\n",
		"* BAD \"Need command\"\r\n",
		"X0 OK {999999999+}\r\n",
	};
	struct talk t;

	for (size_t i = 0; i < ARRAY_LEN(lines); i++)
		for (talk_begin(&t); t.piece; talk_again(&t)) {
			log_in(&t);
			mupdate_caller_list(t.caller, 0, &t.calls[0],
					    SLICE_NONE);
			say(&t, lines[i]);
			cr_assert(t.caller->phase == CALLER_CLOSED, "%s",
				  lines[i]);
			cr_assert_eq(t.calls[0].err, ERR_CLOSED);
		}
}
