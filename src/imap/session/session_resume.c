/*
 * Continues a session that a foreign server has served until now, after its
 * user was migrated (imap_session_resume).
 *
 * restore the state -> OPEN the selected mailbox -> take the client's view
 *
 * The view is older than the mailbox, so the next SYNC reports the difference
 * as it would for any session.
 */
#include "base/panic.h"
#include "imap/scan.h"
#include "imap/session/session_internal.h"

/* The client may remember capabilities that only the other server had. */
static void go_on(struct imap_session *session)
{
	const char *names[SESSION_CAPABILITIES_MAX];

	imap_write_capability(&session->out, names,
			      session_capabilities(session, names));
	if (session->mailbox.open)
		session_write_flags(session);
	session->phase = session->command ? PHASE_IDLE : PHASE_READ;
	if (session->command)
		session_idle_changed(session);
}

static void give_up(struct imap_session *session)
{
	session_bye(session, IMAP_CODE_UNAVAILABLE,
		    "the mailbox has moved, connect again");
}

/* IMAP cannot report a new message before one that the client knows. */
static bool continues(const struct uidset *known, uint32_t uidnext,
		      const struct imap_view *now)
{
	struct uidset unknown = { 0 };
	bool ok;

	uidset_copy(&unknown, &now->uids);
	uidset_remove_set(&unknown, known);
	ok = uidnext <= now->uidnext &&
	     (unknown.count == 0 || unknown.ranges[0].first >= uidnext);
	uidset_fini(&unknown);
	return ok;
}

bool session_continue_view(struct imap_session *session, uint32_t uidvalidity,
			   struct uidset *known, uint64_t modseq)
{
	struct session_mailbox *mailbox = &session->mailbox;
	uint32_t uidnext =
		known->count ? known->ranges[known->count - 1].last + 1 : 1;

	if (mailbox->uidvalidity != uidvalidity || mailbox->degraded ||
	    uidnext == 0 || !continues(known, uidnext, mailbox->view))
		return false;
	/* Without a comparable MODSEQ, all flags are reported again. */
	if (modseq > mailbox->view->modseq)
		modseq = 0;
	imap_view_unref(&mailbox->view);
	mailbox->view = imap_view_new(mailbox->id, modseq, uidnext, known);
	mailbox->told_modseq = modseq ? modseq : 1;
	mailbox->dirty = true;
	return true;
}

static void opened(struct imap_session *session)
{
	uint32_t uidvalidity = session->mailbox.uidvalidity;
	uint64_t modseq = session->mailbox.told_modseq;

	if (session->ask.head.err) {
		give_up(session);
		return;
	}
	session_take_mailbox(session);
	if (session_continue_view(session, uidvalidity, &session->store_uids,
				  modseq))
		go_on(session);
	else
		give_up(session);
}

static void open_mailbox(struct imap_session *session,
			 const struct imap_resume *resume)
{
	struct slice text = arena_slice(&session->arena, resume->mailbox);
	struct imap_scan scan = {
		.pos = text.data,
		.end = text.data + text.len,
		.arena = &session->arena,
		.utf8 = session_utf8(session),
	};
	struct imap_mailbox name;

	if (!imap_scan_mailbox(&scan, &name) || !name.valid) {
		give_up(session);
		return;
	}
	uidset_copy(&session->store_uids, resume->uids);
	session->mailbox.uidvalidity = resume->uidvalidity;
	session->mailbox.told_modseq = resume->modseq;
	session->phase = PHASE_RUN;
	session_ask_new(session, IMAP_ASK_OPEN);
	session->ask.open.name = name.name;
	session->ask.open.read_only = resume->examined;
	session_ask(session, opened);
}

/* The client has had its "+" from the other server. */
static void resume_idle(struct imap_session *session, struct slice tag)
{
	struct slice line = slice_str(
		arena_printf(&session->arena, "%.*s IDLE\r\n", SLICE_FMT(tag)));

	MUST(imap_parser_feed(session->parser, &line) == IMAP_FEED_DONE);
	session->command = imap_parser_command(session->parser);
	session->phase = PHASE_IDLE;
	session->idle_notify_at_ms =
		session->now_ms + session->config->idle_notify_ms;
	imap_parser_want_line(session->parser);
}

void imap_session_resume(struct imap_session *session, struct slice user,
			 const struct imap_resume *resume)
{
	MUST(session->state == IMAP_STATE_NONAUTH && !session->command);
	MUST(slice_find(resume->input, '\n') == resume->input.len);
	buf_fini(&session->out); /* the greeting */
	buf_add_slice(&session->user, user);
	session->state = IMAP_STATE_AUTH;
	session->condstore = resume->enabled.condstore;
	session->qresync = resume->enabled.qresync;
	session->utf8_accept = resume->enabled.utf8_accept;
	session->rev2 = resume->enabled.rev2;
	session->compressed = resume->enabled.compressed;
	/* A parser changes its mode only after a command. */
	imap_parser_free(&session->parser);
	session->parser = imap_parser_new();
	session_next_command(session);
	if (resume->idle_tag.len > 0)
		resume_idle(session, resume->idle_tag);
	/* Without its LF the line cannot start a command. */
	(void)imap_session_feed(session, session->now_ms, resume->input);
	if (session->phase == PHASE_CLOSED)
		return;
	if (resume->mailbox.len > 0)
		open_mailbox(session, resume);
	else
		go_on(session);
}
