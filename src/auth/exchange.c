/*
 * Lines of base64 around the steps of server.c.
 */
#include "auth/exchange.h"

#include "auth/gssapi.h"
#include "base/text/base64.h"
#include "base/mem.h"
#include "base/panic.h"

struct auth_exchange {
	struct auth_server *server;
	bool proved;  /* the last word was sent: expects an empty line */
	bool refused; /* auth_exchange_refuse_token has made a line */
	struct buf line;
	struct buf user; /* SASLprepped */
	struct auth_login login;
	struct auth_gssapi gssapi;
	const char *error;
};

void auth_channel_fini(struct auth_channel *channel)
{
	buf_fini(&channel->exporter);
	buf_fini(&channel->unique);
	buf_fini(&channel->external);
}

struct auth_exchange *auth_exchange_new(enum auth_mechanism mechanism,
					const struct auth_channel *channel)
{
	struct auth_exchange *exchange = mem_zalloc(1, sizeof(*exchange));
	struct auth_channel tls =
		channel ? *channel : (struct auth_channel){ 0 };

	exchange->login.mechanism = mechanism;
	exchange->server =
		auth_server_new(mechanism, buf_slice(&tls.exporter),
				tls.exporter.len > 0, buf_slice(&tls.external));
	auth_server_set_tls_unique(exchange->server, buf_slice(&tls.unique));
	return exchange;
}

void auth_exchange_free(struct auth_exchange **exchangep)
{
	struct auth_exchange *exchange = *exchangep;

	*exchangep = NULL;
	if (!exchange)
		return;
	auth_server_free(&exchange->server);
	if (exchange->gssapi.context)
		exchange->gssapi.free_context(exchange->gssapi.context);
	secret_fini(&exchange->gssapi.response);
	buf_fini(&exchange->gssapi.challenge);
	buf_fini(&exchange->line);
	buf_fini(&exchange->user);
	mem_free(exchange);
}

static enum auth_next bad(struct auth_exchange *exchange, const char *error)
{
	exchange->error = error;
	return AUTH_NEXT_BAD;
}

static enum auth_next challenge(struct auth_exchange *exchange)
{
	buf_clear(&exchange->line);
	base64_encode(auth_server_challenge(exchange->server), &exchange->line);
	return AUTH_NEXT_LINE;
}

/* False: SASLprep refuses the name; it stands there as it came. */
static bool take_user(struct auth_exchange *exchange)
{
	struct slice name = auth_server_authcid(exchange->server);

	buf_clear(&exchange->user);
	if (name.len == 0 || !auth_user_prepare(name, &exchange->user))
		return true;
	buf_set(&exchange->user, name);
	return false;
}

static enum auth_next refuse(struct auth_exchange *exchange)
{
	(void)take_user(exchange);
	exchange->login = (struct auth_login){
		.authcid = buf_slice(&exchange->user),
		.mechanism = exchange->login.mechanism,
		.wrong = true,
	};
	return AUTH_NEXT_LOGIN;
}

static enum auth_next login(struct auth_exchange *exchange, bool proved)
{
	if (!take_user(exchange))
		return refuse(exchange);
	exchange->login = (struct auth_login){
		.authcid = buf_slice(&exchange->user),
		.authzid = auth_server_authzid(exchange->server),
		.mechanism = exchange->login.mechanism,
		.proved = proved,
	};
	if (!proved)
		exchange->login.password =
			auth_server_password(exchange->server);
	return AUTH_NEXT_LOGIN;
}

static enum auth_next next(struct auth_exchange *exchange, enum auth_step step)
{
	switch (step) {
	case AUTH_STEP_CHALLENGE:
		return challenge(exchange);
	case AUTH_STEP_KEYS:
		/* A name that SASLprep refuses is an unknown one. */
		(void)take_user(exchange);
		return AUTH_NEXT_KEYS;
	case AUTH_STEP_PASSWORD:
		return login(exchange, false);
	case AUTH_STEP_PROVED:
		(void)login(exchange, true);
		if (!exchange->login.wrong &&
		    auth_server_challenge(exchange->server).len > 0) {
			exchange->proved = true;
			exchange->login.early = true;
			(void)challenge(exchange);
		}
		return AUTH_NEXT_LOGIN;
	case AUTH_STEP_FAIL:
		return refuse(exchange);
	case AUTH_STEP_BAD:
		return bad(exchange, "malformed response for this mechanism");
	}
	PANIC("step %d of SASL", (int)step);
}

static enum auth_next pass_to_gssapi(struct auth_exchange *exchange,
				     struct slice response)
{
	struct auth_gssapi *gssapi = &exchange->gssapi;

	secret_fini(&gssapi->response);
	buf_add_slice(&gssapi->response, response);
	buf_clear(&gssapi->challenge);
	exchange->login.gssapi = gssapi;
	exchange->login.early = !gssapi->is_last;
	return AUTH_NEXT_LOGIN;
}

static enum auth_next feed(struct auth_exchange *exchange, struct slice base64,
			   bool has_response)
{
	struct buf response = { 0 };
	enum auth_next then;

	if (base64_decode(base64, &response))
		then = bad(exchange, "not base64");
	else if (exchange->login.mechanism == AUTH_GSSAPI && has_response)
		then = pass_to_gssapi(exchange, buf_slice(&response));
	else if (exchange->proved && response.len)
		then = bad(exchange, "an empty line was expected");
	else if (exchange->proved)
		then = login(exchange, true);
	else
		then = next(exchange, auth_server_feed(exchange->server,
						       buf_slice(&response),
						       has_response));
	secret_fini(&response);
	return then;
}

enum auth_next auth_exchange_begin(struct auth_exchange *exchange,
				   struct slice initial, bool has_initial)
{
	if (slice_eq(initial, SLICE_LIT("=")))
		initial = SLICE_NONE;
	return feed(exchange, initial, has_initial);
}

enum auth_next auth_exchange_feed(struct auth_exchange *exchange,
				  struct slice line)
{
	if (slice_eq(line, SLICE_LIT("*")))
		return bad(exchange, "authentication cancelled");
	return feed(exchange, line, true);
}

enum auth_next auth_exchange_keys(struct auth_exchange *exchange,
				  const struct auth_keys *keys)
{
	return next(exchange, auth_server_keys(exchange->server, keys));
}

bool auth_exchange_refuse_token(struct auth_exchange *exchange)
{
	if (exchange->refused ||
	    !auth_mechanism_has_token(exchange->login.mechanism))
		return false;
	exchange->refused = true;
	buf_clear(&exchange->line);
	base64_encode(exchange->login.mechanism == AUTH_XOAUTH2
			      ? SLICE_LIT("{\"status\":\"401\","
					  "\"schemes\":\"bearer\"}")
			      : SLICE_LIT("{\"status\":\"invalid_token\"}"),
		      &exchange->line);
	return true;
}

bool auth_exchange_has_refused(const struct auth_exchange *exchange)
{
	return exchange->refused;
}

struct slice auth_exchange_line(const struct auth_exchange *exchange)
{
	if (exchange->login.gssapi)
		return buf_slice(&exchange->gssapi.challenge);
	return buf_slice(&exchange->line);
}

struct slice auth_exchange_user(const struct auth_exchange *exchange)
{
	return buf_slice(&exchange->user);
}

const struct auth_login *
auth_exchange_login(const struct auth_exchange *exchange)
{
	return &exchange->login;
}

const char *auth_exchange_error(const struct auth_exchange *exchange)
{
	return exchange->error;
}
