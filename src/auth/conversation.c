/*
 * The phases of a conversation, and its login.
 *
 * Every refusal of credentials takes login_delay_ms and looks the same. The
 * port hears of each attempt before the client learns its result.
 */
#include "auth/conversation.h"

#include "base/digest.h"
#include "base/panic.h"

/* ---- life ---- */

static void set_transport(struct conversation *talk,
			  const struct conversation_transport *transport)
{
	talk->transport = *transport;
	talk->transport.exporter = SLICE_NONE;
	talk->transport.unique = SLICE_NONE;
	buf_add_slice(&talk->channel.exporter, transport->exporter);
	buf_add_slice(&talk->channel.unique, transport->unique);
}

void conversation_init(struct conversation *talk,
		       const struct conversation_protocol *protocol,
		       struct conversation_port *port,
		       const struct conversation_config *config,
		       const struct conversation_transport *transport,
		       uint64_t now_ms)
{
	talk->protocol = protocol;
	talk->port = port;
	talk->config = *config;
	talk->now_ms = now_ms;
	talk->login_by_ms = now_ms + config->login_timeout_ms;
	set_transport(talk, transport);
}

static void forget_credentials(struct conversation *talk)
{
	if (talk->exchange)
		auth_exchange_free(&talk->exchange);
	buf_fini(&talk->user);
	secret_fini(&talk->password);
}

void conversation_free(struct conversation **talkp)
{
	struct conversation *talk = *talkp;

	*talkp = NULL;
	forget_credentials(talk);
	auth_channel_fini(&talk->channel);
	buf_fini(&talk->out);
	buf_fini(&talk->object);
	talk->protocol->free(talk);
}

void conversation_close(struct conversation *talk, const char *why)
{
	if (!talk->closing)
		talk->port->bye(talk->port, why);
	talk->closing = true;
}

void conversation_end(struct conversation *talk, const char *why)
{
	if (!talk->closing && (talk->phase == CONVERSATION_READ ||
			       talk->phase == CONVERSATION_DELAY))
		talk->protocol->bye(talk, why);
	conversation_close(talk, why);
}

bool conversation_busy(const struct conversation *talk)
{
	return talk->phase == CONVERSATION_WAIT ||
	       (talk->phase == CONVERSATION_RELAY && !talk->closing);
}

/* After every event. */
static void settle(struct conversation *talk)
{
	if (talk->stopping && !conversation_busy(talk))
		conversation_end(talk, talk->stopping);
}

void conversation_shutdown(struct conversation *talk, const char *why)
{
	talk->stopping = why;
	settle(talk);
}

/* ---- commands ---- */

static void stay_alive(struct conversation *talk)
{
	talk->deadline_ms = talk->now_ms + talk->config.idle_timeout_ms;
}

void conversation_finish(struct conversation *talk, const char *refusal)
{
	const struct command_report report = {
		.name = talk->command,
		.refusal = refusal ? slice_str(refusal) : SLICE_NONE,
		.is_malformed = talk->is_malformed,
		.object = buf_slice(&talk->object),
	};

	forget_credentials(talk);
	talk->phase = CONVERSATION_READ;
	stay_alive(talk);
	talk->port->finished(talk->port, &report);
	buf_fini(&talk->object);
	talk->is_malformed = false;
}

bool conversation_wants_input(const struct conversation *talk)
{
	return talk->phase == CONVERSATION_READ && !talk->closing &&
	       talk->out.len < CONVERSATION_OUTPUT_MAX;
}

size_t conversation_feed(struct conversation *talk, uint64_t now_ms,
			 struct slice in)
{
	size_t taken = 0;

	talk->now_ms = now_ms;
	while (taken < in.len && conversation_wants_input(talk))
		taken += talk->protocol->feed(talk, slice_from(in, taken));
	return taken;
}

void conversation_sent(struct conversation *talk, uint64_t now_ms)
{
	talk->now_ms = now_ms;
	if (talk->phase == CONVERSATION_OUTPUT && !talk->closing &&
	    talk->out.len == 0)
		talk->protocol->more(talk);
}

void conversation_ask(struct conversation *talk, void *request)
{
	talk->phase = CONVERSATION_WAIT;
	talk->port->ask(talk->port, request);
}

/* False: it has ended meanwhile, and the answer is of no use. */
static bool resume(struct conversation *talk, uint64_t now_ms)
{
	MUST(talk->phase == CONVERSATION_WAIT);
	talk->now_ms = now_ms;
	talk->phase = CONVERSATION_READ;
	return !talk->closing;
}

void conversation_answer(struct conversation *talk, uint64_t now_ms)
{
	if (resume(talk, now_ms))
		talk->protocol->answered(talk);
	settle(talk);
}

void conversation_starttls(struct conversation *talk)
{
	conversation_finish(talk, NULL);
	talk->phase = CONVERSATION_TLS;
	talk->port->starttls(talk->port);
}

void conversation_tls_up(struct conversation *talk, uint64_t now_ms,
			 const struct conversation_transport *transport)
{
	talk->now_ms = now_ms;
	talk->phase = CONVERSATION_READ;
	set_transport(talk, transport);
	if (talk->protocol->tls_up && !talk->closing)
		talk->protocol->tls_up(talk);
}

/* ---- relaying ---- */

void conversation_relay(struct conversation *talk, struct slice command,
			bool writes)
{
	talk->phase = CONVERSATION_RELAY;
	talk->deadline_ms = talk->now_ms + CONVERSATION_SILENCE_MS;
	talk->port->relay(talk->port, command, writes);
}

void conversation_from_backend(struct conversation *talk, uint64_t now_ms,
			       struct slice in)
{
	struct slice rest = in;

	talk->now_ms = now_ms;
	if (talk->phase == CONVERSATION_RELAY && !talk->closing) {
		talk->deadline_ms = now_ms + CONVERSATION_SILENCE_MS;
		if (talk->protocol->scan_reply(talk, &rest))
			conversation_finish(talk,
					    talk->protocol->was_refused(talk)
						    ? "refused by the backend"
						    : NULL);
		buf_add_slice(&talk->out, slice_first(in, in.len - rest.len));
	}
	if (rest.len > 0)
		conversation_end(talk, "the backend has ended the session");
	settle(talk);
}

void conversation_not_relayed(struct conversation *talk, uint64_t now_ms,
			      const char *why)
{
	talk->now_ms = now_ms;
	if (!talk->closing)
		talk->protocol->refuse(talk, ERR_UNAVAILABLE, why);
	settle(talk);
}

/* ---- the verdict on a login ---- */

static void refuse_now(struct conversation *talk)
{
	unsigned limit = talk->config.login_failures;

	talk->protocol->refuse(talk, talk->refusal,
			       talk->refusal == ERR_CANNOT
				       ? "this server is not a frontend"
				       : err_text(talk->refusal));
	if (limit > 0 && talk->failures >= limit)
		conversation_end(talk, "too many failed logins");
}

static void refuse(struct conversation *talk, enum err err)
{
	if (err == ERR_LOCKED) {
		conversation_end(talk,
				 "too many failed logins, try again later");
		return;
	}
	if (err == ERR_AUTH || err == ERR_DISABLED || err == ERR_DENIED)
		talk->failures++;
	talk->refusal = err;
	talk->phase = CONVERSATION_DELAY;
	talk->deadline_ms = talk->now_ms;
	if (err == ERR_AUTH)
		talk->deadline_ms += talk->config.login_delay_ms;
}

static void challenge(struct conversation *talk)
{
	talk->protocol->challenge(talk, auth_exchange_line(talk->exchange));
}

void conversation_checked(struct conversation *talk, uint64_t now_ms,
			  enum err err, bool relayed)
{
	if (!resume(talk, now_ms))
		return;
	if (!err && talk->login.wrong)
		err = ERR_AUTH;
	if ((err == ERR_AUTH && talk->exchange &&
	     auth_exchange_refuse_token(talk->exchange)) ||
	    (!err && talk->login.early)) {
		challenge(talk);
	} else if (err) {
		refuse(talk, err);
	} else {
		talk->logged_in = true;
		talk->relayed = relayed;
		talk->protocol->logged_in(talk);
	}
	settle(talk);
}

static void check(struct conversation *talk, const struct auth_login *login)
{
	talk->login = *login;
	talk->phase = CONVERSATION_WAIT;
	talk->port->check(talk->port, &talk->login);
}

/* ---- attempts ---- */

bool conversation_is_private(const struct conversation *talk)
{
	return talk->transport.tls || talk->transport.local ||
	       talk->config.plain_without_tls;
}

void conversation_login(struct conversation *talk, struct slice user,
			struct slice password)
{
	struct auth_login login = { 0 };

	login.wrong = auth_user_prepare(user, &talk->user) != ERR_NONE;
	if (login.wrong) {
		buf_set(&talk->user, slice_first(user, AUTH_USER_MAX));
	}
	buf_add_slice(&talk->password, password);
	login.authcid = buf_slice(&talk->user);
	login.password = buf_slice(&talk->password);
	check(talk, &login);
}

static void go_on(struct conversation *talk, enum auth_next next)
{
	switch (next) {
	case AUTH_NEXT_LINE:
		challenge(talk);
		break;
	case AUTH_NEXT_KEYS:
		talk->phase = CONVERSATION_WAIT;
		talk->port->find_keys(talk->port,
				      auth_exchange_user(talk->exchange));
		break;
	case AUTH_NEXT_LOGIN:
		check(talk, auth_exchange_login(talk->exchange));
		break;
	case AUTH_NEXT_BAD:
		talk->protocol->refuse(talk, ERR_SYNTAX,
				       auth_exchange_error(talk->exchange));
		break;
	}
}

void conversation_keys_found(struct conversation *talk, uint64_t now_ms,
			     const struct auth_keys *keys)
{
	if (!resume(talk, now_ms))
		return;
	if (keys)
		go_on(talk, auth_exchange_keys(talk->exchange, keys));
	else
		refuse(talk, ERR_UNAVAILABLE);
	settle(talk);
}

/* The mechanisms that cannot be used on this connection. */
static unsigned refused_mechanisms(const struct conversation *talk)
{
	unsigned refused = talk->transport.disabled_mechanisms | AUTH_EXTERNAL;

	if (!talk->transport.offers_oauth)
		refused |= AUTH_OAUTHBEARER | AUTH_XOAUTH2;
	if (!talk->transport.offers_gssapi)
		refused |= AUTH_GSSAPI;
	if (talk->channel.exporter.len == 0)
		refused |= AUTH_SCRAM_SHA_256_PLUS;
	return refused;
}

void conversation_mechanisms(const struct conversation *talk, struct buf *out)
{
	static const enum auth_mechanism order[] = {
		AUTH_PLAIN,  AUTH_SCRAM_SHA_256_PLUS, AUTH_SCRAM_SHA_256,
		AUTH_LOGIN,  AUTH_OAUTHBEARER,        AUTH_XOAUTH2,
		AUTH_GSSAPI,
	};
	unsigned hidden = refused_mechanisms(talk);
	size_t start = out->len;

	if (!conversation_is_private(talk))
		return;
	if (!talk->transport.offers_scram)
		hidden |= AUTH_SCRAM_SHA_256 | AUTH_SCRAM_SHA_256_PLUS;
	for (size_t i = 0; i < ARRAY_LEN(order); i++)
		if (!(order[i] & hidden))
			buf_printf(out, "%s%s", out->len > start ? " " : "",
				   auth_mechanism_name(order[i]));
}

void conversation_authenticate(struct conversation *talk,
			       struct slice mechanism,
			       const struct slice *initial)
{
	enum auth_mechanism found = auth_mechanism_find(mechanism);

	if (!found || (found & refused_mechanisms(talk))) {
		talk->protocol->refuse(talk, ERR_SYNTAX, "unknown mechanism");
		return;
	}
	if (!conversation_is_private(talk)) {
		talk->protocol->refuse(talk, ERR_LIMIT, "start TLS first");
		return;
	}
	talk->exchange = auth_exchange_new(found, &talk->channel);
	go_on(talk,
	      auth_exchange_begin(talk->exchange,
				  initial ? *initial : SLICE_NONE, initial));
}

void conversation_respond(struct conversation *talk, struct slice base64)
{
	if (auth_exchange_has_refused(talk->exchange))
		refuse(talk, ERR_AUTH);
	else
		go_on(talk, auth_exchange_feed(talk->exchange, base64));
}

/* ---- time ---- */

/* The stream and the port have deadlines of their own. */
static uint64_t deadline_of(const struct conversation *talk)
{
	if (talk->closing || talk->phase == CONVERSATION_WAIT ||
	    talk->phase == CONVERSATION_OUTPUT)
		return UINT64_MAX;
	return talk->logged_in || talk->phase == CONVERSATION_DELAY
		       ? talk->deadline_ms
		       : talk->login_by_ms;
}

uint64_t conversation_tick(struct conversation *talk, uint64_t now_ms)
{
	talk->now_ms = now_ms;
	if (now_ms < deadline_of(talk))
		return deadline_of(talk);
	if (talk->phase == CONVERSATION_DELAY)
		refuse_now(talk);
	else if (talk->phase == CONVERSATION_RELAY)
		conversation_end(talk, "the backend does not answer");
	else
		conversation_end(talk, talk->logged_in ? "idle for too long"
						       : "no login in time");
	return deadline_of(talk);
}
