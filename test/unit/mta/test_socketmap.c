/*
 * The core of listen.socketmap.
 */
#include <criterion/criterion.h>

#include "mta/socketmap.h"

static struct mta_session *session;
static struct socketmap_request *request;

static void ask(void *owner unused_arg, void *arg)
{
	request = arg;
}

static size_t feed(const char *text)
{
	return mta_session_feed(session, 0, slice_str(text));
}

static void answer_with(enum err err, struct slice value)
{
	cr_assert(session->wait == MTA_WAIT_DRIVER);
	request->err = err;
	buf_add_slice(&request->value, value);
	mta_session_answer(session, 0);
}

static const char *output(void)
{
	return buf_cstr(&session->out);
}

static void open_session(void)
{
	session = socketmap_session_new(1000, ask, NULL, 0);
}

static void close_session(void)
{
	mta_session_free(&session);
}

TestSuite(socketmap, .init = open_session, .fini = close_session);

Test(socketmap, only_a_missing_key_is_not_found)
{
	cr_assert_eq(feed("11:aliases a b,9:domains x,"), 15);
	cr_assert_eq(request->map, SOCKETMAP_ALIASES);
	cr_assert(slice_eq(request->key, SLICE_LIT("a b")));
	answer_with(ERR_NONE, SLICE_LIT("jane"));
	(void)feed("9:domains x,");
	request->is_absent = true;
	answer_with(ERR_NONE, SLICE_LIT("unused"));
	(void)feed("9:domains x,");
	answer_with(ERR_NOTFOUND, SLICE_LIT("why"));
	cr_assert_str_eq(output(), "7:OK jane,9:NOTFOUND ,8:TEMP why,");
}

Test(socketmap, odd_keys_reach_no_driver)
{
	(void)feed("8:domains ,10:domains a\n,100008:domains ");
	for (int i = 0; i < 10000; i++)
		(void)feed("0123456789");
	(void)feed(",");
	cr_assert_str_eq(output(), "9:NOTFOUND ,9:NOTFOUND ,9:NOTFOUND ,");
}

Test(socketmap, an_unknown_map_is_a_permanent_error)
{
	(void)feed("7:users a,");
	cr_assert_not_null(strstr(output(), ":PERM no such map"));
}

Test(socketmap, a_result_that_postfix_cannot_read_is_temporary)
{
	static const uint8_t value[SOCKETMAP_REPLY_MAX];

	(void)feed("9:aliases a,");
	answer_with(ERR_NONE, slice_of(value, sizeof(value)));
	cr_assert_str_eq(output(), "27:TEMP the result is too long,");
}

Test(socketmap, another_protocol_is_closed)
{
	(void)feed("get jane\n");
	cr_assert(mta_session_closing(session));
	cr_assert_not_null(session->error);
}
