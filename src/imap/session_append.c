/*
 * APPEND, with several messages at once (RFC 9051 section 6.3.12; RFC 3502,
 * 3516, 6855, 7889).
 *
 * For each literal: upload_begin -> pieces -> ASK_UPLOAD finish (its body is
 * durable) -> next literal, or the end of the command: ASK_APPEND -> done
 *
 * A literal that cannot be taken is refused before the client sends it, or
 * read and thrown away if it does not wait.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "imap/session_internal.h"
#include "mail/strip.h"

struct session_append {
	struct imap_upload *upload;  /* on its way; NULL: none */
	struct mail_strip line_ends; /* of that message */
	struct imap_append_message *messages;
	size_t count;
	size_t cap;
	bool given; /* to ASK_APPEND, which ends the uploads */
};

void session_append_free(struct imap_session *session)
{
	struct session_append *append = session->append;

	if (!append)
		return;
	session->append = NULL;
	if (append->upload)
		session->port->upload_abort(session->port, append->upload);
	for (size_t i = 0; i < append->count && !append->given; i++)
		session->port->upload_abort(session->port,
					    append->messages[i].upload);
	mem_free(append->messages);
	mem_free(append);
}

bool session_append_stop(struct imap_session *session)
{
	struct slice tag = imap_parser_tag(session->parser);

	session->command = imap_parser_command(session->parser);
	if (!imap_parser_refuse(session->parser)) {
		session_bye(session, IMAP_CODE_TOOBIG,
			    "literal is too large to skip");
		return false;
	}
	MUST(slice_eq(tag, session->command->tag));
	session->phase = PHASE_RUN;
	return true;
}

/* The literal is not taken; the command ends with this answer. */
static void refuse(struct imap_session *session, enum imap_status_word word,
		   enum imap_code code, const char *text)
{
	if (!session_append_stop(session))
		return;
	imap_code(session_end_begin(session, word), code);
	session_end_text(session, text);
}

static void refuse_err(struct imap_session *session, enum err err)
{
	if (err == ERR_NOTFOUND)
		refuse(session, IMAP_NO, IMAP_CODE_TRYCREATE,
		       "no such mailbox");
	else
		refuse(session, IMAP_NO, imap_code_of_err(err), err_text(err));
}

static void begin(struct imap_session *session, bool certain);

/* The copy from which the mailbox was refused is level with all others now. */
static void looked(struct imap_session *session)
{
	if (session->ask.head.err == ERR_UNAVAILABLE) {
		refuse_err(session, ERR_UNAVAILABLE);
		return;
	}
	session->phase = PHASE_READ;
	begin(session, true);
}

/*
 * The mailbox may have been made, or named so, at another node a moment ago:
 * who has the rights is asked only to have the copy here catch up.
 */
static void look_again(struct imap_session *session, struct slice name)
{
	session_ask_new(session, IMAP_ASK_RIGHTS);
	session->ask.rights.name = name;
	session->phase = PHASE_UPLOAD;
	session_ask(session, looked);
}

static void begin(struct imap_session *session, bool certain)
{
	const struct imap_literal *literal =
		imap_parser_literal(session->parser);
	const struct imap_append *args =
		&imap_parser_command(session->parser)->append;
	struct imap_upload *upload;
	enum err err = session->port->upload_begin(
		session->port, args->mailbox.name, literal->size, &upload);

	if ((err == ERR_NOTFOUND || err == ERR_DENIED) && !certain) {
		look_again(session, args->mailbox.name);
		return;
	}
	if (err) {
		refuse_err(session, err);
		return;
	}
	if (!session->append)
		session->append = mem_zalloc(1, sizeof(*session->append));
	session->append->upload = upload;
	session->append->line_ends = (struct mail_strip){ 0 };
	imap_parser_accept(session->parser);
	if (literal->sync)
		imap_write_continue(&session->out, SLICE_LIT("OK"));
}

void session_append_literal(struct imap_session *session)
{
	const struct imap_literal *literal =
		imap_parser_literal(session->parser);
	const struct imap_append *args =
		&imap_parser_command(session->parser)->append;

	if (session->state == IMAP_STATE_NONAUTH) {
		refuse(session, IMAP_BAD, IMAP_CODE_NONE, "log in first");
		return;
	}
	if (!args->mailbox.valid) {
		refuse(session, IMAP_NO, IMAP_CODE_CANNOT,
		       session_name_fault(session, args->mailbox.raw));
		return;
	}
	if (literal->size == 0) {
		/* RFC 3502 section 6.3.11: an empty message ends it. */
		refuse(session, IMAP_NO, IMAP_CODE_NONE, "empty message");
		return;
	}
	if (literal->size > session->config->append_limit)
		refuse_err(session, ERR_TOO_BIG);
	else if (!session_pass_literal(session))
		begin(session, false);
}

void session_append_here(struct imap_session *session)
{
	begin(session, false);
}

/* ---- octets ---- */

static void room(struct imap_session *session)
{
	if (session->ask.head.err)
		refuse_err(session, session->ask.head.err);
	else
		session->phase = PHASE_READ;
}

static void ask_upload(struct imap_session *session, bool finish,
		       session_resume *resume)
{
	session_ask_new(session, IMAP_ASK_UPLOAD);
	session->ask.upload.upload = session->append->upload;
	session->ask.upload.finish = finish;
	session->phase = PHASE_UPLOAD;
	session_ask(session, resume);
}

/* A bare LF becomes CRLF, except in binary content (RFC 3516 section 4.4). */
void session_append_body(struct imap_session *session, struct slice octets)
{
	const struct imap_append_item *item =
		imap_parser_command(session->parser)->append.last;
	struct session_append *append = session->append;
	struct buf text = { 0 };
	bool has_room;

	if (session->passing) {
		session_pass_body(session, octets);
		return;
	}
	if (item->form != IMAP_APPEND_LITERAL8) {
		mail_strip_feed(&append->line_ends, octets, &text);
		octets = buf_slice(&text);
	}
	has_room = session->port->upload_add(session->port, append->upload,
					     octets);
	buf_fini(&text);
	if (!has_room)
		ask_upload(session, false, room);
}

static void uploaded(struct imap_session *session)
{
	const struct imap_append *args =
		&imap_parser_command(session->parser)->append;
	const struct imap_append_item *item = args->last;
	struct session_append *append = session->append;
	enum err err = session->ask.head.err;

	if (err_outcome(err) == OUTCOME_UNKNOWN) {
		session_drop(session);
		return;
	}
	if (err) {
		refuse_err(session, err);
		return;
	}
	if (append->count == append->cap) {
		append->cap = append->cap ? 2 * append->cap : 1;
		append->messages =
			mem_realloc(append->messages,
				    append->cap * sizeof(*append->messages));
	}
	append->messages[append->count++] = (struct imap_append_message){
		.upload = append->upload,
		.flags = item->flags.flags,
		.keywords = item->flags.keywords,
		.keyword_count = item->flags.keyword_count,
		.has_date = item->has_date,
		.internal_date_s = item->internal_date_s,
		.internal_zone_min = item->internal_zone_min,
	};
	append->upload = NULL;
	session->phase = PHASE_READ;
}

void session_append_body_end(struct imap_session *session)
{
	if (!session->passing)
		ask_upload(session, true, uploaded);
}

bool session_append_is_stored(const struct imap_session *session)
{
	const struct session_append *append = session->append;

	return append && append->count > 0 && !append->upload;
}

/* ---- the command ---- */

static void appended(struct imap_session *session)
{
	struct imap_ask_append *answer = &session->ask.append;
	struct uidset uids = answer->uids;

	if (answer->ask.err == ERR_NOTFOUND) {
		session_no(session, IMAP_CODE_TRYCREATE, "no such mailbox");
	} else if (answer->ask.err == ERR_LIMIT) {
		session_no(session, IMAP_CODE_LIMIT,
			   "too many keywords or "
			   "messages: " IMAP_KEYWORDS_MAX_TEXT);
	} else if (answer->ask.err) {
		session_err(session, answer->ask.err, true);
	} else {
		struct buf *line = session_end_begin(session, IMAP_OK);

		if (answer->uidvalidity)
			imap_code_appenduid(line, answer->uidvalidity, &uids);
		session_end_text(session, "APPEND completed");
	}
	uidset_fini(&uids);
}

void session_run_append(struct imap_session *session)
{
	struct session_append *append = session->append;

	MUST(append && append->count > 0 && !append->upload);
	append->given = true;
	session_ask_new(session, IMAP_ASK_APPEND);
	session->ask.append.name = session->command->append.mailbox.name;
	session->ask.append.messages = append->messages;
	session->ask.append.count = append->count;
	session_ask(session, appended);
}
