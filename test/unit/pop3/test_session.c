/*
 * What a POP3 session says when its port fails.
 */
#include <criterion/criterion.h>

#include "pop3/session.h"

static struct conversation *talk;
static struct pop3_request *request;
static bool was_refused;

static void check(struct conversation_port *port unused_arg,
		  const struct auth_login *login unused_arg)
{
}

static void ask(struct conversation_port *port unused_arg, void *asked)
{
	request = asked;
}

static void finished(struct conversation_port *port unused_arg,
		     const struct command_report *report)
{
	was_refused = report->refusal.len > 0;
}

static void relay(struct conversation_port *port unused_arg,
		  struct slice command unused_arg, bool writes unused_arg)
{
}

static void bye(struct conversation_port *port unused_arg,
		const char *why unused_arg)
{
}

static void say(const char *text)
{
	cr_assert_eq(conversation_feed(talk, 0, slice_str(text)), strlen(text));
	buf_clear(&talk->out);
}

static const char *answer(enum err err)
{
	static const uint8_t zeroes[POP3_READ_MAX];

	buf_clear(&talk->out);
	request->err = err;
	request->bytes = slice_of(zeroes, request->len);
	conversation_answer(talk, 0);
	return buf_cstr(&talk->out);
}

static void log_in(void)
{
	static struct conversation_port port = { .check = check,
						 .ask = ask,
						 .relay = relay,
						 .finished = finished,
						 .bye = bye };
	const struct conversation_config config = { .software = "Murder" };
	const struct conversation_transport transport = { .tls = true };
	const struct pop3_message message = { .uid = 5,
					      .size = 3 * POP3_READ_MAX };

	talk = pop3_session_new(&port, &config, &transport, 0);
	say("USER jane\r\nPASS two words\r\n");
	conversation_checked(talk, 0, ERR_NONE, false);
	cr_assert_eq(pop3_maildrop_reserve(request->maildrop, 1), ERR_NONE);
	pop3_maildrop_add(request->maildrop, &message);
	cr_assert_str_eq(answer(ERR_NONE), "+OK logged in\r\n");
}

static void end(void)
{
	conversation_free(&talk);
}

TestSuite(session, .init = log_in, .fini = end);

Test(session, an_unknown_outcome_of_quit_gets_no_reply)
{
	say("DELE 1\r\nQUIT\r\n");
	cr_assert(request->kind == POP3_DELETE && uidset_has(request->uids, 5));
	cr_assert_str_eq(answer(ERR_TIMEOUT), "");
	cr_assert(talk->closing);
}

Test(session, a_refusal_of_the_backend_is_reported)
{
	talk->relayed = true;
	say("RETR 1\r\n");
	conversation_from_backend(talk, 0, SLICE_LIT("-ERR gone\r\n"));
	cr_expect(was_refused);
	say("RETR 2\r\n");
	conversation_from_backend(talk, 0, SLICE_LIT("+OK\r\n-x\r\n.\r\n"));
	cr_expect(!was_refused);
}

Test(session, a_kick_during_quit_gets_no_reply)
{
	say("DELE 1\r\nQUIT\r\n");
	conversation_end(talk, "kicked");
	cr_assert(talk->out.len == 0 && conversation_busy(talk));
	cr_assert_str_eq(answer(ERR_NONE), "");
}

Test(session, a_stopping_node_answers_quit)
{
	say("DELE 1\r\nQUIT\r\n");
	conversation_shutdown(talk, "stopping");
	cr_assert_str_eq(answer(ERR_NONE), "+OK bye\r\n");
}

Test(session, a_message_waits_for_the_client_and_may_break_off)
{
	say("RETR 1\r\n");
	(void)answer(ERR_NONE);
	conversation_sent(talk, 0);
	cr_assert_not(conversation_busy(talk));
	buf_clear(&talk->out);
	conversation_sent(talk, 0);
	cr_assert(conversation_busy(talk) && request->offset == POP3_READ_MAX);
	cr_assert_str_eq(answer(ERR_MISSING_BODY), "");
	cr_assert(talk->closing);
}

Test(session, quit_succeeds_although_marking_fails)
{
	say("RETR 1\r\n");
	while (!conversation_wants_input(talk)) {
		(void)answer(ERR_NONE);
		buf_clear(&talk->out);
		conversation_sent(talk, 0);
	}
	say("QUIT\r\n");
	cr_assert(request->kind == POP3_MARK && uidset_has(request->uids, 5));
	cr_assert_str_eq(answer(ERR_TIMEOUT), "+OK bye\r\n");
}

Test(session, a_missing_message_is_refused)
{
	say("RETR 1\r\n");
	cr_assert_str_eq(answer(ERR_MISSING_BODY),
			 "-ERR [SYS/TEMP] the message cannot be read\r\n");
	cr_assert(conversation_wants_input(talk));
}
