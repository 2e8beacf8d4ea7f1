/*
 * The core of listen.auth, in what real MTAs seldom do.
 */
#include <criterion/criterion.h>

#include "mta/dovecot_auth.h"

#define DELAY_MS 2000
#define IDLE_MS 60000
#define JANE "resp=AGphbmUAcHc=" /* PLAIN: jane, pw */

static struct mta_session *session;
static struct dovecot_auth_request *request;

static void ask(void *owner unused_arg, void *arg)
{
	request = arg;
}

static size_t say(const char *text)
{
	return mta_session_feed(session, 0, slice_str(text));
}

static void expect(const char *text)
{
	struct buf *out = &session->out;

	cr_assert_str_eq(buf_cstr(out), text);
	buf_clear(out);
}

static void answer(enum err err, const char *user)
{
	cr_assert(session->wait == MTA_WAIT_DRIVER);
	request->err = err;
	request->user = slice_str(user);
	mta_session_answer(session, 0);
}

static void start(void)
{
	const struct dovecot_auth_config config = {
		.mechanisms = AUTH_PLAIN | AUTH_LOGIN,
		.pid = 7,
		.connection = 8,
		.delay_ms = DELAY_MS,
		.idle_timeout_ms = IDLE_MS,
	};

	session = dovecot_auth_session_new(&config, ask, NULL, 0);
	expect("VERSION\t1\t2\nMECH\tPLAIN\tplaintext\nMECH\tLOGIN\tplaintext\n"
	       "SPID\t7\nCUID\t8\nCOOKIE\t00000000000000000000000000000000\n"
	       "DONE\n");
	(void)say("VERSION\t1\t0\nCPID\t1\n");
}

static void stop(void)
{
	mta_session_free(&session);
}

TestSuite(dovecot_auth, .init = start, .fini = stop);

Test(dovecot_auth, fields_after_the_response_are_ignored)
{
	(void)say("AUTH\t1\tPLAIN\trip=192.0.2.7\t" JANE
		  "\trip=10.0.0.1\tsecured\n");
	cr_assert_str_eq(request->client.address, "192.0.2.7");
	cr_assert_not(request->client.secured);
	answer(ERR_NONE, "a\tb\n\001");
	expect("OK\t1\tuser=a\001tb\001n\0011\n");
}

Test(dovecot_auth, a_wrong_password_delays_the_reply_and_the_next_attempt)
{
	(void)say("AUTH\t1\tPLAIN\t" JANE "\n");
	answer(ERR_AUTH, "");
	cr_assert_eq(say("AUTH\t2\tPLAIN\t" JANE "\n"), 0);
	cr_assert_eq(mta_session_tick(session, DELAY_MS - 1), DELAY_MS);
	expect("");
	cr_assert_eq(mta_session_tick(session, DELAY_MS), DELAY_MS + IDLE_MS);
	expect("FAIL\t1\tuser=jane\n");
}

Test(dovecot_auth, the_throttle_closes_without_a_verdict)
{
	(void)say("AUTH\t1\tPLAIN\t" JANE "\n");
	answer(ERR_LOCKED, "");
	expect("");
	cr_assert(mta_session_closing(session));
	cr_assert_null(session->error);
}

Test(dovecot_auth, a_new_exchange_replaces_the_old_one)
{
	(void)say("AUTH\t1\tPLAIN\nAUTH\t2\tplain\tresp=\nCONT\t1\tAAAA\n"
		  "CONT\t2\t!\nAUTH\t3\tEXTERNAL\tresp==\n");
	expect("CONT\t1\t\nCONT\t2\t\nFAIL\t1\treason=no such request\n"
	       "FAIL\t2\treason=not base64\n"
	       "FAIL\t3\treason=unsupported mechanism\n");
}

Test(dovecot_auth, a_line_has_a_limit)
{
	for (size_t i = 0; i < DOVECOT_AUTH_LINE_MAX; i++)
		(void)say("A");
	cr_assert_not(mta_session_closing(session));
	(void)say("A");
	cr_assert_str_eq(session->error, "line too long");
}

Test(dovecot_auth, a_silent_client_is_closed)
{
	cr_assert_eq(mta_session_tick(session, 0), IDLE_MS);
	cr_assert_eq(mta_session_tick(session, IDLE_MS), UINT64_MAX);
	cr_assert(mta_session_closing(session));
}
