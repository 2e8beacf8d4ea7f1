/*
 * SASL exchanges in lines, seen from the server.
 */
#include "auth/exchange.h"

#include <criterion/criterion.h>

#include "base/attr.h"
#include "base/text/base64.h"
#include "scram_client.h"

static struct auth_exchange *new_exchange(enum auth_mechanism mechanism)
{
	return auth_exchange_new(mechanism, NULL);
}

static void expect_text(struct slice got, const char *text)
{
	cr_expect(slice_eq(got, slice_str(text)), "\"%.*s\", not \"%s\"",
		  SLICE_FMT(got), text);
}

static enum auth_next begin(struct auth_exchange *exchange, const char *initial)
{
	return auth_exchange_begin(exchange, slice_str(initial), true);
}

static enum auth_next begin_without(struct auth_exchange *exchange)
{
	return auth_exchange_begin(exchange, SLICE_NONE, false);
}

static enum auth_next say(struct auth_exchange *exchange, const char *line)
{
	return auth_exchange_feed(exchange, slice_str(line));
}

static void expect_login(const struct auth_exchange *exchange,
			 const char *authcid, const char *authzid,
			 const char *password)
{
	const struct auth_login *login = auth_exchange_login(exchange);

	expect_text(login->authcid, authcid);
	expect_text(login->authzid, authzid);
	expect_text(login->password, password ? password : "");
	cr_expect_eq(login->proved, !password);
	cr_expect(!login->wrong && !login->early);
}

/* ---- PLAIN and EXTERNAL ---- */

Test(auth_exchange, plain_with_an_initial_response)
{
	struct auth_exchange *exchange = new_exchange(AUTH_PLAIN);

	cr_expect_eq(begin(exchange, "AGpvaG4Ac2VjcmV0"), AUTH_NEXT_LOGIN);
	expect_login(exchange, "john", "", "secret");
	auth_exchange_free(&exchange);
	cr_expect_null(exchange);
	auth_exchange_free(&exchange);
}

Test(auth_exchange, plain_without_an_initial_response)
{
	struct auth_exchange *exchange = new_exchange(AUTH_PLAIN);

	cr_expect_eq(begin_without(exchange), AUTH_NEXT_LINE);
	expect_text(auth_exchange_line(exchange), "");
	cr_expect_eq(say(exchange, "YWRtaW4Aam9obgBzZWNyZXQ="),
		     AUTH_NEXT_LOGIN);
	expect_login(exchange, "john", "admin", "secret");
	auth_exchange_free(&exchange);
}

Test(auth_exchange, login_asks_for_name_and_password)
{
	struct auth_exchange *exchange = new_exchange(AUTH_LOGIN);

	cr_expect_eq(begin_without(exchange), AUTH_NEXT_LINE);
	expect_text(auth_exchange_line(exchange), "VXNlcm5hbWU6");
	cr_expect_eq(say(exchange, "am9obg=="), AUTH_NEXT_LINE);
	expect_text(auth_exchange_line(exchange), "UGFzc3dvcmQ6");
	cr_expect_eq(say(exchange, "c2VjcmV0"), AUTH_NEXT_LOGIN);
	expect_login(exchange, "john", "", "secret");
	auth_exchange_free(&exchange);
}

/* RFC 4959 section 3: "=" is a response, and empty. */
Test(auth_exchange, external_with_an_empty_initial_response)
{
	struct auth_channel channel = { 0 };
	struct auth_exchange *exchange;

	buf_add_str(&channel.external, "be1");
	exchange = auth_exchange_new(AUTH_EXTERNAL, &channel);
	auth_channel_fini(&channel);
	cr_expect_eq(begin(exchange, "="), AUTH_NEXT_LOGIN);
	expect_login(exchange, "be1", "", NULL);
	auth_exchange_free(&exchange);
}

Test(auth_exchange, external_of_nobody)
{
	struct auth_exchange *exchange = new_exchange(AUTH_EXTERNAL);

	cr_expect_eq(begin(exchange, "="), AUTH_NEXT_LOGIN);
	cr_expect(auth_exchange_login(exchange)->wrong);
	auth_exchange_free(&exchange);
}

/* SASLprep drops a soft hyphen and refuses control characters (RFC 4013). */
Test(auth_exchange, names_are_prepared)
{
	struct auth_exchange *exchange = new_exchange(AUTH_PLAIN);
	struct buf line = { 0 };

	base64_encode(SLICE_LIT("\0jo\xc2\xadhn\0secret"), &line);
	cr_expect_eq(begin(exchange, buf_cstr(&line)), AUTH_NEXT_LOGIN);
	expect_login(exchange, "john", "", "secret");
	auth_exchange_free(&exchange);
	exchange = new_exchange(AUTH_PLAIN);
	buf_clear(&line);
	base64_encode(SLICE_LIT("\0jo\ahn\0secret"), &line);
	cr_expect_eq(begin(exchange, buf_cstr(&line)), AUTH_NEXT_LOGIN);
	cr_expect(auth_exchange_login(exchange)->wrong);
	auth_exchange_free(&exchange);
	buf_fini(&line);
}

/* ---- what is no exchange ---- */

Test(auth_exchange, a_star_gives_up)
{
	struct auth_exchange *exchange = new_exchange(AUTH_PLAIN);

	cr_expect_eq(begin_without(exchange), AUTH_NEXT_LINE);
	cr_expect_eq(say(exchange, "*"), AUTH_NEXT_BAD);
	cr_expect_str_eq(auth_exchange_error(exchange),
			 "authentication cancelled");
	auth_exchange_free(&exchange);
}

Test(auth_exchange, lines_that_are_wrong)
{
	static const struct {
		const char *line;
		const char *error;
	} cases[] = {
		{ "AGpv!", "not base64" },
		{ "=", "not base64" },
		{ "AGpvaG4", "not base64" },
		{ "", "malformed response for this mechanism" },
		{ "am9obg==", "malformed response for this mechanism" },
	};

	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct auth_exchange *exchange = new_exchange(AUTH_PLAIN);

		cr_assert_eq(begin_without(exchange), AUTH_NEXT_LINE);
		cr_expect_eq(say(exchange, cases[i].line), AUTH_NEXT_BAD);
		cr_expect_str_eq(auth_exchange_error(exchange), cases[i].error,
				 "%s", cases[i].line);
		auth_exchange_free(&exchange);
	}
}

/* ---- SCRAM ---- */

struct scram {
	struct auth_exchange *exchange;
	struct scram_client client;
	struct auth_keys keys;
	struct buf octets;
	struct buf line;
};

static void scram_init(struct scram *s, const char *user)
{
	*s = (struct scram){
		.exchange = new_exchange(AUTH_SCRAM_SHA_256),
		.client = { .gs2 = "n,,",
			    .user = user,
			    .nonce = "rOprNGfwEbeRWgbNEkqO",
			    .password = "pencil" },
		.keys = scram_keys_of("pencil"),
	};
}

static void scram_fini(struct scram *s)
{
	auth_exchange_free(&s->exchange);
	scram_client_fini(&s->client);
	buf_fini(&s->octets);
	buf_fini(&s->line);
}

/* The octets of the server's last line. */
static struct slice heard(struct scram *s)
{
	buf_clear(&s->octets);
	cr_assert_eq(base64_decode(auth_exchange_line(s->exchange), &s->octets),
		     ERR_NONE);
	return buf_slice(&s->octets);
}

static enum auth_next say_first(struct scram *s)
{
	buf_clear(&s->octets);
	buf_clear(&s->line);
	scram_client_first(&s->client, &s->octets);
	base64_encode(buf_slice(&s->octets), &s->line);
	return auth_exchange_begin(s->exchange, buf_slice(&s->line), true);
}

static enum auth_next say_final(struct scram *s)
{
	struct buf final = { 0 };

	cr_assert(scram_client_final(&s->client, heard(s), &final));
	buf_clear(&s->line);
	base64_encode(buf_slice(&final), &s->line);
	buf_fini(&final);
	return auth_exchange_feed(s->exchange, buf_slice(&s->line));
}

/* The server's proof is a challenge more, and its answer an empty line. */
Test(auth_exchange, scram)
{
	struct scram s;

	scram_init(&s, "user");
	cr_assert_eq(say_first(&s), AUTH_NEXT_KEYS);
	expect_text(auth_exchange_user(s.exchange), "user");
	cr_assert_eq(auth_exchange_keys(s.exchange, &s.keys), AUTH_NEXT_LINE);
	cr_assert_eq(say_final(&s), AUTH_NEXT_LOGIN);
	cr_assert(auth_exchange_login(s.exchange)->early);
	cr_expect(scram_client_check(&s.client, heard(&s)));
	cr_expect_eq(say(s.exchange, ""), AUTH_NEXT_LOGIN);
	expect_login(s.exchange, "user", "", NULL);
	scram_fini(&s);
}

Test(auth_exchange, scram_with_more_than_an_empty_line_at_the_end)
{
	struct scram s;

	scram_init(&s, "user");
	cr_assert_eq(say_first(&s), AUTH_NEXT_KEYS);
	cr_assert_eq(auth_exchange_keys(s.exchange, &s.keys), AUTH_NEXT_LINE);
	cr_assert_eq(say_final(&s), AUTH_NEXT_LOGIN);
	cr_assert(auth_exchange_login(s.exchange)->early);
	cr_expect_eq(say(s.exchange, "AAAA"), AUTH_NEXT_BAD);
	cr_expect_str_eq(auth_exchange_error(s.exchange),
			 "an empty line was expected");
	scram_fini(&s);
}

Test(auth_exchange, scram_with_a_wrong_password)
{
	struct scram s;

	scram_init(&s, "user");
	s.client.password = "pencils";
	cr_assert_eq(say_first(&s), AUTH_NEXT_KEYS);
	cr_assert_eq(auth_exchange_keys(s.exchange, &s.keys), AUTH_NEXT_LINE);
	cr_expect_eq(say_final(&s), AUTH_NEXT_LOGIN);
	cr_expect(auth_exchange_login(s.exchange)->wrong);
	scram_fini(&s);
}

/* Else the answer would tell which names are none. */
Test(auth_exchange, scram_asks_for_keys_of_names_that_cannot_be)
{
	struct scram s;

	scram_init(&s, "us\aer");
	cr_assert_eq(say_first(&s), AUTH_NEXT_KEYS);
	expect_text(auth_exchange_user(s.exchange), "us\aer");
	scram_fini(&s);
}
