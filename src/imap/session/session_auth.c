/*
 * LOGIN and AUTHENTICATE (RFC 9051 sections 6.2.2, 6.2.3; RFC 4959).
 *
 * LOGIN:        PASSWORD -> in, or NO after a delay
 * AUTHENTICATE: steps of auth/exchange; keys and passwords are asked of the
 *               port; then as LOGIN
 *
 * Every refusal of credentials takes login_delay_ms and looks the same. The
 * port hears of each attempt before the client learns its result.
 */
#include "base/panic.h"
#include "imap/session/session_internal.h"

/* ---- the verdict ---- */

static void logged_in(struct imap_session *session, struct slice user)
{
	const char *names[SESSION_CAPABILITIES_MAX];
	struct buf *line;

	buf_set(&session->user, user);
	session->state = IMAP_STATE_AUTH;
	line = session_end_begin(session, IMAP_OK);
	imap_code_capability(line, names, session_capabilities(session, names));
	session_end_text(session, "logged in");
}

/* The session stays in this command, so it reads no more input. */
static void leave_to_relay(struct imap_session *session)
{
	session_log_command(session, SLICE_NONE);
	session->relayed = true;
}

static enum imap_code refusal_code(enum err err)
{
	switch ((int)err) {
	case ERR_DISABLED:
		return IMAP_CODE_CONTACTADMIN;
	case ERR_DENIED:
		return IMAP_CODE_AUTHORIZATIONFAILED;
	case ERR_AUTH:
		return IMAP_CODE_AUTHENTICATIONFAILED;
	default:
		return IMAP_CODE_UNAVAILABLE;
	}
}

/* The NO waits: guessing must be slow. The line is written now. */
static void refuse(struct imap_session *session, enum err err)
{
	if (err == ERR_LOCKED) {
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "too many failed logins, try again later");
		return;
	}
	if (refusal_code(err) != IMAP_CODE_UNAVAILABLE)
		session->failed_logins++;
	imap_code(session_end_begin(session, IMAP_NO), refusal_code(err));
	imap_end_text(&session->end.line,
		      err == ERR_CANNOT ? "this server is not a frontend"
					: err_text(err));
	session->phase = PHASE_DELAY;
	session->deadline_ms = session->now_ms;
	if (err == ERR_AUTH)
		session->deadline_ms += session->config->login_delay_ms;
}

void session_auth_delayed(struct imap_session *session)
{
	unsigned limit = session->config->login_failures;

	session_finish(session);
	if (limit > 0 && session->failed_logins >= limit)
		session_bye(session, IMAP_CODE_NONE, "too many failed logins");
}

static void write_challenge(struct imap_session *session)
{
	imap_write_continue(&session->out, auth_exchange_line(session->auth));
	session->phase = PHASE_SASL;
	imap_parser_want_line(session->parser);
}

static void password_answered(struct imap_session *session)
{
	const struct imap_ask_password *answer = &session->ask.password;

	if (answer->ask.err == ERR_AUTH && session->auth &&
	    auth_exchange_refuse_token(session->auth))
		write_challenge(session);
	else if (answer->ask.err)
		refuse(session, answer->ask.err);
	else if (answer->login.wrong)
		refuse(session, ERR_AUTH);
	else if (answer->login.early)
		write_challenge(session);
	else if (answer->relayed)
		leave_to_relay(session);
	else
		logged_in(session, answer->user);
}

struct slice imap_session_relayed_tag(const struct imap_session *session)
{
	return session->relayed ? session->command->tag : SLICE_NONE;
}

/* ---- LOGIN ---- */

/* Whoever it is, the port decides. */
static void ask_password(struct imap_session *session,
			 const struct auth_login *login)
{
	session_ask_new(session, IMAP_ASK_PASSWORD);
	session->ask.password.login = *login;
	session->ask.password.login.authcid =
		arena_slice(&session->arena, login->authcid);
	session_ask(session, password_answered);
}

void session_run_login(struct imap_session *session)
{
	const struct imap_login *args = &session->command->login;
	struct auth_login login = { .password = args->password };
	struct buf user = { 0 };

	if (!auth_takes_passwords(session->transport.disabled_mechanisms)) {
		session_no(session, IMAP_CODE_CANNOT,
			   "LOGIN is disabled; use AUTHENTICATE");
		return;
	}
	if (!session_is_private(session)) {
		session_no(session, IMAP_CODE_PRIVACYREQUIRED,
			   "use STARTTLS first");
		return;
	}
	login.wrong = auth_user_prepare(args->user, &user) != ERR_NONE;
	login.authcid = login.wrong ? slice_first(args->user, AUTH_USER_MAX)
				    : buf_slice(&user);
	ask_password(session, &login);
	buf_fini(&user);
}

/* ---- AUTHENTICATE ---- */

static void go_on(struct imap_session *session, enum auth_next next);

static void keys_answered(struct imap_session *session)
{
	const struct imap_ask_user_keys *answer = &session->ask.user_keys;

	if (answer->ask.err)
		refuse(session, answer->ask.err);
	else
		go_on(session,
		      auth_exchange_keys(session->auth, &answer->keys));
}

static void ask_keys(struct imap_session *session)
{
	session_ask_new(session, IMAP_ASK_USER_KEYS);
	session->ask.user_keys.user =
		arena_slice(&session->arena, auth_exchange_user(session->auth));
	session_ask(session, keys_answered);
}

static void go_on(struct imap_session *session, enum auth_next next)
{
	switch (next) {
	case AUTH_NEXT_LINE:
		write_challenge(session);
		break;
	case AUTH_NEXT_KEYS:
		ask_keys(session);
		break;
	case AUTH_NEXT_LOGIN:
		ask_password(session, auth_exchange_login(session->auth));
		break;
	case AUTH_NEXT_BAD:
		session_bad(session, auth_exchange_error(session->auth));
		break;
	}
}

void session_auth_line(struct imap_session *session, struct slice line)
{
	session->phase = PHASE_RUN;
	if (auth_exchange_has_refused(session->auth))
		refuse(session, ERR_AUTH);
	else
		go_on(session, auth_exchange_feed(session->auth, line));
}

unsigned session_refused_mechanisms(const struct imap_session *session)
{
	unsigned refused =
		session->transport.disabled_mechanisms | AUTH_EXTERNAL;

	if (!session->transport.offers_oauth)
		refused |= AUTH_OAUTHBEARER | AUTH_XOAUTH2;
	if (!session->transport.offers_gssapi)
		refused |= AUTH_GSSAPI;
	if (!session->channel.exporter.len)
		refused |= AUTH_SCRAM_SHA_256_PLUS;
	return refused;
}

void session_run_authenticate(struct imap_session *session)
{
	const struct imap_authenticate *args = &session->command->authenticate;
	enum auth_mechanism found = auth_mechanism_find(args->mechanism);

	if (!found || (found & session_refused_mechanisms(session))) {
		session_no(session, IMAP_CODE_CANNOT, "unknown mechanism");
		return;
	}
	if (!session_is_private(session)) {
		session_no(session, IMAP_CODE_PRIVACYREQUIRED,
			   "use STARTTLS first");
		return;
	}
	session->auth = auth_exchange_new(found, &session->channel);
	go_on(session, auth_exchange_begin(session->auth, args->initial,
					   args->has_initial));
}
