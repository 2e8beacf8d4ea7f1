/*
 * The LMTP session: command lines in, replies out, one message at a time.
 *
 * LHLO, MAIL and RCPT build the envelope; the port checks each recipient as it
 * arrives. DATA and BDAT continue in session_message.c.
 */
#include "lmtp/session.h"

#include <string.h>

#include "base/mem.h"
#include "base/panic.h"
#include "lmtp/command.h"
#include "lmtp/session_internal.h"

void lmtp_reply(struct lmtp_session *session, const char *text)
{
	buf_add_str(&session->out, text);
	buf_add_str(&session->out, "\r\n");
}

void lmtp_bad(struct lmtp_session *session, const char *text)
{
	lmtp_reply(session, text);
	if (session->port->malformed)
		session->port->malformed(session->port, text);
	if (++session->bad < LMTP_BAD_MAX)
		return;
	lmtp_reply(session, "421 4.7.0 too many bad commands");
	session->state = LMTP_STATE_CLOSED;
}

void lmtp_refuse(struct lmtp_session *session, const char *command,
		 struct slice sender, struct slice recipient, const char *text)
{
	struct lmtp_refusal refusal = { command, sender, recipient, text };

	lmtp_reply(session, text);
	if (session->port->refused)
		session->port->refused(session->port, &refusal);
}

static void refuse_mail(struct lmtp_session *session, struct slice sender,
			const char *text)
{
	session->mail_refused = true;
	lmtp_refuse(session, "MAIL", sender, SLICE_NONE, text);
}

static void refuse_rcpt(struct lmtp_session *session, struct slice recipient,
			const char *text)
{
	lmtp_refuse(session, "RCPT", session->mail.mail_from, recipient, text);
}

/*
 * A client that pipelines has sent its RCPTs and DATA before it can know that
 * MAIL was refused (RFC 2920 section 3.1).
 */
void lmtp_reply_mail_first(struct lmtp_session *session)
{
	if (session->mail_refused)
		lmtp_reply(session, "503 5.5.1 MAIL first");
	else
		lmtp_bad(session, "503 5.5.1 MAIL first");
}

void lmtp_transaction_reset(struct lmtp_session *session)
{
	lmtp_identity_fini(&session->mail.identity);
	if (session->mail.upload)
		session->port->upload_abort(session->port,
					    session->mail.upload);
	if (session->port->reset)
		session->port->reset(session->port);
	session->mail = (struct lmtp_transaction){ 0 };
	session->chunk_left = 0;
	session->chunk_last = false;
	arena_clear(&session->arena);
}

void lmtp_ask_port(struct lmtp_session *session, enum lmtp_ask_kind kind)
{
	MUST(!session->asking);
	session->ask.head.kind = kind;
	session->ask.head.arena = &session->arena;
	session->ask.head.err = ERR_NONE;
	session->ask.head.owner = NULL;
	session->asking = true;
	session->state = LMTP_STATE_ASKED;
	session->port->ask(session->port, &session->ask.head);
}

/* ---- commands ---- */

static void do_lhlo(struct lmtp_session *session,
		    const struct lmtp_command *command)
{
	buf_set(&session->helo, command->argument);
	lmtp_transaction_reset(session);
	session->greeted = true;
	buf_printf(&session->out,
		   "250-%s\r\n250-PIPELINING\r\n250-SIZE %llu\r\n"
		   "250-8BITMIME\r\n250-SMTPUTF8\r\n250-CHUNKING\r\n%s%s%s"
		   "250 ENHANCEDSTATUSCODES\r\n",
		   session->config->hostname,
		   (unsigned long long)session->config->message_max,
		   session->config->cluster
			   ? "250-XCLIENT TTL " LMTP_CLUSTER_ATTRIBUTE "\r\n"
			   : "",
		   session->can_starttls && !session->tls ? "250-STARTTLS\r\n"
							  : "",
		   lmtp_offers_auth(session) ? "250-AUTH PLAIN LOGIN\r\n" : "");
}

/* The port accepts only the logins of those who may deliver. */
static bool may_send(struct lmtp_session *session)
{
	return session->logged_in || !session->port->admits ||
	       session->port->admits(session->port);
}

static void do_mail(struct lmtp_session *session,
		    const struct lmtp_command *command)
{
	if (!session->greeted) {
		lmtp_bad(session, "503 5.5.1 LHLO first");
	} else if (session->mail.open) {
		lmtp_bad(session, "503 5.5.1 nested MAIL");
	} else if (!may_send(session)) {
		refuse_mail(session, command->path.address,
			    "451 4.7.1 your address is not in "
			    "mta.trusted_networks, and you have not logged in");
	} else if (command->has_size &&
		   command->size > session->config->message_max) {
		refuse_mail(
			session, command->path.address,
			lmtp_refusal_text(ERR_TOO_BIG, BOUNCE_TOO_BIG, NULL));
	} else {
		session->mail_refused = false;
		session->mail.open = true;
		session->mail.envelope = (struct lmtp_envelope){
			.sender = arena_slice(&session->arena,
					      command->path.written),
			.size = command->size,
			.eight_bit = command->eight_bit,
			.smtputf8 = command->smtputf8,
			.ttl = session->ttl,
		};
		session->mail.mail_from =
			arena_slice(&session->arena, command->path.address);
		lmtp_reply(session, "250 2.1.0 sender ok");
	}
}

static void do_starttls(struct lmtp_session *session)
{
	if (session->tls || !session->can_starttls) {
		lmtp_bad(session, "502 5.5.1 STARTTLS is not available");
		return;
	}
	lmtp_reply(session, "220 2.0.0 go ahead");
	lmtp_transaction_reset(session);
	session->greeted = false;
	session->logged_in = false;
	session->state = LMTP_STATE_TLS;
	session->port->starttls(session->port);
}

static void do_command(struct lmtp_session *session,
		       const struct lmtp_command *command)
{
	switch (command->verb) {
	case LMTP_LHLO:
		do_lhlo(session, command);
		break;
	case LMTP_MAIL:
		do_mail(session, command);
		break;
	case LMTP_RCPT:
		lmtp_do_rcpt(session, command);
		break;
	case LMTP_DATA:
		lmtp_do_data(session);
		break;
	case LMTP_BDAT:
		lmtp_do_bdat(session, command);
		break;
	case LMTP_RSET:
		lmtp_transaction_reset(session);
		lmtp_reply(session, "250 2.0.0 ok");
		break;
	case LMTP_NOOP:
		lmtp_reply(session, "250 2.0.0 ok");
		break;
	case LMTP_VRFY:
		lmtp_reply(session, "252 2.5.0 try RCPT");
		break;
	case LMTP_QUIT:
		lmtp_reply(session, "221 2.0.0 bye");
		session->state = LMTP_STATE_CLOSED;
		break;
	case LMTP_STARTTLS:
		do_starttls(session);
		break;
	case LMTP_AUTH:
		lmtp_do_auth(session, command);
		break;
	case LMTP_XCLIENT:
		lmtp_do_xclient(session, command->argument);
		break;
	case LMTP_HELO:
		lmtp_bad(session, "500 5.5.1 this is LMTP: say LHLO");
		break;
	case LMTP_UNKNOWN:
		lmtp_bad(session, "500 5.5.1 unknown command");
		break;
	}
}

/*
 * An address comes from a stranger, by way of the client. A malformed one must
 * not cost the connection, and with it the other recipients.
 */
static void do_malformed(struct lmtp_session *session, enum lmtp_verb verb,
			 enum err err)
{
	const char *text = "501 5.5.4 syntax error";

	if (err == ERR_INVALID)
		text = "555 5.5.4 unknown parameter";
	else if (err == ERR_LIMIT)
		text = "501 5.1.3 address is too long";
	if (verb == LMTP_MAIL && session->greeted && !session->mail.open)
		refuse_mail(session, SLICE_NONE, text);
	else if (verb == LMTP_RCPT &&
		 (session->mail.open || session->mail_refused))
		refuse_rcpt(session, SLICE_NONE, text);
	else
		lmtp_bad(session, text);
}

static void do_line(struct lmtp_session *session)
{
	struct lmtp_command command;
	enum err err;

	if (session->line_too_long) {
		session->line_too_long = false;
		session->mail_refused |= !session->mail.open; /* may be MAIL */
		lmtp_bad(session, "500 5.5.6 line is too long");
		return;
	}
	arena_clear(&session->line_arena);
	err = lmtp_command_read(buf_slice(&session->line), &session->line_arena,
				&command);
	if (command.verb == LMTP_UNKNOWN)
		lmtp_bad(session, "500 5.5.1 unknown command");
	else if (err)
		do_malformed(session, command.verb, err);
	else
		do_command(session, &command);
}

/* ---- octets in ---- */

static void feed_line(struct lmtp_session *session, struct slice *in)
{
	size_t len = slice_find(*in, '\n');
	bool whole = len < in->len;
	struct slice part = slice_first(*in, len);

	*in = slice_from(*in, whole ? len + 1 : len);
	if (session->line.len + part.len > LMTP_LINE_MAX)
		session->line_too_long = true;
	else
		buf_add_slice(&session->line, part);
	if (!whole)
		return;
	if (session->line.len &&
	    session->line.data[session->line.len - 1] == '\r')
		session->line.len--;
	if (session->auth)
		lmtp_do_auth_line(session);
	else
		do_line(session);
	buf_clear(&session->line);
}

size_t lmtp_session_feed(struct lmtp_session *session, uint64_t now_ms,
			 struct slice in)
{
	size_t before = in.len;

	session->deadline_ms = now_ms + session->config->timeout_ms;
	if (session->out.len == 0)
		session->gather_until_ms = now_ms + LMTP_GATHER_MS;
	while (lmtp_session_wants_input(session)) {
		if (session->state == LMTP_STATE_CHUNK)
			lmtp_feed_chunk(session, &in);
		if (in.len == 0)
			break;
		if (session->state == LMTP_STATE_DATA)
			lmtp_feed_data(session, &in);
		else if (session->state == LMTP_STATE_COMMAND)
			feed_line(session, &in);
	}
	session->input_left = in.len > 0;
	return before - in.len;
}

bool lmtp_session_gathers(const struct lmtp_session *session, uint64_t now_ms)
{
	if (!session->input_left || now_ms >= session->gather_until_ms)
		return false;
	if (session->asking)
		return session->ask.head.kind == LMTP_ASK_RECIPIENT;
	return lmtp_session_wants_input(session);
}

bool lmtp_session_wants_input(const struct lmtp_session *session)
{
	return session->out.len < LMTP_OUTPUT_HIGH &&
	       (session->state == LMTP_STATE_COMMAND ||
		session->state == LMTP_STATE_DATA ||
		session->state == LMTP_STATE_CHUNK);
}

/* ---- answers ---- */

void lmtp_session_answer(struct lmtp_session *session, uint64_t now_ms,
			 struct lmtp_ask *answered)
{
	MUST(session->asking);
	MUST(answered == &session->ask.head);
	session->asking = false;
	session->deadline_ms = now_ms + session->config->timeout_ms;
	switch (answered->kind) {
	case LMTP_ASK_RECIPIENT:
		lmtp_answer_recipient(session);
		break;
	case LMTP_ASK_UPLOAD:
		lmtp_answer_upload(session);
		break;
	case LMTP_ASK_DELIVER:
		lmtp_answer_deliver(session);
		break;
	}
	if (session->shutdown && !session->asking)
		lmtp_session_shutdown(session, now_ms);
}

/* ---- life ---- */

struct lmtp_session *lmtp_session_new(const struct lmtp_config *config,
				      struct lmtp_port *port, bool tls,
				      bool can_starttls, const char *peer,
				      uint64_t now_ms)
{
	struct lmtp_session *session = mem_zalloc(1, sizeof(*session));

	session->config = config;
	session->port = port;
	session->tls = tls;
	session->can_starttls = can_starttls;
	session->ttl = LMTP_TTL_DEFAULT;
	session->peer = mem_dup(peer, strlen(peer));
	session->deadline_ms = now_ms + config->timeout_ms;
	buf_printf(&session->out, "220 %s LMTP ready\r\n", config->hostname);
	return session;
}

struct lmtp_port *lmtp_session_port(const struct lmtp_session *session)
{
	return session->port;
}

void lmtp_session_free(struct lmtp_session **sessionp)
{
	struct lmtp_session *session = *sessionp;

	*sessionp = NULL;
	MUST(!session->asking);
	lmtp_transaction_reset(session);
	auth_exchange_free(&session->auth);
	arena_fini(&session->arena);
	arena_fini(&session->line_arena);
	buf_fini(&session->line);
	buf_fini(&session->helo);
	buf_fini(&session->out);
	buf_fini(&session->chunk);
	buf_fini(&session->text);
	mem_free(session->peer);
	mem_free(session);
}

void lmtp_session_tls_up(struct lmtp_session *session, uint64_t now_ms)
{
	MUST(session->state == LMTP_STATE_TLS);
	session->tls = true;
	session->state = LMTP_STATE_COMMAND;
	session->deadline_ms = now_ms + session->config->timeout_ms;
}

uint64_t lmtp_session_tick(struct lmtp_session *session, uint64_t now_ms)
{
	if (session->asking || session->state == LMTP_STATE_CLOSED)
		return UINT64_MAX;
	if (now_ms < session->deadline_ms)
		return session->deadline_ms;
	if (session->state != LMTP_STATE_TLS)
		lmtp_reply(session, "421 4.4.2 timeout");
	session->state = LMTP_STATE_CLOSED;
	return UINT64_MAX;
}

void *lmtp_session_target(const struct lmtp_session *session, size_t n)
{
	return n < session->mail.count ? session->mail.recipients[n].target
				       : NULL;
}

struct buf *lmtp_session_output(struct lmtp_session *session)
{
	return &session->out;
}

bool lmtp_session_closing(const struct lmtp_session *session)
{
	return session->state == LMTP_STATE_CLOSED;
}

bool lmtp_session_busy(const struct lmtp_session *session)
{
	return session->asking;
}

void lmtp_session_shutdown(struct lmtp_session *session,
			   uint64_t now_ms unused_arg)
{
	session->shutdown = true;
	if (session->asking && session->port->interrupt)
		session->port->interrupt(session->port);
	if (session->asking || session->state == LMTP_STATE_CLOSED)
		return;
	if (session->state != LMTP_STATE_TLS && session->end_why)
		buf_printf(&session->out, "421 4.7.0 %s\r\n", session->end_why);
	else if (session->state != LMTP_STATE_TLS)
		lmtp_reply(session, "421 4.3.2 server is stopping");
	session->state = LMTP_STATE_CLOSED;
}

void lmtp_session_end(struct lmtp_session *session, uint64_t now_ms,
		      const char *why)
{
	session->end_why = why;
	lmtp_session_shutdown(session, now_ms);
}
