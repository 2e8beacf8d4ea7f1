/*
 * Drives a pass (pass.h) for commands on mailboxes of other servers.
 *
 * While such a mailbox is selected, the state is IMAP_STATE_SELECTED but
 * session->mailbox is not open.
 */
#include "base/panic.h"
#include "imap/session/session_internal.h"

static void step(struct imap_session *session, enum imap_pass_event event);

bool session_pass_is_selected(const struct imap_session *session)
{
	return session->pass && session->pass->selected;
}

void session_pass_resume(struct imap_session *session)
{
	step(session, IMAP_PASS_RESUME);
}

void session_pass_end(struct imap_session *session)
{
	if (session->passing)
		session->pass->end(session->pass);
	session->passing = false;
	session->passing_literal = false;
}

void session_pass_unselect(struct imap_session *session)
{
	if (!session_pass_is_selected(session))
		return;
	session->pass->unselect(session->pass);
	session->state = IMAP_STATE_AUTH;
}

/* ---- what a step returns ---- */

static void run_locally(struct imap_session *session)
{
	session_pass_end(session);
	if (session->command) {
		session_run_here(session);
		return;
	}
	session->phase = PHASE_READ;
	session_append_here(session);
}

/* IDLE reads its line anyway. */
static void read_on(struct imap_session *session)
{
	if (session->command)
		return;
	session->phase = PHASE_READ;
	if (!session->passing_literal)
		return;
	session->passing_literal = false;
	imap_parser_accept(session->parser);
	if (imap_parser_literal(session->parser)->sync)
		imap_write_continue(&session->out, SLICE_LIT("OK"));
}

static void finish(struct imap_session *session)
{
	const struct imap_pass *pass = session->pass;

	if (!session->command && !session_append_stop(session))
		return;
	buf_add_slice(session_end_begin(session, pass->word),
		      buf_slice(&pass->line));
	if (pass->expunged) {
		session->promises = true;
		session->mailbox.dirty = true;
		if (pass->word == IMAP_OK)
			session_end_modseq(session);
	}
	session_pass_end(session);
	session_sync_end(session);
}

/*
 * A migration keeps UIDs. If the mailbox has as many messages up to `known_uid`
 * as the client counts, they are the client's view. Later ones are announced
 * before the command runs, because the client may have appended them itself.
 */
static bool take_over(struct imap_session *session)
{
	const struct imap_pass_moved *moved = &session->pass->moved;
	struct uidset uids = { 0 };
	uint64_t exists;
	uint64_t known;
	bool ok;

	session_take_mailbox(session);
	uidset_copy(&uids, &session->mailbox.view->uids);
	exists = uidset_size(&uids);
	known = uidset_rank(&uids, moved->known_uid) +
		uidset_has(&uids, moved->known_uid);
	ok = known == moved->exists &&
	     session_continue_view(session, moved->uidvalidity, &uids,
				   moved->modseq);
	uidset_fini(&uids);
	if (ok && exists > known)
		imap_write_number(&session->out, (uint32_t)exists, "EXISTS");
	return ok;
}

static void adopted(struct imap_session *session)
{
	if (session->ask.head.err || !take_over(session)) {
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "the mailbox has moved, connect again");
		return;
	}
	session_write_flags(session);
	if (session->phase == PHASE_IDLE)
		session_idle_changed(session);
	else
		session_run(session);
}

static void adopt(struct imap_session *session)
{
	session_pass_end(session);
	session_pass_unselect(session);
	session_ask_new(session, IMAP_ASK_OPEN);
	session->ask.open.name = session->pass->moved.name;
	session->ask.open.read_only = session->pass->moved.examined;
	session_ask(session, adopted);
}

static enum imap_pass_next call(struct imap_session *session,
				enum imap_pass_event event)
{
	struct imap_pass *pass = session->pass;
	enum imap_pass_next next;

	pass->now_ms = session->now_ms;
	pass->condstore = session->condstore;
	pass->hurry = session->shutdown;
	next = pass->step(pass, event);
	session->state = pass->selected || session->mailbox.open
				 ? IMAP_STATE_SELECTED
				 : IMAP_STATE_AUTH;
	return next;
}

static void step(struct imap_session *session, enum imap_pass_event event)
{
	switch (call(session, event)) {
	case IMAP_PASS_LOCAL:
		run_locally(session);
		break;
	case IMAP_PASS_WAIT:
		session_ask_new(session, IMAP_ASK_BACKEND);
		session_ask(session, session_pass_resume);
		break;
	case IMAP_PASS_OUTPUT:
		MUST(session_wait_output(session, session_pass_resume));
		break;
	case IMAP_PASS_ASK:
		session_send(session, session->pass->ask, session_pass_resume);
		break;
	case IMAP_PASS_INPUT:
		read_on(session);
		break;
	case IMAP_PASS_ADOPT:
		adopt(session);
		break;
	case IMAP_PASS_DONE:
		finish(session);
		break;
	case IMAP_PASS_CLOSE:
		session_bye(session, IMAP_CODE_UNAVAILABLE, session->pass->why);
		break;
	}
}

/* ---- the start of a command ---- */

/* False: the command is certainly local. */
static bool claim(struct imap_session *session,
		  const struct imap_command *command)
{
	struct imap_port *port = session->port;
	struct imap_pass *pass;

	if (!port->passes || session->state == IMAP_STATE_NONAUTH)
		return false;
	pass = port->passes(port, command);
	if (pass)
		session->pass = pass;
	return pass != NULL;
}

static void begin(struct imap_session *session,
		  const struct imap_command *command)
{
	struct imap_pass *pass = session->pass;

	session->passing = true;
	pass->command = command;
	pass->arena = &session->arena;
	pass->out = &session->out;
	pass->append_limit = session->config->append_limit;
	pass->qresync = session->qresync;
	pass->utf8 = session_utf8(session);
	pass->rev2 = session->rev2;
	pass->expunged = false;
}

static bool needs_selected(enum imap_kind kind)
{
	return kind == IMAP_NOOP || kind == IMAP_IDLE ||
	       (imap_kind_states(kind) == IMAP_STATE_SELECTED &&
		kind != IMAP_UNSELECT && kind != IMAP_CANCELUPDATE);
}

/* RFC 7162 section 3.1. */
static bool enables_condstore(const struct imap_command *command)
{
	if (command->kind == IMAP_SELECT || command->kind == IMAP_EXAMINE)
		return command->select.condstore;
	if (command->kind == IMAP_STATUS)
		return command->status.items & IMAP_STATUS_HIGHESTMODSEQ;
	if (command->kind == IMAP_STORE)
		return command->store.has_unchangedsince;
	if (imap_kind_searches(command->kind))
		return command->search.program &&
		       imap_search_has_modseq(command->search.program);
	if (command->kind != IMAP_FETCH)
		return false;
	for (size_t i = 0; i < command->fetch.count; i++)
		if (command->fetch.items[i].kind == IMAP_FETCH_MODSEQ)
			return true;
	return command->fetch.has_changedsince;
}

bool session_pass_command(struct imap_session *session)
{
	const struct imap_command *command = session->command;
	enum imap_kind kind = command->kind;
	bool selects = kind == IMAP_SELECT || kind == IMAP_EXAMINE;

	if (session->passing && command->append.part_count > 0)
		session_pass_end(session); /* CATENATE is refused here */
	if (session->passing) {            /* the end of an APPEND */
		step(session, IMAP_PASS_COMMAND);
		return true;
	}
	if (imap_kind_appends(kind) ||
	    (selects && command->select.qresync && !session->qresync))
		return false;
	if (needs_selected(kind) ? !session_pass_is_selected(session)
				 : !claim(session, command))
		return false;
	if (selects)
		session_leave_for_select(session);
	if (enables_condstore(command))
		session_enable_condstore(session);
	if (kind == IMAP_IDLE)
		session_begin_idle(session);
	begin(session, command);
	step(session, IMAP_PASS_COMMAND);
	return true;
}

bool session_pass_copy(struct imap_session *session)
{
	if (session->pass_declined || !claim(session, session->command))
		return false;
	session->pass_declined = true; /* should the command come back */
	begin(session, session->command);
	session->pass->mailbox_id = session->mailbox.id;
	session->pass->uids = &session->store_uids;
	step(session, IMAP_PASS_COMMAND);
	return true;
}

bool session_pass_statuses(struct imap_session *session)
{
	if (!session->foreign_statuses || !claim(session, NULL))
		return false;
	begin(session, session->command);
	session->pass->names = session->foreign_statuses;
	step(session, IMAP_PASS_STATUSES);
	return true;
}

bool session_pass_literal(struct imap_session *session)
{
	const struct imap_command *command =
		imap_parser_command(session->parser);

	if (!session->passing) {
		if (session->append || !claim(session, command))
			return false;
		begin(session, command);
	}
	session->passing_literal = true;
	step(session, IMAP_PASS_LITERAL);
	return true;
}

void session_pass_body(struct imap_session *session, struct slice bytes)
{
	session->pass->body = bytes;
	step(session, IMAP_PASS_BODY);
}

void session_pass_idle_end(struct imap_session *session)
{
	step(session, IMAP_PASS_IDLE_END);
}
