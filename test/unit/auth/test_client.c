/*
 * Logging in to a server: our own, and what one may say that is none.
 */
#include "auth/client.h"

#include <criterion/criterion.h>

#include "auth/exchange.h"
#include "scram_client.h"

static const struct slice exporter = { (const uint8_t *)"channel", 7 };

struct login {
	struct auth_client *client;
	struct auth_exchange *server;
	struct auth_keys keys; /* "pencil" */
	struct buf said;       /* by the client, last */
};

static void login_init(struct login *login, enum auth_mechanism mechanism,
		       const char *password)
{
	struct auth_channel channel = { 0 };

	buf_add_slice(&channel.exporter, exporter);
	*login = (struct login){
		.client =
			auth_client_new(mechanism, exporter, "jane", password),
		.server = auth_exchange_new(mechanism, &channel),
		.keys = scram_keys_of("pencil"),
	};
	auth_channel_fini(&channel);
	cr_assert_eq(
		auth_client_answer(login->client, SLICE_NONE, &login->said),
		ERR_NONE);
}

static void login_fini(struct login *login)
{
	auth_client_free(&login->client);
	auth_exchange_free(&login->server);
	buf_fini(&login->said);
}

/* What the server says last. */
static enum auth_next talk(struct login *login)
{
	enum auth_next next = auth_exchange_begin(
		login->server, buf_slice(&login->said), true);

	while (next == AUTH_NEXT_LINE || next == AUTH_NEXT_KEYS ||
	       (next == AUTH_NEXT_LOGIN &&
		auth_exchange_login(login->server)->early)) {
		if (next == AUTH_NEXT_KEYS) {
			next = auth_exchange_keys(login->server, &login->keys);
			continue;
		}
		buf_clear(&login->said);
		cr_assert_eq(
			auth_client_answer(login->client,
					   auth_exchange_line(login->server),
					   &login->said),
			ERR_NONE);
		next = auth_exchange_feed(login->server,
					  buf_slice(&login->said));
	}
	return next;
}

Test(auth_client, scram_takes_a_password_with_an_emoji)
{
	static const char password[] = "pencil\xf0\x9f\x98\x80";
	struct login login;

	login_init(&login, AUTH_SCRAM_SHA_256_PLUS, password);
	login.keys = scram_keys_of(password);
	cr_assert_eq(talk(&login), AUTH_NEXT_LOGIN);
	cr_assert_not(auth_exchange_login(login.server)->wrong);
	cr_assert(auth_client_complete(login.client));
	login_fini(&login);
}

Test(auth_client, every_mechanism_logs_in)
{
	static const enum auth_mechanism all[] = {
		AUTH_PLAIN,
		AUTH_SCRAM_SHA_256_PLUS,
	};
	struct login login;

	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		login_init(&login, all[i], "pencil");
		cr_assert_eq(talk(&login), AUTH_NEXT_LOGIN);
		cr_assert_not(auth_exchange_login(login.server)->wrong);
		cr_assert(auth_client_complete(login.client));
		cr_assert(slice_eq(auth_exchange_login(login.server)->authcid,
				   SLICE_LIT("jane")));
		login_fini(&login);
	}
}

Test(auth_client, a_wrong_password_is_refused)
{
	struct login login;

	login_init(&login, AUTH_SCRAM_SHA_256_PLUS, "pen");
	cr_assert_eq(talk(&login), AUTH_NEXT_LOGIN);
	cr_assert(auth_exchange_login(login.server)->wrong);
	cr_assert_not(auth_client_complete(login.client));
	login_fini(&login);
}

/* It may say OK, but not that it knows the password. */
Test(auth_client, a_server_without_the_keys_is_found_out)
{
	static const char *const lies[] = {
		"", "!!!!", "dj1BQUFB",         /* v=AAAA */
		"cj1hYmMscz1BQUFBLGk9NDA5Ng==", /* another nonce */
	};
	struct login login;

	for (size_t i = 0; i < ARRAY_LEN(lies); i++) {
		login_init(&login, AUTH_SCRAM_SHA_256, "pencil");
		cr_assert_eq(auth_client_answer(login.client,
						slice_str(lies[i]),
						&login.said),
			     ERR_AUTH);
		cr_assert_not(auth_client_complete(login.client));
		login_fini(&login);
	}
}

Test(auth_client, a_complete_exchange_takes_no_challenge)
{
	struct login login;

	login_init(&login, AUTH_PLAIN, "pencil");
	cr_assert(slice_eq(buf_slice(&login.said),
			   SLICE_LIT("AGphbmUAcGVuY2ls")));
	cr_assert_eq(auth_client_answer(login.client, SLICE_NONE, &login.said),
		     ERR_AUTH);
	login_fini(&login);
}
