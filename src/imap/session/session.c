/*
 * The life of an IMAP session: octets to commands, commands to answers.
 *
 * Happy path: feed -> parser -> session_run -> (asks) -> session_ok ->
 * what happened in the mailbox -> tagged line -> next command.
 *
 * Failures: bad commands are answered and counted; an unknown outcome of a
 * write, a lost connection and a stopping server end the session.
 */
#include "imap/session/session.h"

#include <stdio.h>
#include <string.h>

#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "imap/batch/batch.h"
#include "imap/list_match.h"
#include "imap/session/session_internal.h"
#include "imap/trace/shown.h"

/* ---- asks ---- */

void session_ask_new(struct imap_session *session, enum imap_ask_kind kind)
{
	MUST(!session->asking);
	memset(&session->ask, 0, sizeof(session->ask));
	session->ask.head.kind = kind;
	session->ask.head.arena = &session->arena;
}

void session_send(struct imap_session *session, struct imap_ask *ask,
		  session_resume *resume)
{
	MUST(!session->asking);
	session->asking = true;
	session->asked = ask;
	session->resume = resume;
	ask->promised = session->promises;
	if (imap_ask_writes(ask->kind))
		batch_forget_reads(session);
	if (session->phase == PHASE_READ)
		session->phase = PHASE_RUN;
	session->port->ask(session->port, ask);
}

void session_ask(struct imap_session *session, session_resume *resume)
{
	session_send(session, &session->ask.head, resume);
}

void session_ask_sync(struct imap_session *session, session_resume *resume)
{
	session->sync.ask.kind = IMAP_ASK_SYNC;
	session->sync.ask.arena = &session->report.arena;
	session->sync.ask.err = ERR_NONE;
	session->sync.ask.owner = NULL;
	session_send(session, &session->sync.ask, resume);
}

void session_yield(struct imap_session *session, uint32_t delay_ms,
		   session_resume *go_on)
{
	session->turn = (struct imap_ask_turn){
		.ask = { .kind = IMAP_ASK_TURN, .arena = &session->arena },
		.delay_ms = delay_ms,
	};
	session_send(session, &session->turn.ask, go_on);
}

/* ---- output ---- */

static bool is_output_high(const struct imap_session *session)
{
	return session->out.len >= IMAP_OUTPUT_HIGH;
}

/* A response has begun and not ended: nothing else may be written. */
static bool is_in_line(const struct imap_session *session)
{
	return session_fetch_in_line(session) ||
	       session->results.cursor.begun ||
	       (session->passing && session->pass->in_line);
}

bool session_wait_output(struct imap_session *session, session_resume *go_on)
{
	MUST(!session->asking);
	if (is_output_high(session)) {
		session->stopped_by_output = true;
		session->resume = go_on;
		return true;
	}
	if (session->spent < SESSION_TURN_MAX)
		return false;
	session_yield(session, 0, go_on);
	return true;
}

/* ---- the end of a command ---- */

struct buf *session_end_begin(struct imap_session *session,
			      enum imap_status_word word)
{
	session->end.word = word;
	session->end.modseq = false;
	buf_clear(&session->end.line);
	return &session->end.line;
}

void session_end_text(struct imap_session *session, const char *text)
{
	imap_end_text(&session->end.line, text);
	session_sync_end(session);
}

const char *session_completed(struct imap_session *session)
{
	return arena_printf(&session->arena, "%s%s completed",
			    session->command->uid ? "UID " : "",
			    imap_kind_name(session->command->kind));
}

void session_ok(struct imap_session *session)
{
	session_end_begin(session, IMAP_OK);
	session_end_text(session, session_completed(session));
}

void session_no(struct imap_session *session, enum imap_code code,
		const char *text)
{
	imap_code(session_end_begin(session, IMAP_NO), code);
	session_end_text(session, text);
}

void session_bad(struct imap_session *session, const char *text)
{
	session_end_begin(session, IMAP_BAD);
	session_end_text(session, text);
}

void session_err(struct imap_session *session, enum err err, bool wrote)
{
	if (wrote && err_outcome(err) == OUTCOME_UNKNOWN && !MUTANT("M36")) {
		PROBE("session: nobody knows what became of a command");
		session_log_bye(session, "the outcome of a command is unknown");
		session_drop(session);
		return;
	}
	if (err == ERR_SYNTAX)
		session_bad(session, err_text(err));
	else if (err == ERR_MISSING_BODY) /* all who could have it were asked */
		session_no(session, imap_code_of_err(err),
			   "the message body is lost: no node has it");
	else
		session_no(session, imap_code_of_err(err), err_text(err));
}

void session_read_err(struct imap_session *session, enum err err)
{
	if (err == ERR_CANNOT)
		session_no(session, IMAP_CODE_CANNOT,
			   "the server has failed to interpret a message");
	else
		session_err(session, err, false);
}

static void command_free(struct imap_session *session)
{
	session_pass_end(session);
	session->pass_declined = false;
	session->foreign_statuses = NULL;
	if (session->auth)
		auth_exchange_free(&session->auth);
	if (session->list_walk)
		imap_list_walk_free(&session->list_walk);
	arena_fini(&session->slice_arena);
	arena_fini(&session->statuses_arena);
	session_report_free(session);
	buf_fini(&session->list_after);
	uidset_fini(&session->echo);
	session_search_free(session);
	session->multisearch = NULL;
	uidset_fini(&session->store_uids);
	mem_free(session->own.modseqs);
	session->own = (struct session_own){ 0 };
	session->promises = false;
	session->looked = false;
	session->has_begun = false;
	session_fetch_free(session);
	session_append_free(session);
	session_select_free(session);
	session->command = NULL;
	mem_free(session->idle_command);
	session->idle_command = NULL;
	session->resume = NULL;
	session->stopped_by_output = false;
}

struct imap_parser_mode session_parser_mode(const struct imap_session *session)
{
	return (struct imap_parser_mode){
		.authenticated = session->state != IMAP_STATE_NONAUTH,
		.utf8 = session_utf8(session),
		.literal_plus = session->state != IMAP_STATE_NONAUTH,
		.takes_tickets = session->transport.offers_gssapi &&
				 session->state == IMAP_STATE_NONAUTH,
	};
}

/* Ready for the next command; an idle session keeps no memory for it. */
void session_next_command(struct imap_session *session)
{
	struct imap_parser_mode mode = session_parser_mode(session);

	command_free(session);
	arena_fini(&session->arena);
	imap_parser_set_mode(session->parser, &mode);
	/* The later commands of a batch have not used this parser. */
	if (!session->batch || !session->batch->current)
		imap_parser_start(session->parser, &session->arena);
	session->phase = PHASE_READ;
	session->deadline_ms =
		session->state == IMAP_STATE_NONAUTH
			? session->login_deadline_ms
			: session->now_ms + session->config->idle_timeout_ms;
}

static void count_bad(struct imap_session *session)
{
	if (++session->bad >= IMAP_BAD_MAX)
		session_bye(session, IMAP_CODE_CLIENTBUG,
			    "too many bad commands");
}

static void trace_command(struct imap_session *session,
			  const struct imap_command *command, bool whole)
{
	struct imap_port *port = session->port;
	struct buf line = { 0 };

	if (!session->has_begun && port->trace && port->is_traced(port)) {
		imap_show_command(command, whole, &line);
		port->trace(port, buf_slice(&line));
		buf_fini(&line);
	}
	session->has_begun = true;
}

/* Before a login, only the name is shown. `command` may be NULL. */
static void report_command(struct imap_session *session,
			   const struct imap_command *command, bool whole,
			   struct command_report report)
{
	bool is_shown = whole || !session->may_be_lost;
	struct buf arguments = { 0 };

	report.name = command ? imap_kind_name(command->kind) : "unknown";
	if (report.refusal.len == 0)
		session->may_be_lost = false;
	else if (command ? imap_kind_risks_step(command->kind)
			 : report.arguments.len == 0)
		session->may_be_lost = true;
	if (command && is_shown)
		trace_command(session, command, whole);
	if (command && report.refusal.len > 0 &&
	    session->state != IMAP_STATE_NONAUTH) {
		if (whole)
			report.object = imap_command_mailbox(command);
		if (report.object.len == 0 && session->mailbox.open &&
		    imap_kind_uses_selected(command->kind))
			report.object = buf_slice(&session->mailbox.name);
		if (is_shown &&
		    imap_kind_sight(command->kind) == IMAP_SHOWN_IN_LOG)
			imap_show_arguments(command->text, &arguments);
		report.arguments = buf_slice(&arguments);
	}
	if (session->port->finished)
		session->port->finished(session->port, &report);
	buf_fini(&arguments);
}

void session_log_command(struct imap_session *session, struct slice refusal)
{
	const struct command_report report = {
		.refusal = refusal,
		.is_malformed =
			refusal.len > 0 && session->end.word == IMAP_BAD,
	};

	report_command(session, session->command, true, report);
}

void session_count_command(struct imap_session *session,
			   enum imap_status_word word)
{
	if (session->port->responded)
		session->port->responded(session->port, session->command->kind,
					 word);
}

void session_log_bye(struct imap_session *session, const char *why)
{
	if (session->port->bye)
		session->port->bye(session->port, why);
}

void session_finish(struct imap_session *session)
{
	/* The port has logged a failed login when it decided on it. */
	bool refused =
		session->end.word != IMAP_OK && session->phase != PHASE_DELAY;

	session_log_command(session,
			    refused ? slice_trim(buf_slice(&session->end.line))
				    : SLICE_NONE);
	session_count_command(session, session->end.word);
	imap_begin_tagged(&session->out, session->command->tag,
			  session->end.word);
	if (session->end.modseq)
		imap_code_num(&session->out, "HIGHESTMODSEQ",
			      session->mailbox.told_modseq);
	buf_add_slice(&session->out, buf_slice(&session->end.line));
	buf_fini(&session->end.line);
	session_next_command(session);
	if (session->end.word != IMAP_BAD)
		session->bad = 0;
	else
		count_bad(session);
	if (!batch_continue(session) && session->shutdown)
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "server is stopping");
}

void session_bye(struct imap_session *session, enum imap_code code,
		 const char *text)
{
	if (session->phase == PHASE_CLOSED)
		return;
	session_log_bye(session, text);
	/* No word in clear during a handshake, none within another line. */
	if (session->phase != PHASE_TLS && !is_in_line(session))
		imap_write_untagged(&session->out, IMAP_BYE, code, text);
	session_drop(session);
}

void session_drop(struct imap_session *session)
{
	session->phase = PHASE_CLOSED;
	session->deadline_ms = session->now_ms + IMAP_LINGER_MS;
}

/* ---- octets ---- */

void session_begin_command(struct imap_session *session,
			   struct imap_command *command)
{
	session->command = command;
	session->phase = PHASE_RUN;
	if (session->port->began)
		session->port->began(session->port);
	trace_command(session, command, true);
	session_run(session);
}

static void take_literal(struct imap_session *session)
{
	const struct imap_literal *literal =
		imap_parser_literal(session->parser);

	if (literal->message) {
		session_append_literal(session);
		return;
	}
	imap_parser_accept(session->parser);
	if (literal->sync)
		imap_write_continue(&session->out, SLICE_LIT("OK"));
}

static void take_bad(struct imap_session *session)
{
	const struct imap_bad *bad = imap_parser_bad(session->parser);
	bool is_no = bad->code == IMAP_CODE_METADATA_MAXSIZE;
	struct command_report report = { .refusal = slice_str(bad->text),
					 .is_malformed = !is_no };

	if (session->state != IMAP_STATE_NONAUTH && !session->may_be_lost &&
	    imap_is_extension_name(bad->unknown))
		report.arguments = bad->unknown;
	report_command(session,
		       session->command ? session->command : bad->command,
		       false, report);
	/* A bad line of an exchange ends the command that it belongs to. */
	imap_write_tagged(&session->out,
			  session->command ? session->command->tag : bad->tag,
			  is_no ? IMAP_NO : IMAP_BAD, bad->code, bad->text);
	session_next_command(session);
	if (!is_no)
		count_bad(session);
}

static void take_line(struct imap_session *session)
{
	struct slice line = imap_parser_line(session->parser);

	if (session->phase == PHASE_IDLE)
		session_idle_line(session, line);
	else
		session_auth_line(session, line);
}

static void take_event(struct imap_session *session, enum imap_feed event)
{
	switch (event) {
	case IMAP_FEED_MORE:
		break;
	case IMAP_FEED_LITERAL:
		take_literal(session);
		break;
	case IMAP_FEED_BODY:
		session_append_body(session, imap_parser_body(session->parser));
		break;
	case IMAP_FEED_BODY_END:
		session_append_body_end(session);
		break;
	case IMAP_FEED_DONE:
		session_begin_command(session,
				      imap_parser_command(session->parser));
		break;
	case IMAP_FEED_LINE:
		take_line(session);
		break;
	case IMAP_FEED_BAD:
		take_bad(session);
		break;
	case IMAP_FEED_FATAL:
		session_bye(session, imap_parser_bad(session->parser)->code,
			    imap_parser_bad(session->parser)->text);
		break;
	}
}

bool imap_session_wants_input(const struct imap_session *session)
{
	return !session->asking && !session->stopped_by_output &&
	       !is_output_high(session) &&
	       (session->phase == PHASE_READ || session->phase == PHASE_SASL ||
		session->phase == PHASE_IDLE);
}

/*
 * The server stops. A command gets its answer first: one that runs, and an
 * APPEND whose octets are on their way. What is stored of it is worth another
 * moment, as only a line's end is missing.
 */
static void stop_if_idle(struct imap_session *session)
{
	if (!session->shutdown || session->asking ||
	    session->phase == PHASE_RUN)
		return;
	if (session_append_is_stored(session))
		session->deadline_ms = session->now_ms + IMAP_REST_MS;
	else if (!session->append || session->now_ms >= session->deadline_ms)
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "server is stopping");
}

/* STARTTLS discards unread input, so it is counted only after the login. */
static void note_input(struct imap_session *session, size_t taken, size_t left)
{
	if (taken <= session->offered) {
		session->offered -= taken;
		return;
	}
	session->offered = session->state == IMAP_STATE_NONAUTH ? 0 : left;
	if (session->port->arrived)
		session->port->arrived(session->port);
}

static void take_input(struct imap_session *session, struct slice *in)
{
	size_t before = in->len;
	enum imap_feed event = imap_parser_feed(session->parser, in);

	if (event == IMAP_FEED_DONE)
		batch_gather(session, imap_parser_command(session->parser), in);
	note_input(session, before - in->len, in->len);
	take_event(session, event);
	if (session->feed_ends)
		session->offered = 0;
}

size_t imap_session_feed(struct imap_session *session, uint64_t now_ms,
			 struct slice in)
{
	size_t before = in.len;

	session->now_ms = now_ms;
	if (session->state != IMAP_STATE_NONAUTH && !session->shutdown)
		session->deadline_ms =
			now_ms + session->config->idle_timeout_ms;
	session->feed_ends = false;
	while (in.len && !session->feed_ends &&
	       imap_session_wants_input(session))
		take_input(session, &in);
	stop_if_idle(session);
	return before - in.len;
}

/* ---- answers and other events ---- */

/* The connection is gone: what came back is only freed. */
static void forget_answer(struct imap_session *session,
			  const struct imap_ask *ask)
{
	if (session->passing && ask == session->pass->ask)
		return; /* the pass frees it */
	switch (ask->kind) {
	case IMAP_ASK_SYNC:
		imap_view_unref(&session->sync.now);
		break;
	case IMAP_ASK_OPEN:
		if (!ask->err)
			session->port->close(session->port,
					     session->ask.open.mailbox_id);
		imap_view_unref(&session->ask.open.view);
		break;
	case IMAP_ASK_SEARCH:
	case IMAP_ASK_SEARCH_IN:
		uidset_fini(&session->ask.search.matches);
		break;
	case IMAP_ASK_STORE:
		uidset_fini(&session->ask.store.modified);
		uidset_fini(&session->ask.store.expunged);
		break;
	case IMAP_ASK_COPY:
		uidset_fini(&session->ask.copy.source);
		uidset_fini(&session->ask.copy.copies);
		break;
	case IMAP_ASK_APPEND:
		uidset_fini(&session->ask.append.uids);
		break;
	case IMAP_ASK_CHANGES:
		uidset_fini(&session->ask.changes.vanished);
		break;
	case IMAP_ASK_USER_KEYS:
	case IMAP_ASK_PASSWORD:
	case IMAP_ASK_LIST:
	case IMAP_ASK_STATUS:
	case IMAP_ASK_STATUSES:
	case IMAP_ASK_ROWS:
	case IMAP_ASK_READ:
	case IMAP_ASK_STRUCTURE:
	case IMAP_ASK_SORT:
	case IMAP_ASK_EXPUNGE:
	case IMAP_ASK_UPLOAD:
	case IMAP_ASK_CREATE:
	case IMAP_ASK_DELETE:
	case IMAP_ASK_RENAME:
	case IMAP_ASK_SUBSCRIBE:
	case IMAP_ASK_GET_ACL:
	case IMAP_ASK_SET_ACL:
	case IMAP_ASK_RIGHTS:
	case IMAP_ASK_QUOTA:
	case IMAP_ASK_SET_QUOTA:
	case IMAP_ASK_GET_METADATA:
	case IMAP_ASK_SET_METADATA:
	case IMAP_ASK_LOCATE:
	case IMAP_ASK_STRETCH:
	case IMAP_ASK_EXCERPTS:
	case IMAP_ASK_THREAD_IDS:
	case IMAP_ASK_NOTIFY:
	case IMAP_ASK_TURN:
	case IMAP_ASK_BACKEND:
		break; /* the answer owns nothing outside the arena */
	}
}

void imap_session_answer(struct imap_session *session, uint64_t now_ms,
			 struct imap_ask *ask)
{
	MUST(session->asking);
	MUST(ask == session->asked);
	session->spent = 0;
	session->asking = false;
	session->now_ms = now_ms;
	if (session->phase == PHASE_CLOSED)
		forget_answer(session, ask);
	else
		session->resume(session);
	stop_if_idle(session);
}

void imap_session_changed(struct imap_session *session, uint64_t now_ms)
{
	session->now_ms = now_ms;
	session->mailbox.dirty = true; /* also while it is being opened */
	session_notify_changed(session);
	if (session->phase == PHASE_IDLE && !session->asking &&
	    !session->stopped_by_output)
		session_idle_changed(session);
}

void imap_session_rights(struct imap_session *session, uint64_t now_ms,
			 uint32_t rights)
{
	struct session_mailbox *mailbox = &session->mailbox;

	session->now_ms = now_ms;
	if (!mailbox->open || mailbox->rights == rights)
		return;
	mailbox->rights = rights;
	if (!(rights & IMAP_RIGHT_READ)) {
		session_bye(session, IMAP_CODE_NOPERM,
			    "the right to read the mailbox was revoked");
		return;
	}
	mailbox->rights_changed = true;
	imap_session_changed(session, now_ms);
}

void imap_session_sent(struct imap_session *session, uint64_t now_ms)
{
	session->now_ms = now_ms;
	if (!session->stopped_by_output || session->phase == PHASE_CLOSED)
		return;
	session->deadline_ms =
		now_ms + (session->shutdown ? IMAP_LINGER_MS
					    : session->config->idle_timeout_ms);
	session->stopped_by_output = false;
	session->resume(session);
}

/* ---- life ---- */

static void set_transport(struct imap_session *session,
			  const struct imap_transport *transport)
{
	session->transport = *transport;
	session->transport.tls_exporter = SLICE_NONE;
	session->transport.tls_unique = SLICE_NONE;
	buf_set(&session->channel.unique, transport->tls_unique);
	buf_set(&session->channel.exporter, transport->tls_exporter);
}

static void greet(struct imap_session *session)
{
	const char *names[SESSION_CAPABILITIES_MAX];
	size_t count = session_capabilities(session, names);
	struct buf text = { 0 };

	imap_begin_untagged(&session->out, IMAP_OK);
	imap_code_capability(&session->out, names, count);
	buf_printf(&text, "%s %s ready", session->config->hostname,
		   session->config->software);
	imap_end_text(&session->out, buf_cstr(&text));
	buf_fini(&text);
}

struct imap_session *imap_session_new(const struct imap_config *config,
				      struct imap_port *port,
				      struct random *random,
				      const struct imap_transport *transport,
				      uint64_t now_ms)
{
	struct imap_session *session = mem_zalloc(1, sizeof(*session));

	session->config = config;
	session->port = port;
	session->random = random;
	session->state = IMAP_STATE_NONAUTH;
	session->now_ms = now_ms;
	session->login_deadline_ms = now_ms + config->login_timeout_ms;
	session->parser = imap_parser_new();
	(void)snprintf(session->append_limit, sizeof(session->append_limit),
		       "APPENDLIMIT=%llu",
		       (unsigned long long)config->append_limit);
	set_transport(session, transport);
	greet(session);
	session_next_command(session);
	return session;
}

/* Frees all but the output and what describes the transport. */
static void session_clear(struct imap_session *session)
{
	MUST(!session->asking);
	command_free(session);
	batch_free(session);
	session_unselect(session);
	session_notify_free(session);
	session_fetch_forget(session);
	imap_parser_free(&session->parser);
	arena_fini(&session->arena);
	buf_fini(&session->user);
	buf_fini(&session->end.line);
}

void imap_session_free(struct imap_session **sessionp)
{
	struct imap_session *session = *sessionp;

	*sessionp = NULL;
	session_clear(session);
	buf_fini(&session->out);
	auth_channel_fini(&session->channel);
	mem_free(session);
}

/* Failed logins still count: a good one in between must not reset them. */
void session_reset(struct imap_session *session)
{
	struct imap_session old;

	session_clear(session);
	old = *session;
	*session = (struct imap_session){
		.config = old.config,
		.port = old.port,
		.random = old.random,
		.transport = old.transport,
		.channel = old.channel,
		.state = IMAP_STATE_NONAUTH,
		.parser = imap_parser_new(),
		.out = old.out,
		.failed_logins = old.failed_logins,
		.shutdown = old.shutdown,
		.now_ms = old.now_ms,
		.login_deadline_ms = old.now_ms + old.config->login_timeout_ms,
	};
	memcpy(session->append_limit, old.append_limit,
	       sizeof(old.append_limit));
	session_next_command(session);
}

void imap_session_tls_up(struct imap_session *session, uint64_t now_ms,
			 const struct imap_transport *transport)
{
	MUST(session->phase == PHASE_TLS || session->phase == PHASE_CLOSED);
	session->now_ms = now_ms;
	if (session->phase == PHASE_CLOSED)
		return;
	set_transport(session, transport);
	session_next_command(session);
}

/*
 * A command that runs ends by itself, and so does a session that is closed,
 * unless the client does not read.
 */
static bool has_deadline(const struct imap_session *session)
{
	if (session->phase == PHASE_CLOSED)
		return session->out.len > 0;
	if (session->asking)
		return false;
	return session->stopped_by_output ||
	       (session->phase != PHASE_RUN && session->phase != PHASE_UPLOAD);
}

uint64_t imap_session_tick(struct imap_session *session, uint64_t now_ms)
{
	session->now_ms = now_ms;
	if (!has_deadline(session))
		return UINT64_MAX;
	if (now_ms < session->deadline_ms) {
		uint64_t notify_ms = session_notify_tick(session);
		uint64_t idle_ms = session_idle_tick(session);

		return notify_ms < idle_ms ? notify_ms : idle_ms;
	}
	if (session->phase == PHASE_DELAY) {
		session_auth_delayed(session);
		return session->deadline_ms;
	}
	if (is_output_high(session) || session->phase == PHASE_CLOSED) {
		/* The client does not read; perhaps in a literal. */
		buf_clear(&session->out);
		session_drop(session);
		return UINT64_MAX;
	}
	if (session->shutdown)
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "server is stopping");
	else
		session_bye(session, IMAP_CODE_NONE,
			    session->state == IMAP_STATE_NONAUTH
				    ? "no login in time"
				    : "idle for too long");
	return UINT64_MAX;
}

struct buf *imap_session_output(struct imap_session *session)
{
	return &session->out;
}

bool imap_session_is_in_response(const struct imap_session *session)
{
	return is_in_line(session);
}

bool imap_session_closing(const struct imap_session *session)
{
	return session->phase == PHASE_CLOSED;
}

size_t imap_session_memory(const struct imap_session *session)
{
	size_t ranges = session->echo.count + session->search_uids.count +
			session->store_uids.count + session->report.gone.count +
			session->results.numbers.count +
			session->results.matches.count;

	return imap_parser_memory(session->parser) + session->out.len +
	       arena_used(&session->arena) + arena_used(&session->slice_arena) +
	       arena_used(&session->statuses_arena) +
	       arena_used(&session->report.arena) +
	       ranges * sizeof(struct uid_range) +
	       session_fetch_bytes(session) + session_contexts_bytes(session) +
	       batch_bytes(session);
}

bool imap_session_busy(const struct imap_session *session)
{
	return session->asking;
}

bool imap_session_only_reads(const struct imap_session *session)
{
	return session->asking && session->command &&
	       !imap_ask_writes(session->asked->kind) &&
	       imap_kind_may_be_abandoned(session->command->kind);
}

bool imap_session_renames(const struct imap_session *session)
{
	return session->asking && session->asked->kind == IMAP_ASK_RENAME;
}

void imap_session_progress(struct imap_session *session)
{
	if (session->phase == PHASE_RUN && !is_in_line(session))
		imap_write_untagged(&session->out, IMAP_OK, IMAP_CODE_NONE,
				    "still working");
}

void imap_session_abandon(struct imap_session *session)
{
	MUST(imap_session_only_reads(session));
	session_drop(session);
}

void imap_session_shutdown(struct imap_session *session, uint64_t now_ms,
			   const char *why)
{
	session->now_ms = now_ms;
	session->shutdown = true;
	/* A command under way gets its answer first, if the client reads. */
	if (session->stopped_by_output)
		session->deadline_ms = now_ms + IMAP_LINGER_MS;
	else if (session->phase == PHASE_UPLOAD ||
		 (session->phase == PHASE_READ && session->append))
		session->deadline_ms = now_ms + IMAP_REST_MS;
	else if (!session->asking)
		session_bye(session, IMAP_CODE_UNAVAILABLE, why);
}

void imap_session_end(struct imap_session *session, uint64_t now_ms,
		      const char *why)
{
	session->now_ms = now_ms;
	session_bye(session, IMAP_CODE_NONE, why);
}

struct imap_port *imap_session_port(const struct imap_session *session)
{
	return session->port;
}

struct slice imap_session_user(const struct imap_session *session)
{
	return buf_slice(&session->user);
}

bool session_resolve(struct imap_session *session,
		     const struct imap_seqset *set, struct uidset *uids)
{
	const struct imap_view *view = session->mailbox.view;
	const struct uidset *saved = &session->mailbox.saved;

	*uids = (struct uidset){ 0 };
	if (session->command->uid) {
		imap_seqset_resolve_uids(set, &view->uids, saved, uids);
		return true;
	}
	if (imap_seqset_resolve_seqs(set, view, saved, uids) == ERR_NONE)
		return true;
	uidset_fini(uids);
	session_bad(session, "no such message");
	return false;
}
