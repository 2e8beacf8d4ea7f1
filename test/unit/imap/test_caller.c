/*
 * A client's words to servers that say what a Cyrus 3.6.1 backend says to an
 * administrator, and what others may say, octet by octet and whole.
 */
#include "imap/caller.h"

#include <criterion/criterion.h>

#include "base/attr.h"

#define GREETING                                                       \
	"* OK [CAPABILITY IMAP4rev1 LITERAL+ ID ENABLE AUTH=PLAIN "    \
	"SASL-IR] be2 Cyrus IMAP 3.6.1-Debian-3.6.1-4+deb12u5 server " \
	"ready\r\n"

#define SPACES                                                         \
	"* NAMESPACE ((\"INBOX.\" \".\")) ((\"user.\" \".\")) ((\"\" " \
	"\".\"))\r\n"

struct talk {
	struct caller_port port;
	struct caller_config config;
	struct caller *caller;
	struct imap_call calls[3];
	size_t piece; /* octets at a time */
	struct buf heard;
};

static void hear_starttls(struct caller_port *port)
{
	buf_add_str(&container_of(port, struct talk, port)->heard, "starttls;");
}

static void hear_ready(struct caller_port *port)
{
	struct talk *t = container_of(port, struct talk, port);
	const struct imap_caller_space *space = imap_caller_space(t->caller);

	buf_printf(&t->heard, "ready %c <%.*s><%.*s>;", space->separator,
		   SLICE_FMT(space->others), SLICE_FMT(space->shared));
}

static void hear_done(struct caller_port *port, struct caller_call *head,
		      struct slice text unused_arg)
{
	struct imap_call *call = container_of(head, struct imap_call, head);
	struct talk *t = container_of(port, struct talk, port);

	buf_printf(&t->heard, "%d %s;", (int)(call - t->calls),
		   head->err     ? err_name(head->err)
		   : call->found ? "found"
				 : "none");
}

static void talk_init(struct talk *t, size_t piece)
{
	*t = (struct talk){
		.port = { .starttls = hear_starttls,
			  .ready = hear_ready,
			  .done = hear_done },
		.config = { .user = "murder",
			    .password = "pass",
			    .plain_without_tls = true,
			    .answer_timeout_ms = 30000 },
		.piece = piece,
	};
	t->caller = caller_new(&imap_caller_protocol, &t->config, &t->port, 0);
}

/* As in test/unit/mupdate/test_caller.c. */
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

/* The server says it; octets that the client does not take are given back. */
static struct slice say(struct talk *t, const char *text)
{
	struct slice in = slice_str(text);

	while (in.len) {
		size_t taken =
			caller_feed(t->caller, 0, slice_first(in, t->piece));

		if (taken == 0)
			break;
		in = slice_from(in, taken);
	}
	return in;
}

static void expect_buf(struct buf *buf, const char *want)
{
	cr_assert_str_eq(buf_cstr(buf), want, "%s", buf_cstr(buf));
	buf_clear(buf);
}

static void expect_said(struct talk *t, const char *want)
{
	expect_buf(&t->caller->out, want);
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
	say(t, GREETING);
	expect_said(t, "X1 CAPABILITY\r\n");
	say(t, "* CAPABILITY IMAP4rev1 AUTH=PLAIN SASL-IR\r\n"
	       "X1 OK Completed\r\n");
	expect_said(t, "X2 AUTHENTICATE PLAIN AG11cmRlcgBwYXNz\r\n");
	say(t, "X2 OK [CAPABILITY IMAP4rev1 ACL] Success\r\n");
	expect_said(t, "X3 NAMESPACE\r\n");
	say(t, SPACES "X3 OK Completed\r\n");
	expect_buf(&t->heard, "ready . <user.><>;");
}

static void ask(struct talk *t, int n, const char *name)
{
	imap_caller_look(t->caller, 0, &t->calls[n], slice_str(name));
}

/* ---- questions ---- */

Test(imap_caller, asks_for_many_mailboxes_at_a_time)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		ask(&t, 0, "user.a");
		ask(&t, 1, "user.b");
		ask(&t, 2, "user.c d");
		expect_said(&t, "X4 LIST \"\" user.a\r\n"
				"X5 LIST \"\" user.b\r\n"
				"X6 LIST \"\" \"user.c d\"\r\n");
		say(&t, "* LIST (\\HasNoChildren) \".\" \"user.a\"\r\n"
			"X4 OK Completed (0.000 secs 1 calls)\r\n"
			"X5 OK Completed\r\n"
			"* LIST () NIL \"user.c d\"\r\n"
			"X6 OK Completed\r\n");
		expect_buf(&t.heard, "0 found;1 none;2 found;");
	}
}

/* RFC 9051 section 5.5: they are answered side by side. */
Test(imap_caller, knows_answers_by_their_names)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		ask(&t, 0, "user.a");
		ask(&t, 1, "user.b");
		say(&t, "* LIST () \".\" user.b\r\n"
			"X4 OK Completed\r\n"
			"X5 OK Completed\r\n");
		expect_buf(&t.heard, "0 none;1 found;");
		/* Cyrus writes a name with quotes or backslashes so. */
		ask(&t, 2, "user.a\\b");
		say(&t,
		    "* LIST () \".\" {8}\r\nuser.a\\b\r\nX6 OK Completed\r\n");
		expect_buf(&t.heard, "2 found;");
	}
}

/* It has inferiors, but is no mailbox itself. */
Test(imap_caller, takes_a_bare_name_for_none)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		ask(&t, 0, "user.a");
		ask(&t, 1, "user.\xc3\xa9");
		say(&t, "* LIST (\\HasChildren \\NonExistent) \".\" user.a\r\n"
			"* LIST (\\noselect) \".\" \"user.&AOk-\"\r\n"
			"X4 OK Completed\r\n"
			"X5 OK Completed\r\n");
		expect_buf(&t.heard, "0 none;1 none;");
	}
}

Test(imap_caller, takes_no_silence_for_an_answer)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		ask(&t, 0, "user.a");
		ask(&t, 1, "user.b");
		ask(&t, 2, "user.c");
		say(&t, "X4 NO Permission denied\r\n"
			"X5 BAD Missing arguments\r\n"
			"* BYE Shutting down\r\n");
		expect_buf(&t.heard, "0 DENIED;1 INVALID;2 CLOSED;");
		expect_end(&t, ERR_CLOSED, "Shutting down");
	}
	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		cr_assert_eq(caller_tick(t.caller, 90000), UINT64_MAX);
		imap_caller_look(t.caller, 90000, &t.calls[0],
				 SLICE_LIT("user.a"));
		cr_assert_eq(caller_tick(t.caller, 90000), 120000);
		caller_tick(t.caller, 120000);
		expect_buf(&t.heard, "0 TIMEOUT;");
	}
}

Test(imap_caller, says_that_it_leaves)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		log_in(&t);
		caller_logout(t.caller);
		expect_said(&t, "X4 LOGOUT\r\n");
		expect_end(&t, ERR_NONE, "");
	}
}

/* ---- logging in ---- */

/* What was offered in the clear is forgotten, also what stands behind. */
Test(imap_caller, begins_anew_under_tls)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.starttls = true;
		say(&t, GREETING);
		say(&t, "* CAPABILITY IMAP4rev1 STARTTLS AUTH=PLAIN\r\n"
			"X1 OK Completed\r\n");
		expect_said(&t, "X1 CAPABILITY\r\nX2 STARTTLS\r\n");
		cr_assert_eq(say(&t, "X2 OK Begin\r\n* CAPABILITY X\r\n").len,
			     strlen("* CAPABILITY X\r\n"));
		expect_buf(&t.heard, "starttls;");
		caller_tls_up(t.caller, 0, SLICE_NONE);
		expect_said(&t, "X3 CAPABILITY\r\n");
		say(&t, "* CAPABILITY IMAP4rev1\r\nX3 OK Completed\r\n");
		expect_said(&t, "X4 LOGIN \"murder\" \"pass\"\r\n");
	}
}

Test(imap_caller, uses_tls_where_there_is_no_other_way)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		say(&t, GREETING);
		say(&t, "* CAPABILITY IMAP4rev1 STARTTLS LOGINDISABLED\r\n"
			"X1 OK Completed\r\n");
		expect_said(&t, "X1 CAPABILITY\r\nX2 STARTTLS\r\n");
		say(&t, "X2 NO Starttls failed\r\n");
		expect_end(&t, ERR_DENIED, "Starttls failed");
	}
	for (talk_begin(&t); t.piece; talk_again(&t)) {
		say(&t, GREETING);
		say(&t, "* CAPABILITY IMAP4rev1 LOGINDISABLED\r\n"
			"X1 OK Completed\r\n");
		expect_end(&t, ERR_AUTH,
			   "no login mechanism that both sides allow");
	}
	for (talk_begin(&t); t.piece; talk_again(&t)) {
		t.config.starttls = true;
		say(&t, GREETING "* CAPABILITY AUTH=PLAIN\r\nX1 OK\r\n");
		expect_end(&t, ERR_DENIED, "server offers no STARTTLS");
	}
}

Test(imap_caller, waits_for_a_challenge_without_sasl_ir)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		say(&t, GREETING "* CAPABILITY AUTH=PLAIN\r\nX1 OK\r\n");
		expect_said(&t, "X1 CAPABILITY\r\nX2 AUTHENTICATE PLAIN\r\n");
		say(&t, "+ \r\n");
		expect_said(&t, "AG11cmRlcgBwYXNz\r\n");
		say(&t, "X2 NO authentication failure\r\n");
		expect_end(&t, ERR_AUTH, "authentication failure");
	}
}

Test(imap_caller, wants_proof_of_the_server)
{
	struct talk t;

	for (talk_begin(&t); t.piece; talk_again(&t)) {
		say(&t, GREETING "* CAPABILITY AUTH=SCRAM-SHA-256 AUTH=PLAIN "
				 "SASL-IR\r\nX1 OK\r\nX2 OK\r\n");
		expect_end(&t, ERR_AUTH, "server failed mutual authentication");
	}
}

Test(imap_caller, reads_namespaces_of_any_kind)
{
	static const struct {
		const char *said;
		const char *heard;
	} cases[] = {
		{ "((\"\" \"/\")) ((\"Other Users/\" \"/\")) "
		  "((\"Shared Folders/\" \"/\"))",
		  "ready / <Other Users/><Shared Folders/>;" },
		{ "NIL ((\"Autres/\" \"/\")) ((\"Partag&AOk-s/\" \"/\"))",
		  "ready / <Autres/><Partag\xc3\xa9s/>;" },
		{ "((\"\" \"/\")(\"#mh/\" NIL \"X\" (\"a)\" \"b\"))) NIL NIL",
		  "ready / <><>;" },
		{ "NIL NIL ((\"\" \".\"))", "ready . <><>;" },
		{ "NIL NIL NIL", "" },
		{ "((\"\" \"/\")", "" },
		{ "", "" },
	};
	struct talk t;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		for (talk_begin(&t); t.piece; talk_again(&t)) {
			say(&t, GREETING "* CAPABILITY AUTH=PLAIN SASL-IR\r\n"
					 "X1 OK\r\nX2 OK\r\n* NAMESPACE ");
			say(&t, cases[i].said);
			say(&t, "\r\nX3 OK Completed\r\n");
			expect_buf(&t.heard, cases[i].heard);
			cr_assert_eq(t.caller->phase == CALLER_CLOSED,
				     cases[i].heard[0] == '\0');
		}
}

Test(imap_caller, hangs_up_on_nonsense)
{
	static const struct {
		const char *said;
		const char *why;
	} cases[] = {
		{ "X5 OK\r\n", "response to no pending command" },
		{ "X0 OK\r\n", "response to no pending command" },
		{ "\r\n", "response to no pending command" },
		{ "* LIST user.a\r\n", "malformed LIST response" },
		{ "* LIST (\\X \".\" user.a\r\n", "malformed LIST response" },
		{ "* LIST () \".\" {x}\r\n", "malformed LIST response" },
		{ "* x {65536}\r\n", "response is too long" },
	};
	struct talk t;

	for (size_t i = 0; i < ARRAY_LEN(cases); i++)
		for (talk_begin(&t); t.piece; talk_again(&t)) {
			log_in(&t);
			ask(&t, 0, "user.a");
			say(&t, cases[i].said);
			cr_assert(t.caller->phase == CALLER_CLOSED);
			cr_assert(strncmp(buf_cstr(&t.heard), "0 ", 2) == 0);
			cr_assert(!strstr(buf_cstr(&t.heard), "none"));
		}
}
