/*
 * APPEND and REPLACE, with several messages at once (RFC 9051 section 6.3.12;
 * RFC 3502, 3516, 4469, 6855, 7889, 8508).
 *
 * For each message: upload_begin -> literals and URLs -> ASK_UPLOAD finish (its
 * body is durable) -> next message, or the end of the command: ASK_APPEND
 *
 * The parser stops at each literal of a message and at the end of the command.
 * The steps that it has read up to there are carried out before it goes on. A
 * literal that cannot be taken is refused before the client sends it, or read
 * and thrown away if the client does not wait.
 *
 * The later commands of a batch take their messages from it (batch_append.c).
 */
#include "imap/append/session_append.h"

#include "base/array.h"
#include "base/mem.h"
#include "base/panic.h"
#include "imap/batch/batch.h"

static const struct imap_command *command_of(const struct imap_session *session)
{
	return session->command ? session->command
				: imap_parser_command(session->parser);
}

static const struct imap_append *args_of(const struct imap_session *session)
{
	return &command_of(session)->append;
}

static bool replaces(const struct imap_session *session)
{
	return command_of(session)->kind == IMAP_REPLACE;
}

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
	mail_header_filter_fini(&append->url.filter);
	buf_fini(&append->url.fields);
	mem_free(append->messages);
	mem_free(append);
}

/* ---- refusals ---- */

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

bool append_stop(struct imap_session *session)
{
	return session->command || session_append_stop(session);
}

void append_refuse(struct imap_session *session, enum imap_status_word word,
		   enum imap_code code, const char *text)
{
	if (!append_stop(session))
		return;
	imap_code(session_end_begin(session, word), code);
	session_end_text(session, text);
}

/* True: the refusal may be another command's, so this one starts again. */
static bool retry_alone(struct imap_session *session)
{
	if (!session->append || !session->append->shared)
		return false;
	session->batch->appends_alone = true;
	session_append_free(session);
	session_yield(session, 0, session_run_append);
	return true;
}

void append_refuse_err(struct imap_session *session, enum err err)
{
	if (retry_alone(session))
		return;
	if (err == ERR_NOTFOUND)
		append_refuse(session, IMAP_NO, IMAP_CODE_TRYCREATE,
			      "no such mailbox");
	else
		append_refuse(session, IMAP_NO, imap_code_of_err(err),
			      err_text(err));
}

/* RFC 3502 section 6.3.11: an empty message ends the command. */
static void refuse_empty(struct imap_session *session)
{
	append_refuse(session, IMAP_NO, IMAP_CODE_NONE, "empty message");
}

/* ---- a message ---- */

void append_ask(struct imap_session *session, session_resume *resume)
{
	if (!session->command)
		session->phase = PHASE_UPLOAD;
	session_ask(session, resume);
}

static bool begin_message(struct imap_session *session, bool certain);

/* The copy from which the mailbox was refused is level with all others now. */
static void looked(struct imap_session *session)
{
	if (session->ask.head.err == ERR_UNAVAILABLE)
		append_refuse_err(session, ERR_UNAVAILABLE);
	else if (begin_message(session, true))
		append_run(session);
}

/* False: the command was refused, or goes on after an answer. */
static bool begin_message(struct imap_session *session, bool certain)
{
	struct session_append *append = session->append;
	struct slice name = args_of(session)->mailbox.name;
	enum err err = session->port->upload_begin(
		session->port, name,
		append->item->catenates ? 0 : append->item->size,
		&append->upload);

	/*
	 * The mailbox may have been made, or named so, at another node a moment
	 * ago: the rights are requested only to have the copy here catch up.
	 */
	if ((err == ERR_NOTFOUND || err == ERR_DENIED) && !certain) {
		session_ask_new(session, IMAP_ASK_RIGHTS);
		session->ask.rights.name = name;
		append_ask(session, looked);
	} else if (err) {
		append_refuse_err(session, err);
	} else {
		append->line_ends = (struct mail_strip){ 0 };
		append->size = 0;
	}
	return !err;
}

bool append_count(struct imap_session *session, uint64_t size)
{
	session->append->size += size;
	if (session->append->size <= session->config->append_limit)
		return true;
	append_refuse_err(session, ERR_TOO_BIG);
	return false;
}

static void ask_upload(struct imap_session *session, bool finish,
		       session_resume *resume)
{
	session_ask_new(session, IMAP_ASK_UPLOAD);
	session->ask.upload.upload = session->append->upload;
	session->ask.upload.finish = finish;
	session->ask.upload.more =
		session->append->queued != NULL ||
		(session->append->count > 0 && !session->append->shared);
	append_ask(session, resume);
}

static void has_room(struct imap_session *session)
{
	if (session->ask.head.err)
		append_refuse_err(session, session->ask.head.err);
	else
		session->append->then(session);
}

bool append_add(struct imap_session *session, struct slice bytes,
		session_resume *then)
{
	struct session_append *append = session->append;

	append->line_ends.cr = bytes.data[bytes.len - 1] == '\r';
	if (session->port->upload_add(session->port, append->upload, bytes))
		return true;
	append->then = then;
	ask_upload(session, false, has_room);
	return false;
}

static void uploaded(struct imap_session *session)
{
	struct session_append *append = session->append;
	const struct imap_append_item *item = append->item;
	enum err err = session->ask.head.err;

	if (err_outcome(err) == OUTCOME_UNKNOWN) {
		session_drop(session);
		return;
	}
	if (err) {
		append_refuse_err(session, err);
		return;
	}
	ARRAY_RESERVE(append->messages, append->cap, append->count + 1);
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
	append->then(session);
}

static void end_message(struct imap_session *session, session_resume *then)
{
	if (session->append->size == 0) {
		refuse_empty(session);
		return;
	}
	session->append->then = then;
	ask_upload(session, true, uploaded);
}

/* ---- literals ---- */

static void read_on(struct imap_session *session)
{
	session->phase = PHASE_READ;
}

static void accept_literal(struct imap_session *session)
{
	const struct imap_literal *literal =
		imap_parser_literal(session->parser);

	if (!append_count(session, literal->size))
		return;
	read_on(session);
	imap_parser_accept(session->parser);
	if (literal->sync)
		imap_write_continue(&session->out, SLICE_LIT("OK"));
}

/* A bare LF becomes CRLF, except in binary content (RFC 3516 section 4.4). */
void session_append_body(struct imap_session *session, struct slice octets)
{
	struct buf text = { 0 };

	if (session->passing) {
		session_pass_body(session, octets);
		return;
	}
	if (args_of(session)->last->form != IMAP_APPEND_LITERAL8) {
		mail_strip_feed(&session->append->line_ends, octets, &text);
		octets = buf_slice(&text);
	}
	if (append_add(session, octets, read_on))
		read_on(session);
	buf_fini(&text);
}

void session_append_body_end(struct imap_session *session)
{
	if (!session->passing && !args_of(session)->last->catenates)
		end_message(session, read_on);
}

bool session_append_is_stored(const struct imap_session *session)
{
	const struct session_append *append = session->append;

	return append && append->count > 0 && !append->upload;
}

/* ---- the end of the command ---- */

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
	} else if (replaces(session)) {
		replace_appended(session);
	} else {
		struct buf *line = session_end_begin(session, IMAP_OK);

		if (answer->uidvalidity)
			imap_code_appenduid(line, answer->uidvalidity, &uids);
		session_end_text(session, "APPEND completed");
	}
	uidset_fini(&uids);
}

static void committed(struct imap_session *session)
{
	enum err err = session->ask.head.err;

	if (err && err_outcome(err) != OUTCOME_UNKNOWN && retry_alone(session))
		return;
	if (!err && session->append->shared)
		batch_append_answered(session);
	appended(session);
}

static void commit(struct imap_session *session)
{
	struct session_append *append = session->append;

	MUST(append->count > 0 && !append->upload);
	append->given = true;
	session_ask_new(session, IMAP_ASK_APPEND);
	session->ask.append.name = session->command->append.mailbox.name;
	session->ask.append.messages = append->messages;
	session->ask.append.count = append->count;
	session->ask.append.replaced = append->replaced;
	session_ask(session, committed);
}

/* ---- the steps ---- */

/* It does not wait for room: BATCH_INPUT_MAX bounds all these messages. */
static void upload_queued(struct imap_session *session)
{
	struct session_append *append = session->append;
	const struct batch_entry *entry = append->queued;

	append->item = entry->command->append.first;
	if (!append->upload && !begin_message(session, false))
		return;
	(void)session->port->upload_add(session->port, append->upload,
					entry->message);
	append->size = entry->message.len;
	append->queued = append->shared ? entry->next : NULL;
	end_message(session, append_run);
}

void append_run(struct imap_session *session)
{
	struct session_append *append = session->append;

	while (append->step) {
		const struct imap_append_step *step = append->step;

		append->step = step->next;
		switch (step->kind) {
		case IMAP_APPEND_STEP_BEGIN:
			append->item = step->item;
			if (!begin_message(session, false))
				return;
			break;
		case IMAP_APPEND_STEP_URL:
			catenate_url(session, step->url);
			return;
		case IMAP_APPEND_STEP_END:
			end_message(session, append_run);
			return;
		}
	}
	if (append->queued)
		upload_queued(session);
	else if (session->command)
		commit(session);
	else
		accept_literal(session);
}

void session_append_here(struct imap_session *session)
{
	const struct session_batch *batch = session->batch;

	if (!session->append)
		session->append = mem_zalloc(1, sizeof(*session->append));
	if (replaces(session) && !replace_check(session))
		return;
	session->append->step = args_of(session)->steps;
	if (batch && batch->current) {
		session->append->queued = batch->current;
		session->append->shared =
			batch->waiting && !batch->appends_alone;
	}
	append_run(session);
}

/* What holds for the whole command. False: it was refused. */
static bool may_begin(struct imap_session *session)
{
	const struct imap_append *args = args_of(session);
	const char *why = NULL;

	if (session->state == IMAP_STATE_NONAUTH) {
		append_refuse(session, IMAP_BAD, IMAP_CODE_NONE,
			      "log in first");
		return false;
	}
	if (!args->mailbox.valid)
		why = session_name_fault(session, args->mailbox.raw);
	if (!why && replaces(session))
		why = session_why_withheld(session, "REPLACE");
	if (!why && args->part_count > 0)
		why = session->passing
			      ? "CATENATE needs a mailbox on this server"
			      : session_why_withheld(session, "CATENATE");
	if (why)
		append_refuse(session, IMAP_NO, IMAP_CODE_CANNOT, why);
	return !why;
}

void session_append_literal(struct imap_session *session)
{
	uint64_t size = imap_parser_literal(session->parser)->size;
	const struct imap_append *args = args_of(session);

	if (!may_begin(session))
		return;
	if (size == 0 && !args->last->catenates)
		refuse_empty(session);
	else if (size > session->config->append_limit)
		append_refuse_err(session, ERR_TOO_BIG);
	else if (replaces(session) || args->part_count > 0 ||
		 !session_pass_literal(session))
		session_append_here(session);
}

void session_run_append(struct imap_session *session)
{
	if (batch_append_take(session))
		appended(session);
	else if (may_begin(session))
		session_append_here(session);
}
