/*
 * AUTH (RFC 4954) with the mechanisms PLAIN and LOGIN.
 *
 * The site's MTAs need no login. AUTH is for other clients, such as the
 * lmtpproxyd of a Cyrus frontend. The port decides on every attempt, also
 * on one that is already known to be wrong, so that it can count them.
 */
#include "lmtp/session_internal.h"

#include "base/mem.h"

#define FAILED_LOGINS_MAX 3 /* then the connection is closed */

bool lmtp_offers_auth(const struct lmtp_session *session)
{
	return session->port->login && (session->tls || session->port->private);
}

static void go_on(struct lmtp_session *session, enum auth_next next)
{
	switch (next) {
	case AUTH_NEXT_LINE:
		buf_add_str(&session->out, "334 ");
		buf_add_slice(&session->out, auth_exchange_line(session->auth));
		lmtp_reply(session, "");
		return;
	case AUTH_NEXT_LOGIN:
		session->asking = true;
		session->state = LMTP_STATE_ASKED;
		session->port->login(session->port,
				     auth_exchange_login(session->auth));
		return;
	case AUTH_NEXT_KEYS: /* only SCRAM needs keys */
	case AUTH_NEXT_BAD:
		auth_exchange_free(&session->auth);
		lmtp_bad(session, "501 5.5.2 authentication was cancelled or "
				  "is malformed");
		return;
	}
}

void lmtp_do_auth(struct lmtp_session *session,
		  const struct lmtp_command *command)
{
	struct slice initial = command->argument;
	enum auth_mechanism mechanism =
		auth_mechanism_find(slice_cut(&initial, ' '));

	if (!session->port->login) {
		lmtp_bad(session, "502 5.5.1 AUTH is not available");
	} else if (!session->greeted || session->mail.open ||
		   session->logged_in) {
		lmtp_bad(session, "503 5.5.1 AUTH is not allowed now");
	} else if (!lmtp_offers_auth(session)) {
		lmtp_bad(session, "538 5.7.11 use STARTTLS first");
	} else if (mechanism != AUTH_PLAIN && mechanism != AUTH_LOGIN) {
		lmtp_bad(session, "504 5.5.4 unknown mechanism");
	} else {
		session->auth = auth_exchange_new(mechanism, NULL);
		go_on(session, auth_exchange_begin(session->auth, initial,
						   initial.len > 0));
	}
	secret_wipe(session->line.data, session->line.len);
}

void lmtp_do_auth_line(struct lmtp_session *session)
{
	if (session->line_too_long) {
		session->line_too_long = false;
		auth_exchange_free(&session->auth);
		lmtp_bad(session, "500 5.5.6 line is too long");
	} else {
		go_on(session, auth_exchange_feed(session->auth,
						  buf_slice(&session->line)));
	}
	secret_wipe(session->line.data, session->line.len);
}

void lmtp_session_logged_in(struct lmtp_session *session, uint64_t now_ms,
			    enum err err)
{
	bool wrong =
		err == ERR_AUTH || err == ERR_DENIED || err == ERR_DISABLED;

	auth_exchange_free(&session->auth);
	session->asking = false;
	session->state = LMTP_STATE_COMMAND;
	session->deadline_ms = now_ms + session->config->timeout_ms;
	session->logged_in = !err;
	session->failed_logins += wrong;
	if (!err)
		lmtp_reply(session, "235 2.7.0 logged in");
	else if (err == ERR_DENIED)
		lmtp_reply(session, "535 5.7.8 only proxies and administrators "
				    "may log in");
	else if (wrong)
		lmtp_reply(session, "535 5.7.8 wrong user or password");
	else if (err != ERR_LOCKED)
		lmtp_reply(session, "454 4.7.0 temporary failure, try again");
	if (err == ERR_LOCKED || session->failed_logins == FAILED_LOGINS_MAX) {
		lmtp_reply(session, "421 4.7.0 too many failed logins");
		session->state = LMTP_STATE_CLOSED;
	}
	if (session->shutdown)
		lmtp_session_shutdown(session, now_ms);
}
