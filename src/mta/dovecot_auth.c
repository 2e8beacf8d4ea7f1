/*
 * Dovecot's authentication protocol (dovecot_auth.h).
 */
#include "mta/dovecot_auth.h"

#include <inttypes.h>

#include "base/digest.h"
#include "base/panic.h"

#define ESCAPE '\001'

struct dovecot_auth_session {
	struct mta_session head;
	struct dovecot_auth_config config;
	bool has_version; /* the client has sent it */
	struct buf line;  /* incomplete; may contain a password */

	uint64_t id;
	struct auth_exchange *exchange; /* NULL: none is under way */
	struct dovecot_auth_request request;
};

static struct dovecot_auth_session *session_of(struct mta_session *head)
{
	return container_of(head, struct dovecot_auth_session, head);
}

/* ---- replies ---- */

static void add_user(struct buf *out, struct slice user)
{
	static const char special[] = { ESCAPE, '\t', '\r', '\n', '\0' };

	user = slice_first(user, AUTH_USER_MAX);
	buf_add_str(out, "\tuser=");
	for (size_t i = 0; i < user.len; i++) {
		const char *at = memchr(special, user.data[i], sizeof(special));

		if (at)
			buf_printf(out, "%c%c", ESCAPE, "1trn0"[at - special]);
		else
			buf_add_octet(out, user.data[i]);
	}
}

/* Postfix shows `reason`, which may be NULL, to its client. */
static void reply_fail(struct dovecot_auth_session *session, const char *reason)
{
	struct slice user = session->exchange
				    ? auth_exchange_user(session->exchange)
				    : SLICE_NONE;

	buf_printf(&session->head.out, "FAIL\t%" PRIu64, session->id);
	if (user.len > 0)
		add_user(&session->head.out, user);
	if (reason)
		buf_printf(&session->head.out, "\treason=%s", reason);
	buf_add_octet(&session->head.out, '\n');
	auth_exchange_free(&session->exchange);
}

static void reply_ok(struct dovecot_auth_session *session, struct slice user)
{
	MUST(user.len > 0);
	buf_printf(&session->head.out, "OK\t%" PRIu64, session->id);
	add_user(&session->head.out, user);
	buf_add_octet(&session->head.out, '\n');
	auth_exchange_free(&session->exchange);
}

static void reply_challenge(struct dovecot_auth_session *session)
{
	buf_printf(&session->head.out, "CONT\t%" PRIu64 "\t", session->id);
	buf_add_slice(&session->head.out,
		      auth_exchange_line(session->exchange));
	buf_add_octet(&session->head.out, '\n');
}

/* ---- the exchange ---- */

static void ask_driver(struct dovecot_auth_session *session,
		       const struct auth_login *login)
{
	session->request = (struct dovecot_auth_request){
		.client = session->request.client,
		.login = login,
		.name = auth_exchange_user(session->exchange),
	};
	mta_session_ask(&session->head, &session->request);
}

static void advance(struct dovecot_auth_session *session, enum auth_next next)
{
	switch (next) {
	case AUTH_NEXT_LINE:
		reply_challenge(session);
		break;
	case AUTH_NEXT_KEYS:
		ask_driver(session, NULL);
		break;
	case AUTH_NEXT_LOGIN:
		ask_driver(session, auth_exchange_login(session->exchange));
		break;
	case AUTH_NEXT_BAD:
		reply_fail(session, auth_exchange_error(session->exchange));
		break;
	}
}

/* A wrong token gets a challenge with the error first (RFC 7628). */
static void reject(struct dovecot_auth_session *session, uint64_t now_ms)
{
	if (session->request.err &&
	    auth_exchange_refuse_token(session->exchange)) {
		reply_challenge(session);
		return;
	}
	mta_session_delay(&session->head, now_ms + session->config.delay_ms);
}

static void delayed(struct mta_session *head)
{
	reply_fail(session_of(head), NULL);
}

static void answered(struct mta_session *head, uint64_t now_ms)
{
	struct dovecot_auth_session *session = session_of(head);
	const struct dovecot_auth_request *request = &session->request;
	enum err err = request->err;

	if (err == ERR_DISABLED) {
		reply_fail(session, "account is disabled");
	} else if (err == ERR_DENIED) {
		reply_fail(session, "permission denied");
	} else if (err && err != ERR_AUTH) {
		head->stopped = true;
	} else if (err || (request->login && request->login->wrong)) {
		reject(session, now_ms);
	} else if (!request->login) {
		advance(session,
			auth_exchange_keys(session->exchange, request->keys));
	} else if (request->login->early) {
		reply_challenge(session);
	} else {
		reply_ok(session, request->user);
	}
}

/* ---- commands ---- */

/* Returns the initial response. What follows it may be the SMTP client's. */
static struct slice read_fields(struct slice fields,
				struct dovecot_auth_client *client_r)
{
	*client_r = (struct dovecot_auth_client){ 0 };
	while (fields.len > 0) {
		struct slice field = slice_cut(&fields, '\t');
		uint64_t port;

		if (slice_cut_prefix(&field, SLICE_LIT("resp=")))
			return field;
		if (slice_cut_prefix(&field, SLICE_LIT("rip="))) {
			field = slice_first(field, DOVECOT_AUTH_ADDRESS_MAX);
			memcpy(client_r->address, field.data, field.len);
			client_r->address[field.len] = '\0';
		} else if (slice_cut_prefix(&field, SLICE_LIT("rport="))) {
			if (slice_to_u64(field, UINT16_MAX, &port))
				client_r->port = (uint16_t)port;
		} else if (slice_eq(field, SLICE_LIT("secured")) ||
			   slice_cut_prefix(&field, SLICE_LIT("secured="))) {
			client_r->secured = true;
		}
	}
	return SLICE_NONE;
}

static void run_auth(struct dovecot_auth_session *session, uint64_t id,
		     struct slice fields)
{
	enum auth_mechanism mechanism =
		auth_mechanism_find(slice_cut(&fields, '\t'));
	struct slice initial = read_fields(fields, &session->request.client);

	auth_exchange_free(&session->exchange);
	session->id = id;
	if (!(mechanism & session->config.mechanisms)) {
		reply_fail(session, "unsupported mechanism");
		return;
	}
	session->exchange = auth_exchange_new(mechanism, NULL);
	/* Exim sends an empty resp= if there is no initial response. */
	advance(session, auth_exchange_begin(session->exchange, initial,
					     initial.len > 0));
}

static void run_cont(struct dovecot_auth_session *session, uint64_t id,
		     struct slice fields)
{
	bool is_current = session->exchange && id == session->id;

	if (is_current && auth_exchange_has_refused(session->exchange))
		reply_fail(session, NULL);
	else if (is_current)
		advance(session, auth_exchange_feed(session->exchange,
						    slice_cut(&fields, '\t')));
	else
		buf_printf(&session->head.out,
			   "FAIL\t%" PRIu64 "\treason=no such request\n", id);
}

static void run_line(struct dovecot_auth_session *session, struct slice line)
{
	struct slice command = slice_cut(&line, '\t');
	uint64_t number = 0;

	if (!slice_to_u64(slice_cut(&line, '\t'), UINT32_MAX, &number))
		mta_session_refuse(&session->head,
				   "not Dovecot's authentication protocol");
	else if (!session->has_version &&
		 slice_eq(command, SLICE_LIT("VERSION")) && number == 1)
		session->has_version = true;
	else if (!session->has_version)
		mta_session_refuse(&session->head, "expected VERSION 1");
	else if (slice_eq(command, SLICE_LIT("AUTH")))
		run_auth(session, number, line);
	else if (slice_eq(command, SLICE_LIT("CONT")))
		run_cont(session, number, line);
	else if (slice_eq(command, SLICE_LIT("CANCEL")) &&
		 number == session->id)
		auth_exchange_free(&session->exchange);
	else if (!slice_eq(command, SLICE_LIT("CANCEL")) &&
		 !slice_eq(command, SLICE_LIT("CPID")))
		mta_session_refuse(&session->head, "unknown command");
}

static size_t take(struct mta_session *head, uint64_t now_ms, struct slice in)
{
	struct dovecot_auth_session *session = session_of(head);
	size_t len = slice_find(in, '\n');
	struct slice line;

	if (session->line.len + len > DOVECOT_AUTH_LINE_MAX) {
		mta_session_refuse(head, "line too long");
		return in.len;
	}
	buf_add_slice(&session->line, slice_first(in, len));
	if (len == in.len)
		return in.len;
	mta_session_touch(head, now_ms);
	line = buf_slice(&session->line);
	(void)slice_cut_end(&line, '\r');
	run_line(session, line);
	secret_fini(&session->line);
	return len + 1;
}

/* ---- the session ---- */

/* Postfix and Exim insist on a MECH line before SPID. */
static void write_handshake(struct dovecot_auth_session *session)
{
	const struct dovecot_auth_config *config = &session->config;

	buf_add_str(&session->head.out, "VERSION\t1\t2\n");
	for (unsigned bit = 1; bit && bit <= config->mechanisms; bit <<= 1)
		if (config->mechanisms & bit)
			buf_printf(
				&session->head.out, "MECH\t%s\t%s\n",
				auth_mechanism_name((enum auth_mechanism)bit),
				bit & (AUTH_SCRAM_SHA_256 | AUTH_GSSAPI)
					? "mutual-auth"
					: "plaintext");
	/* The cookie is for Dovecot's own login processes. */
	buf_printf(&session->head.out,
		   "SPID\t%" PRIu32 "\nCUID\t%" PRIu32
		   "\nCOOKIE\t%032d\nDONE\n",
		   config->pid, config->connection, 0);
}

static void fini(struct mta_session *head)
{
	struct dovecot_auth_session *session = session_of(head);

	auth_exchange_free(&session->exchange);
	secret_fini(&session->line);
}

static const struct mta_protocol protocol = {
	.size = sizeof(struct dovecot_auth_session),
	.take = take,
	.answered = answered,
	.delayed = delayed,
	.closes_at_once = true,
	.fini = fini,
};

struct mta_session *
dovecot_auth_session_new(const struct dovecot_auth_config *config, mta_ask *ask,
			 void *owner, uint64_t now_ms)
{
	struct mta_session *head = mta_session_new(
		&protocol, config->idle_timeout_ms, ask, owner, now_ms);

	session_of(head)->config = *config;
	write_handshake(session_of(head));
	return head;
}
