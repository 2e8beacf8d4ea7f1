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

/* Best first. */
static const enum auth_mechanism mechanisms[] = {
	AUTH_EXTERNAL,
	AUTH_SCRAM_SHA_256_PLUS,
	AUTH_SCRAM_SHA_256,
	AUTH_PLAIN,
};

static bool is_offered(const struct mupdate_session *session,
		       enum auth_mechanism mechanism)
{
	switch (mechanism) {
	case AUTH_EXTERNAL:
		return session->external.len > 0;
	case AUTH_SCRAM_SHA_256_PLUS:
		return session->exporter.len > 0;
	case AUTH_SCRAM_SHA_256:
		return true;
	case AUTH_PLAIN:
		return session->tls || session->config->plain_without_tls;
	case AUTH_LOGIN:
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

/* The NO to wrong credentials waits: guessing must be slow. */
static void refuse(struct mupdate_session *session, enum err err)
{
	session->port->refused(session->port, auth_exchange_user(session->auth),
			       err);
	if (err != ERR_AUTH) {
		master_end(session, "NO", err_text(err));
		return;
	}
	session->refusal = err_text(err);
	session->phase = PHASE_DELAY;
	session->deadline_ms =
		session->now_ms + session->config->login_delay_ms;
}

static void login_answered(struct mupdate_session *session)
{
	if (session->ask.head.err) {
		refuse(session, session->ask.head.err);
		return;
	}
	session->authenticated = true;
	master_end(session, "OK", "Authenticated");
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

static void write_challenge(struct mupdate_session *session)
{
	buf_add_slice(&session->out, auth_exchange_line(session->auth));
	buf_add_str(&session->out, "\r\n");
	literal_frame_clear(&session->frame);
	session->phase = PHASE_SASL;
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
	case AUTH_NEXT_REFUSE:
		refuse(session, ERR_AUTH);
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
	session->auth = auth_exchange_new(found, buf_slice(&session->exporter),
					  buf_slice(&session->external));
	auth_exchange_set_tls_unique(session->auth,
				     buf_slice(&session->tls_unique));
	go_on(session, auth_exchange_begin(session->auth,
					   has_initial ? command->strings[1]
						       : SLICE_NONE,
					   has_initial));
}
