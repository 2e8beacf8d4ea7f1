/*
 * NOTIFY (RFC 5465) in the session.
 *
 * The selected mailbox is reported by session_sync.c as always, but also
 * between commands: the session then runs a command of its own that has no
 * tag. The responses for other mailboxes come from the port (notify_port.h).
 * They are written between commands, in IDLE, and before the OK of NOTIFY,
 * NOOP and CHECK.
 */
#include "imap/notify/session_notify.h"

#include "base/mem.h"
#include "imap/notify/request.h"
#include "imap/batch/batch.h"
#include "imap/session/session_internal.h"

/* Between two reports of a busy mailbox, so that the client's input is read. */
#define REPORT_GAP_MS 20

/* After the selected mailbox could not be read. */
#define REPORT_RETRY_MS 1000

struct session_notify {
	struct arena arena;
	const struct notify_request *request;
	bool watching;     /* the port watches other mailboxes */
	bool waited;       /* the command under way has asked it to catch up */
	struct uidset own; /* messages that the client has added itself */

	/* Reports between commands. */
	struct imap_command command;
	bool changed; /* the selected mailbox has, since the last one */
	uint64_t not_before_ms;
};

static bool is_between_commands(const struct imap_session *session)
{
	return session->notify && session->command == &session->notify->command;
}

static void stop_watching(struct imap_session *session)
{
	if (session->notify->watching && session->port->notify_stop)
		session->port->notify_stop(session->port);
	session->notify->watching = false;
}

/* As after NOTIFY NONE. */
static void want_nothing(struct imap_session *session)
{
	static const struct notify_request nothing;

	stop_watching(session);
	arena_fini(&session->notify->arena);
	session->notify->request = &nothing;
}

void session_notify_free(struct imap_session *session)
{
	if (!session->notify)
		return;
	want_nothing(session);
	uidset_fini(&session->notify->own);
	mem_free(session->notify);
	session->notify = NULL;
}

/* ---- other mailboxes ---- */

static void take_responses(struct imap_session *session,
			   const struct imap_command *own)
{
	struct imap_port *port = session->port;
	const struct notify_reader reader = {
		.utf8 = session_utf8(session),
		.condstore = session->condstore,
		.selected = session->mailbox.open ? session->mailbox.id : 0,
		.own = own,
	};

	if (session->notify->watching && port->notify_take &&
	    !port->notify_take(port, &reader, &session->out))
		want_nothing(session);
}

static bool changes_names(enum imap_kind kind)
{
	return kind == IMAP_CREATE || kind == IMAP_DELETE ||
	       kind == IMAP_RENAME || kind == IMAP_SUBSCRIBE ||
	       kind == IMAP_UNSUBSCRIBE || kind == IMAP_SETMETADATA;
}

/* The command has succeeded whatever the answer is. */
static void caught_up(struct imap_session *session)
{
	take_responses(session, session->command);
	session_sync_end(session);
}

static void note_own_messages(struct imap_session *session)
{
	const struct imap_ask_append *append = &session->ask.append;
	const struct imap_ask_copy *copy = &session->ask.copy;
	enum imap_kind kind = session->command->kind;
	uint32_t selected = session->mailbox.uidvalidity;
	struct uidset *own = &session->notify->own;

	if (!session->mailbox.open || session->notify->request->item_count == 0)
		return;
	if ((kind == IMAP_APPEND || kind == IMAP_REPLACE) &&
	    append->ask.kind == IMAP_ASK_APPEND &&
	    append->uidvalidity == selected)
		uidset_add_set(own, &append->uids);
	if ((kind == IMAP_COPY || kind == IMAP_MOVE) &&
	    copy->ask.kind == IMAP_ASK_COPY && copy->uidvalidity == selected)
		uidset_add_set(own, &copy->copies);
	for (const struct batch_entry *it = batch_waiting(session); it;
	     it = it->next)
		if (it->done && it->uidvalidity == selected)
			uidset_add_set(own, &it->copies);
}

bool session_notify_ending(struct imap_session *session)
{
	struct session_notify *notify = session->notify;
	enum imap_kind kind = session->command->kind;

	if (!notify)
		return false;
	notify->changed = true; /* the command may hold something back */
	if (imap_kind_updates(kind) == IMAP_UPDATES_NONE)
		uidset_clear(&notify->own);
	if (notify->waited || session->end.word != IMAP_OK) {
		notify->waited = false;
		return false;
	}
	note_own_messages(session);
	if (!notify->watching ||
	    !(kind == IMAP_NOOP || kind == IMAP_CHECK || changes_names(kind)))
		return false;
	notify->waited = true;
	session_ask_new(session, IMAP_ASK_NOTIFY);
	session->ask.notify.names_only = changes_names(kind);
	session_ask(session, caught_up);
	return true;
}

/* ---- the selected mailbox ---- */

void session_notify_changed(struct imap_session *session)
{
	if (session->notify)
		session->notify->changed = true;
}

/* It reports all that has accumulated (RFC 5465 section 3.1). */
static bool is_notify_set(const struct imap_command *command)
{
	return command->kind == IMAP_NOTIFY && !command->notify.none;
}

/* What a command has done itself is always reported. */
bool session_notify_mutes(const struct imap_session *session)
{
	return session->notify && session->notify->request->selected == 0 &&
	       !session->promises && session->command->kind != IMAP_APPEND &&
	       !is_notify_set(session->command);
}

bool session_notify_mutes_flags(const struct imap_session *session)
{
	return session->notify &&
	       !(session->notify->request->selected & NOTIFY_FLAG_CHANGE) &&
	       !is_notify_set(session->command);
}

bool session_notify_delays(const struct imap_session *session)
{
	return is_between_commands(session) &&
	       session->notify->request->delayed;
}

void session_notify_fetch(struct imap_session *session, session_resume *then)
{
	struct session_notify *notify = session->notify;
	struct uidset uids = { 0 };

	if (!notify || notify->request->item_count == 0) {
		then(session);
		return;
	}
	uidset_copy(&uids, &session->report.arrived);
	uidset_remove_set(&uids, &notify->own);
	uidset_remove_set(&notify->own, &session->report.arrived);
	session_fetch_unasked(session, notify->request->items,
			      notify->request->item_count, &uids, then);
}

static void reported(struct imap_session *session)
{
	struct session_notify *notify = session->notify;
	enum err err = session->sync.ask.err;

	session->command = NULL;
	if (session->phase == PHASE_CLOSED)
		return;
	session->phase = PHASE_READ;
	notify->changed |= err != ERR_NONE;
	notify->not_before_ms = 0;
	if (notify->changed)
		notify->not_before_ms = session->now_ms +
					(err ? REPORT_RETRY_MS : REPORT_GAP_MS);
	if (err == ERR_GONE)
		session_bye(session, IMAP_CODE_NONEXISTENT,
			    "the selected mailbox was deleted");
	else if (session->shutdown)
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "server is stopping");
}

/* A command may have been read in part: its parser and arena are left alone. */
static uint64_t report_selected(struct imap_session *session)
{
	struct session_notify *notify = session->notify;

	if (!notify->changed || !session->mailbox.open ||
	    !session->mailbox.dirty || notify->request->selected == 0)
		return UINT64_MAX;
	if (session->now_ms < notify->not_before_ms)
		return notify->not_before_ms;
	notify->changed = false;
	notify->command = (struct imap_command){ .kind = IMAP_IDLE };
	session->command = &notify->command;
	session_sync_now(session, reported);
	return UINT64_MAX;
}

uint64_t session_notify_tick(struct imap_session *session)
{
	struct session_notify *notify = session->notify;
	size_t written = session->out.len;

	if (!notify || !imap_session_wants_input(session) || session->shutdown)
		return UINT64_MAX;
	if (session->phase == PHASE_READ &&
	    (session->append || session->passing || session->command))
		return UINT64_MAX;
	if (notify->request->selected != 0 &&
	    session_pass_is_selected(session) && !session->passing) {
		imap_write_untagged(
			&session->out, IMAP_OK, IMAP_CODE_NOTIFICATIONOVERFLOW,
			"mailboxes on other servers cannot be watched");
		want_nothing(session);
	}
	if (!session->passing)
		take_responses(session, NULL);
	if (session->out.len > written)
		return session->now_ms; /* to have it sent */
	return session->phase == PHASE_READ ? report_selected(session)
					    : UINT64_MAX;
}

/* ---- the command ---- */

static void take_request(struct imap_session *session)
{
	struct session_notify *notify = session->notify;

	if (!notify)
		notify = session->notify = mem_zalloc(1, sizeof(*notify));
	arena_fini(&notify->arena);
	notify->request = notify_request_copy(
		session->command, session_utf8(session), &notify->arena);
	uidset_clear(&notify->own);
	for (size_t i = 0; i < notify->request->item_count; i++) {
		if (notify->request->items[i].kind == IMAP_FETCH_MODSEQ)
			session_enable_condstore(session);
	}
}

/* NOTIFY SET implies NOOP. */
static void set_answered(struct imap_session *session)
{
	const struct imap_ask *answer = &session->ask.head;

	if (answer->err == ERR_LIMIT && answer->why) {
		session_no(session, IMAP_CODE_NOTIFICATIONOVERFLOW,
			   answer->why);
	} else if (answer->err) {
		session_err(session, answer->err, false);
	} else {
		take_request(session);
		session->notify->watching = true;
		take_responses(session, NULL);
		session_run_noop(session);
	}
}

void session_run_notify(struct imap_session *session)
{
	const struct imap_notify *args = &session->command->notify;

	if (args->request->events & NOTIFY_UNSUPPORTED) {
		notify_code_badevent(session_end_begin(session, IMAP_NO));
		session_end_text(session, "an event is not supported");
		return;
	}
	if (session_refuse_withheld(session, "NOTIFY"))
		return;
	if (args->request->events == 0) {
		take_request(session);
		stop_watching(session);
		if (args->none)
			session_ok(session);
		else
			session_run_noop(session);
		return;
	}
	if (session->notify)
		take_responses(session, NULL);
	session_ask_new(session, IMAP_ASK_NOTIFY);
	session->ask.notify.command = session->command;
	session->ask.notify.utf8 = session_utf8(session);
	session_ask(session, set_answered);
}
