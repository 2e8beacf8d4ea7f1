/*
 * The message of an LMTP transaction, from DATA or BDAT to the last reply.
 *
 * The bytes stream into the port's upload. At their end the upload is made
 * durable, then delivered, and each accepted recipient gets a reply.
 *
 * A message that cannot be stored (too large, disk full) is read to its end and
 * refused for each recipient. An unknown outcome closes the connection without
 * replies, so that the sender retries.
 */
#include "lmtp/session_internal.h"

/* Scratch for unstuffed data: what is given to the upload at once. */
#define LMTP_CHUNK 16384 /* octets */

/* The reply after the data for the n-th accepted recipient. */
static void reply_recipient(struct lmtp_session *session, size_t n,
			    const char *refusal)
{
	const char *id = session->port->connection_id;

	if (refusal) {
		lmtp_refuse(session, "DATA", session->mail.mail_from,
			    session->mail.recipients[n].address, refusal);
		return;
	}
	session->bad = 0;
	buf_printf(&session->out, "250 2.1.5 delivered%s%s\r\n",
		   id ? " id=" : "", id ? id : "");
}

static const char *refusal_of(const struct lmtp_session *session,
			      const struct lmtp_delivery *delivery)
{
	enum err err = session->ask.deliver.ask.err;
	enum bounce bounce = delivery->bounce;

	if (err)
		return lmtp_refusal_text(err, BOUNCE_NONE, NULL);
	if (bounce == BOUNCE_OVER_QUOTA && !session->config->bounce_over_quota)
		bounce = BOUNCE_NONE;
	return lmtp_refusal_text(delivery->err, bounce, delivery->reply);
}

static const char *message_refusal(const struct lmtp_session *session)
{
	return lmtp_refusal_text(session->mail.refuse, session->mail.bounce,
				 NULL);
}

static void refuse_all(struct lmtp_session *session)
{
	for (size_t i = 0; i < session->mail.count; i++)
		if (!session->mail.recipients[i].shares_reply)
			reply_recipient(session, i, message_refusal(session));
}

/*
 * All that delivery adds to a message. The recipients share one body, so with
 * several of them a Delivered-To would disclose blind copies. The id makes the
 * bytes of each delivery unique, and with them its POP3 UIDL.
 */
static bool add_trace(struct lmtp_session *session)
{
	struct slice date = session->port->date(session->port, &session->arena);

	buf_clear(&session->chunk);
	buf_printf(&session->chunk, "Return-Path: <%.*s>\r\n",
		   SLICE_FMT(session->mail.envelope.sender));
	if (session->mail.count == 1)
		buf_printf(&session->chunk, "Delivered-To: %.*s\r\n",
			   SLICE_FMT(session->mail.delivered_to));
	buf_printf(&session->chunk,
		   "Received: from %.*s (%s)\r\n"
		   "\tby %s (Murder) with %s",
		   SLICE_FMT(buf_slice(&session->helo)), session->peer,
		   session->config->hostname, session->tls ? "LMTPS" : "LMTP");
	if (session->port->connection_id)
		buf_printf(&session->chunk, " id %s-%04u",
			   session->port->connection_id, ++session->messages);
	buf_printf(&session->chunk, ";\r\n\t%.*s\r\n", SLICE_FMT(date));
	return session->port->upload_add(session->port, session->mail.upload,
					 buf_slice(&session->chunk), true);
}

static void ask_room(struct lmtp_session *session)
{
	session->after_upload = session->state;
	session->ask.upload.upload = session->mail.upload;
	session->ask.upload.finish = false;
	lmtp_ask_port(session, LMTP_ASK_UPLOAD);
}

static void message_begin(struct lmtp_session *session)
{
	session->mail.begun = true;
	lmtp_identity_init(&session->mail.identity);
	session->mail.refuse = session->port->upload_begin(
		session->port, &session->mail.upload);
	if (session->mail.refuse)
		session->mail.upload = NULL;
	else if (!add_trace(session))
		ask_room(session);
}

/* Octets of the message; after a refusal they are counted and dropped. */
static void message_add(struct lmtp_session *session, struct slice octets)
{
	struct lmtp_transaction *mail = &session->mail;

	if (!mail->refuse) {
		buf_clear(&session->text);
		mail_strip_feed(&mail->line_ends, octets, &session->text);
		octets = buf_slice(&session->text);
		lmtp_identity_feed(&mail->identity, octets);
		if (mail->line_ends.octets > session->config->message_max) {
			mail->refuse = ERR_TOO_BIG;
			mail->bounce = BOUNCE_TOO_BIG;
		}
	}
	if (mail->refuse && mail->upload) {
		session->port->upload_abort(session->port, mail->upload);
		mail->upload = NULL;
	}
	if (mail->upload && octets.len &&
	    !session->port->upload_add(session->port, mail->upload, octets,
				       false))
		ask_room(session);
}

static void message_end(struct lmtp_session *session)
{
	if (session->mail.refuse) {
		refuse_all(session);
		lmtp_transaction_reset(session);
		session->state = LMTP_STATE_COMMAND;
		return;
	}
	session->ask.upload.upload = session->mail.upload;
	session->ask.upload.finish = true;
	lmtp_ask_port(session, LMTP_ASK_UPLOAD);
}

static void deliver(struct lmtp_session *session)
{
	struct lmtp_transaction *mail = &session->mail;
	struct lmtp_ask_deliver *deliver = &session->ask.deliver;

	deliver->upload = mail->upload;
	deliver->mail_from = mail->mail_from;
	deliver->unique = lmtp_identity_get(&mail->identity, &session->arena,
					    &deliver->message_id);
	deliver->count = mail->count;
	deliver->deliveries = arena_zalloc(&session->arena, mail->count,
					   sizeof(*deliver->deliveries));
	for (size_t i = 0; i < mail->count; i++) {
		deliver->deliveries[i].target = mail->recipients[i].target;
		deliver->deliveries[i].address = mail->recipients[i].address;
		deliver->deliveries[i].original = mail->recipients[i].original;
	}
	mail->upload = NULL; /* the ask ends it in any case */
	lmtp_ask_port(session, LMTP_ASK_DELIVER);
}

/* ---- commands ---- */

/* DATA and the first BDAT need a sender and a recipient. */
static bool may_begin(struct lmtp_session *session)
{
	if (!session->mail.open)
		lmtp_reply_mail_first(session);
	else if (session->mail.count == 0)
		lmtp_reply(session, "503 5.5.1 no valid recipients");
	else
		return true;
	return false;
}

void lmtp_do_data(struct lmtp_session *session)
{
	if (session->mail.begun) {
		lmtp_bad(session, "503 5.5.1 DATA after BDAT");
		return;
	}
	if (!may_begin(session))
		return;
	lmtp_reply(session, "354 go ahead, end with <CRLF>.<CRLF>");
	session->data = (struct lmtp_data){ 0 };
	session->state = LMTP_STATE_DATA;
	message_begin(session);
}

/* The octets of a refused chunk come all the same and are read away. */
void lmtp_do_bdat(struct lmtp_session *session,
		  const struct lmtp_command *command)
{
	session->chunk_left = command->size;
	session->chunk_last = command->last;
	session->state = LMTP_STATE_CHUNK;
	if (session->mail.begun)
		return;
	if (!session->mail.open || session->mail.count == 0) {
		session->mail.refuse = ERR_CLIENTBUG;
		return;
	}
	message_begin(session);
}

/* ---- input ---- */

void lmtp_feed_data(struct lmtp_session *session, struct slice *in)
{
	struct slice piece = slice_first(*in, LMTP_CHUNK);
	size_t before = piece.len;
	bool end;

	buf_clear(&session->chunk);
	end = lmtp_data_feed(&session->data, &piece, &session->chunk);
	*in = slice_from(*in, before - piece.len);
	if (end) {
		/* No state may change before the last octets are taken. */
		message_add(session, buf_slice(&session->chunk));
		if (session->asking)
			session->after_upload = LMTP_STATE_CLOSED;
		else
			message_end(session);
		return;
	}
	message_add(session, buf_slice(&session->chunk));
}

static void chunk_end(struct lmtp_session *session)
{
	session->state = LMTP_STATE_COMMAND;
	if (session->mail.refuse == ERR_CLIENTBUG) {
		/* More chunks may be in the pipeline (RFC 3030 section 2). */
		bool excused = session->mail.open || session->mail_refused;

		lmtp_transaction_reset(session);
		session->mail_refused = excused;
		if (excused)
			lmtp_reply(session, "503 5.5.1 no valid recipients");
		else
			lmtp_bad(session, "503 5.5.1 no valid recipients");
	} else if (session->chunk_last) {
		message_end(session);
	} else if (session->mail.refuse) {
		lmtp_refuse(session, "DATA", session->mail.mail_from,
			    SLICE_NONE, message_refusal(session));
	} else {
		lmtp_reply(session, "250 2.0.0 chunk accepted");
	}
}

void lmtp_feed_chunk(struct lmtp_session *session, struct slice *in)
{
	size_t len = session->chunk_left < LMTP_CHUNK
			     ? (size_t)session->chunk_left
			     : LMTP_CHUNK;
	struct slice piece = slice_first(*in, len);

	*in = slice_from(*in, piece.len);
	session->chunk_left -= piece.len;
	message_add(session, piece);
	if (session->chunk_left == 0 && !session->asking)
		chunk_end(session);
}

/* ---- answers of the port ---- */

void lmtp_answer_upload(struct lmtp_session *session)
{
	const struct lmtp_ask_upload *upload = &session->ask.upload;

	if (upload->ask.err)
		session->mail.refuse = upload->ask.err;
	if (upload->finish && !upload->ask.err) {
		deliver(session);
		return;
	}
	if (upload->finish || session->after_upload == LMTP_STATE_CLOSED) {
		message_add(session, SLICE_NONE);
		message_end(session);
		return;
	}
	session->state = session->after_upload;
	if (session->state == LMTP_STATE_CHUNK && session->chunk_left == 0)
		chunk_end(session);
}

/*
 * Judges the RCPT that begins at recipient `*n`, and moves `*n` past it.
 * The members of an alias who refuse for good do not count if another took the
 * message. False: the outcome is unknown.
 */
static bool judge_rcpt(const struct lmtp_session *session, size_t *n,
		       const char **refusal_r)
{
	const struct lmtp_ask_deliver *ended = &session->ask.deliver;
	const struct lmtp_recipient *recipients = session->mail.recipients;
	const char *refusal = recipients[*n].deferred;
	bool known = true;
	bool delivered = false;

	do {
		const struct lmtp_delivery *one = &ended->deliveries[*n];
		enum err err = ended->ask.err ? ended->ask.err : one->err;

		if (err_outcome(err) == OUTCOME_UNKNOWN)
			known = false;
		else if (err)
			refusal = lmtp_worse_refusal(refusal,
						     refusal_of(session, one));
		delivered |= !err;
	} while (++*n < ended->count && recipients[*n].shares_reply);
	if (delivered && refusal && refusal[0] != '4')
		refusal = NULL;
	*refusal_r = refusal;
	return known;
}

enum lmtp_verdict lmtp_session_verdict(const struct lmtp_session *session,
				       size_t *n)
{
	const char *refusal;

	if (!judge_rcpt(session, n, &refusal))
		return LMTP_UNANSWERED;
	return refusal && refusal[0] == '4' ? LMTP_DEFERRED : LMTP_FINAL;
}

void lmtp_answer_deliver(struct lmtp_session *session)
{
	for (size_t n = 0; n < session->ask.deliver.count;) {
		const char *refusal;
		size_t first = n;

		if (!judge_rcpt(session, &n, &refusal)) {
			session->state = LMTP_STATE_CLOSED;
			return;
		}
		reply_recipient(session, first, refusal);
	}
	lmtp_transaction_reset(session);
	session->state = LMTP_STATE_COMMAND;
}
