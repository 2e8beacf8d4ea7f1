/*
 * AUTHENTICATE (RFC 3656 section 4.2).
 *
 * Steps of auth/exchange; keys and passwords are asked of the port. Challenges
 * are bare lines of base64. Whatever goes wrong is a NO: Cyrus's clients take
 * any other line for a challenge.
 */
#include "auth/server.h"
#include "base/panic.h"
#include "mupdate/session_internal.h"

/* Best first. LOGIN is accepted, but no client should pick it by itself. */
static const enum auth_mechanism mechanisms[] = {
	AUTH_EXTERNAL,      AUTH_GSSAPI, AUTH_SCRAM_SHA_256_PLUS,
	AUTH_SCRAM_SHA_256, AUTH_PLAIN,
};

static bool is_private(const struct mupdate_session *session)
{
	return session->tls || session->allows_plain ||
	       session->config->plain_without_tls;
}

static bool is_offered(const struct mupdate_session *session,
		       enum auth_mechanism mechanism)
{
	switch (mechanism) {
	case AUTH_EXTERNAL:
		return session->channel.external.len > 0;
	case AUTH_SCRAM_SHA_256_PLUS:
		return session->channel.exporter.len > 0;
	case AUTH_SCRAM_SHA_256:
		return true;
	case AUTH_PLAIN:
	case AUTH_LOGIN:
		return is_private(session);
	case AUTH_GSSAPI: /* it has no security layer here */
		return session->offers_gssapi && is_private(session);
	case AUTH_OAUTHBEARER:
	case AUTH_XOAUTH2:
		break;
	}
	return false;
}

void master_write_mechanisms(struct mupdate_session *session)
{
	for (size_t i = 0; i < ARRAY_LEN(mechanisms); i++)
		if (is_offered(session, mechanisms[i]))
			buf_printf(&session->out, " \"%s\"",
				   auth_mechanism_name(mechanisms[i]));
}

static void write_challenge(struct mupdate_session *session)
{
	buf_add_slice(&session->out, auth_exchange_line(session->auth));
	buf_add_str(&session->out, "\r\n");
	literal_frame_clear(&session->frame);
	session->phase = PHASE_SASL;
}

void master_auth_failed(struct mupdate_session *session)
{
	unsigned limit = session->config->login_failures;

	master_end(session, "NO", session->refusal);
	if (limit > 0 && session->failed_logins >= limit)
		master_bye(session, SLICE_NONE, "too many failed logins");
}

/* The NO to wrong credentials waits: guessing must be slow. */
static void refuse(struct mupdate_session *session, enum err err)
{
	if (err == ERR_LOCKED) {
		master_bye(session, SLICE_NONE,
			   "too many failed logins, try again later");
		return;
	}
	if (err != ERR_UNAVAILABLE)
		session->failed_logins++;
	session->refusal = err_text(err);
	if (err != ERR_AUTH) {
		master_auth_failed(session);
		return;
	}
	session->phase = PHASE_DELAY;
	session->deadline_ms =
		session->now_ms + session->config->login_delay_ms;
}

static void login_answered(struct mupdate_session *session)
{
	const struct auth_login *login = session->ask.login.login;

	if (session->ask.head.err) {
		refuse(session, session->ask.head.err);
	} else if (login->wrong) {
		refuse(session, ERR_AUTH);
	} else if (login->early) {
		write_challenge(session);
	} else {
		session->authenticated = true;
		master_end(session, "OK", "Authenticated");
	}
}

static void ask_login(struct mupdate_session *session)
{
	master_ask_new(session, MUPDATE_ASK_LOGIN);
	session->ask.login.login = auth_exchange_login(session->auth);
	master_ask(session, login_answered);
}

static void go_on(struct mupdate_session *session, enum auth_next next);

static void keys_answered(struct mupdate_session *session)
{
	if (session->ask.head.err)
		refuse(session, session->ask.head.err);
	else
		go_on(session, auth_exchange_keys(session->auth,
						  &session->ask.keys.keys));
}

static void ask_keys(struct mupdate_session *session)
{
	master_ask_new(session, MUPDATE_ASK_KEYS);
	session->ask.keys.user = auth_exchange_user(session->auth);
	master_ask(session, keys_answered);
}

static void go_on(struct mupdate_session *session, enum auth_next next)
{
	switch (next) {
	case AUTH_NEXT_LINE:
		write_challenge(session);
		break;
	case AUTH_NEXT_KEYS:
		ask_keys(session);
		break;
	case AUTH_NEXT_LOGIN:
		ask_login(session);
		break;
	case AUTH_NEXT_BAD:
		master_end(session, "NO", auth_exchange_error(session->auth));
		break;
	}
}

void master_auth_line(struct mupdate_session *session, struct slice line)
{
	go_on(session, auth_exchange_feed(session->auth, line));
}

void master_run_authenticate(struct mupdate_session *session)
{
	const struct mupdate_command *command = &session->command;
	enum auth_mechanism found = auth_mechanism_find(command->strings[0]);
	bool has_initial = command->count > 1;

	if (session->authenticated) {
		master_bad(session, "already authenticated");
		return;
	}
	if (!found || !is_offered(session, found)) {
		master_end(session, "NO", "not a supported SASL mechanism");
		return;
	}
	session->auth = auth_exchange_new(found, &session->channel);
	go_on(session, auth_exchange_begin(session->auth,
					   has_initial ? command->strings[1]
						       : SLICE_NONE,
					   has_initial));
}
