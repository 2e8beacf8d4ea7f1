/*
 * What happened in the selected mailbox: told between two commands, at NOOP
 * and CHECK, and during IDLE (RFC 9051 section 7.5.1).
 *
 * SYNC gives the newest view. Expunges come first, then EXISTS, then flags.
 * They are held back while FETCH, STORE or SEARCH count by position: the view
 * then grows by what is new and keeps what is gone.
 */
#include <stdlib.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "imap/batch/batch.h"
#include "imap/session/session_internal.h"

/* Ranges of one VANISHED line: at most 90 kB. */
#define VANISHED_RANGES_MAX 4096

/* EXPUNGE lines between two looks at the output: at most 90 kB. */
#define EXPUNGES_MAX 4096

/* ---- lines ---- */

void session_write_row_flags(struct imap_session *session,
			     const struct imap_row *row)
{
	const struct session_mailbox *mailbox = &session->mailbox;

	imap_write_row_flags(&session->out, row,
			     uidset_has(&mailbox->recent, row->uid),
			     mailbox->keywords, mailbox->keyword_count);
}

void session_write_row(struct imap_session *session, const struct imap_row *row,
		       bool with_flags)
{
	const struct session_mailbox *mailbox = &session->mailbox;
	struct buf *out = &session->out;

	imap_begin_numbered(out, imap_view_seq(mailbox->view, row->uid),
			    "FETCH (UID ");
	buf_add_u64(out, row->uid);
	if (with_flags) {
		buf_add_str(out, " FLAGS ");
		session_write_row_flags(session, row);
	}
	if (session->condstore) {
		buf_add_str(out, " MODSEQ (");
		buf_add_u64(out, row->modseq);
		buf_add_octet(out, ')');
	}
	buf_add_octet(out, ')');
	imap_end_data(out);
}

/* Takes what is still in the view out of `vanished`. */
void session_write_earlier(struct imap_session *session,
			   struct uidset *vanished)
{
	uidset_remove_set(vanished, &session->mailbox.view->uids);
	imap_write_vanished(&session->out, true, vanished);
}

/* Reports the first ranges of `gone`, and removes them from it. */
static void write_vanished(struct imap_session *session, struct uidset *gone)
{
	struct uidset some = *gone;

	if (some.count > VANISHED_RANGES_MAX)
		some.count = VANISHED_RANGES_MAX;
	imap_write_vanished(&session->out, false, &some);
	uidset_remove(gone, 1, some.ranges[some.count - 1].last);
}

/*
 * Reports the last UIDs of `gone`, and removes them from it. From the end, so
 * that the lower numbers stay what they are.
 */
static void write_expunges(struct imap_session *session, struct uidset *gone)
{
	struct uid_range range = gone->ranges[gone->count - 1];
	uint32_t seq = imap_view_seq(session->mailbox.view, range.last);

	if (range.last - range.first >= EXPUNGES_MAX)
		range.first = range.last - EXPUNGES_MAX + 1;
	for (uint32_t n = 0; n <= range.last - range.first; n++)
		imap_write_number(&session->out, seq - n, "EXPUNGE");
	uidset_remove(gone, range.first, range.last);
}

/* ---- what the command did itself ---- */

void session_add_own(struct imap_session *session, const uint64_t *modseqs,
		     size_t count)
{
	struct session_own *own = &session->own;

	ARRAY_RESERVE(own->modseqs, own->cap, own->count + count);
	for (size_t i = 0; i < count; i++)
		own->modseqs[own->count++] = modseqs[i];
}

static bool is_own(const struct session_own *own, uint64_t modseq)
{
	return own->count > 0 && bsearch(&modseq, own->modseqs, own->count,
					 sizeof(modseq), compare_u64);
}

/*
 * Nobody else has changed anything between the view and the end of our STORE:
 * each command takes the next MODSEQ. Else a row with our MODSEQ may hold a
 * flag of another's, too, and is told whole.
 */
static bool was_alone(const struct session_own *own, uint64_t view_modseq)
{
	return own->count > 0 &&
	       own->modseqs[own->count - 1] == view_modseq + own->count;
}

/* `alone`: of our own rows the client knows the flags. */
static void tell_changed_row(struct imap_session *session,
			     const struct imap_row *row, bool alone)
{
	bool own = is_own(&session->own, row->modseq);
	bool quiet;

	if (!uidset_has(&session->mailbox.view->uids, row->uid) ||
	    batch_store_defers(session, row->modseq))
		return;
	if (!own && session_notify_mutes_flags(session) &&
	    !uidset_has(&session->echo, row->uid))
		return;
	/* FETCH has shown what \Seen made of it, with its MODSEQ. */
	if (own && session->command->kind == IMAP_FETCH)
		return;
	quiet = own && alone && session->command->store.silent;
	if (!quiet || session->condstore)
		session_write_row(session, row, !quiet);
}

static void tell_changed(struct imap_session *session,
			 const struct imap_row *rows, size_t count)
{
	bool alone = was_alone(&session->own, session->report.view_modseq);
	struct uidset changed = { 0 };

	for (size_t i = 0; i < count; i++) {
		const struct imap_row *row = &rows[i];

		tell_changed_row(session, row, alone);
		uidset_add(&changed, row->uid, row->uid);
	}
	uidset_remove_set(&session->echo, &changed);
	uidset_fini(&changed);
}

/* ---- the new view ---- */

/* Finds what has gone and come. True: expunges are held back in the view. */
static bool compare_views(struct imap_session *session, bool may_expunge)
{
	struct session_mailbox *mailbox = &session->mailbox;
	struct session_report *report = &session->report;
	const struct imap_view *old = mailbox->view;
	struct imap_view *now = report->now;
	struct uidset uids = { 0 };
	bool held;

	uidset_clear(&report->arrived);
	uidset_clear(&report->gone);
	if (imap_view_shares_uids(old, now))
		return false;
	uidset_copy(&uids, &now->uids);
	if (may_expunge) {
		uidset_copy(&report->gone, &old->uids);
		uidset_remove_set(&report->gone, &now->uids);
		uidset_remove_set(&mailbox->saved, &report->gone);
	} else {
		if (old->uidnext > 1)
			uidset_remove(&uids, 1, old->uidnext - 1);
		uidset_add_set(&uids, &old->uids);
	}
	if (session->notify || mailbox->contexts) {
		uidset_copy(&report->arrived, &uids);
		uidset_remove_set(&report->arrived, &old->uids);
	}
	held = !uidset_eq(&uids, &now->uids);
	if (held) {
		report->now = imap_view_new(now->mailbox_id, now->modseq,
					    now->uidnext, &uids);
		imap_view_unref(&now);
	}
	uidset_fini(&uids);
	return held;
}

static void take_view(struct imap_session *session)
{
	struct imap_view *now = session->report.now;

	session->report.now = NULL;
	imap_view_unref(&session->mailbox.view);
	session->mailbox.view = now;
	if (now->count == session->report.exists)
		return;
	imap_write_number(&session->out, now->count, "EXISTS");
	session_write_recent(session);
}

static void tell_modseq(struct imap_session *session)
{
	imap_begin_untagged(&session->out, IMAP_OK);
	imap_code_num(&session->out, "HIGHESTMODSEQ",
		      session->mailbox.told_modseq);
	imap_end_text(&session->out, "highest reported mod-sequence");
}

/*
 * A client of QRESYNC takes the highest MODSEQ that it sees as the point up to
 * which it knows all. While expunges are held back it must not (RFC 7162
 * section 6).
 */
static void set_told_modseq(struct imap_session *session, uint64_t view_modseq,
			    bool held)
{
	struct session_mailbox *mailbox = &session->mailbox;
	bool behind = mailbox->told_modseq < view_modseq;

	if (!held)
		mailbox->told_modseq = mailbox->view->modseq;
	if (session->qresync && (held || behind))
		tell_modseq(session);
}

/* New keywords, or other flags that may be changed (RFC 4314 5.1.1). */
static void tell_flags(struct imap_session *session)
{
	const struct imap_ask_sync *sync = &session->sync;
	bool told = session->mailbox.rights_changed;

	session->mailbox.rights_changed = false;
	if (sync->keywords)
		told |= session_set_keywords(session, sync->keywords,
					     sync->keyword_count);
	if (told)
		session_write_flags(session);
}

/* The mailbox was deleted or renamed (RFC 5530, RFC 2180 section 3). */
static void gone(struct imap_session *session)
{
	const char *why = session->sync.ask.why;

	session_bye(session, IMAP_CODE_NONEXISTENT,
		    why ? why : "the selected mailbox was deleted");
}

/*
 * A client that has renamed its selected INBOX expects to stay connected. It
 * may go on with all commands that do not use the selected mailbox.
 */
static bool outlives_mailbox(struct imap_session *session)
{
	enum imap_kind kind = session->command->kind;

	session->mailbox.renamed_here |= kind == IMAP_RENAME;
	return session->mailbox.renamed_here && kind != IMAP_NOOP &&
	       (imap_kind_states(kind) & IMAP_STATE_AUTH);
}

static void tell_rest(struct imap_session *session);

/*
 * The session has its new view already, so no later SYNC would report these
 * rows: if they cannot be read, the client must connect again.
 */
static void rest_answered(struct imap_session *session)
{
	const struct imap_ask_rows *answer = &session->ask.rows;

	if (answer->ask.err == ERR_GONE) {
		gone(session);
		return;
	}
	if (answer->ask.err) {
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "changed flags cannot be read");
		return;
	}
	session_name_keywords(session, answer);
	tell_changed(session, answer->rows, answer->count);
	session->report.from = answer->next;
	tell_rest(session);
}

static void tell_contexts(struct imap_session *session)
{
	session_contexts_refresh(session, session->report.then);
}

/* The rows of sync.changed_uids, slice by slice; then the report ends. */
static void tell_rest(struct imap_session *session)
{
	struct session_report *report = &session->report;

	arena_fini(&session->slice_arena);
	if (report->from == 0) {
		arena_fini(&report->arena); /* IDLE may go on for days */
		set_told_modseq(session, report->view_modseq, report->held);
		session_notify_fetch(session, tell_contexts);
		return;
	}
	if (session_wait_output(session, tell_rest))
		return;
	session_ask_new(session, IMAP_ASK_ROWS);
	session->ask.head.arena = &session->slice_arena;
	session->ask.rows.mailbox_id = session->mailbox.id;
	session->ask.rows.uids = &session->sync.changed_uids;
	session->ask.rows.from = report->from;
	session_ask(session, rest_answered);
}

/* The session keeps its old view until the last expunge is written. */
static void tell_expunged(struct imap_session *session)
{
	struct uidset *gone = &session->report.gone;

	while (gone->count > 0) {
		if (session_wait_output(session, tell_expunged))
			return;
		if (session->qresync)
			write_vanished(session, gone);
		else
			write_expunges(session, gone);
	}
	uidset_fini(gone);
	take_view(session);
	tell_changed(session, session->sync.changed,
		     session->sync.changed_count);
	tell_rest(session);
}

void session_report_free(struct imap_session *session)
{
	struct session_report *report = &session->report;

	arena_fini(&report->arena);
	uidset_fini(&report->gone);
	uidset_fini(&report->arrived);
	if (report->now)
		imap_view_unref(&report->now);
}

/*
 * Tells the answer of session->sync, `may_expunge` by the command's kind, and
 * goes on at `then`: at once, or later if there is much to report.
 */
static void tell(struct imap_session *session, bool may_expunge,
		 session_resume *then)
{
	struct session_mailbox *mailbox = &session->mailbox;
	struct imap_ask_sync *sync = &session->sync;
	struct session_report *report = &session->report;
	struct imap_view *now = sync->now;
	bool held;

	report->view_modseq = mailbox->view->modseq;
	report->held = batch_hold_expunges(session, &now);
	report->from = sync->changed_uids.count > 0;
	report->then = then;
	sync->now = NULL;
	if (now->modseq != report->view_modseq)
		batch_forget_reads(session);
	tell_flags(session);
	report->now = now;
	held = compare_views(session, may_expunge);
	if (!may_expunge)
		report->held = held;
	mailbox->dirty |= held; /* they are told at the next chance */
	session_take_recent(session, sync->recent, mailbox->view->uidnext,
			    report->now->uidnext);
	report->exists = mailbox->view->count - uidset_size(&report->gone);
	session_contexts_expunge(session, tell_expunged);
}

static void ask_sync(struct imap_session *session, bool read_index,
		     session_resume *resume)
{
	session->sync = (struct imap_ask_sync){
		.view = session->mailbox.view,
		.read_index = read_index,
	};
	session->mailbox.dirty = false;
	session_ask_sync(session, resume);
}

/* ---- at the end of a command ---- */

/*
 * RFC 9051 section 7.5.1; UID commands may, but for UID SEARCH with numbers of
 * messages (RFC 7162 section 3.2.10.2): SEARCH never does.
 */
static bool may_expunge(const struct imap_command *command)
{
	switch (imap_kind_updates(command->kind)) {
	case IMAP_UPDATES_ALL:
		return true;
	case IMAP_UPDATES_EXPUNGE_IF_UID:
		return command->uid;
	case IMAP_UPDATES_NO_EXPUNGE:
	case IMAP_UPDATES_NONE:
		break;
	}
	return false;
}

/*
 * What has happened cannot be read. A command that was done has its answer all
 * the same, and the rest is told later; unless the answer promises that it was
 * told (RFC 9051 sections 6.4.3, 6.4.6 and 6.4.8): then the client has to look
 * by itself, on another connection.
 */
static void end_untold(struct imap_session *session, enum err err)
{
	bool ends = err == ERR_GONE && !outlives_mailbox(session);

	if (session->promises && err != ERR_GONE) {
		session_bye(session, IMAP_CODE_UNAVAILABLE,
			    "the result cannot be reported");
		return;
	}
	session->mailbox.dirty = true;
	if (session->qresync)
		tell_modseq(session);
	session_finish(session);
	if (ends)
		gone(session);
}

static void ask_echo(struct imap_session *session);

/* In a batch, the rows that a silent STORE has changed are reported here too.
 */
static void echo_row(struct imap_session *session, const struct imap_row *row)
{
	const struct imap_store *args = &session->command->store;

	if (args->silent && batch_done(session) &&
	    is_own(&session->own, row->modseq))
		session_write_row(session, row, false);
	else if (!args->silent || args->has_unchangedsince)
		session_write_row(session, row, true);
}

static void echo_answered(struct imap_session *session)
{
	const struct imap_ask_rows *answer = &session->ask.rows;

	if (answer->ask.err) {
		end_untold(session, answer->ask.err);
		return;
	}
	session_name_keywords(session, answer);
	for (size_t i = 0; i < answer->count; i++)
		echo_row(session, &answer->rows[i]);
	if (answer->next) {
		uidset_remove(&session->echo, 1, answer->next - 1);
		ask_echo(session);
	} else {
		session_finish(session);
	}
}

static void ask_echo(struct imap_session *session)
{
	if (session_wait_output(session, ask_echo))
		return;
	arena_clear(&session->slice_arena);
	session_ask_new(session, IMAP_ASK_ROWS);
	session->ask.head.arena = &session->slice_arena;
	session->ask.rows.mailbox_id = session->mailbox.id;
	session->ask.rows.uids = &session->echo;
	session->ask.rows.from = 1;
	batch_ask_rows(session, echo_answered);
}

/* All news were told. */
static void told(struct imap_session *session)
{
	if (session->mailbox.open)
		uidset_intersect(&session->echo, &session->mailbox.view->uids);
	if (session->echo.count)
		ask_echo(session);
	else
		session_finish(session);
}

static void end_synced(struct imap_session *session)
{
	enum err err = session->sync.ask.err;

	if (err) {
		end_untold(session, err);
		return;
	}
	tell(session, may_expunge(session->command), told);
}

/*
 * What happens while a mailbox is selected waits for the next command: clients
 * take EXISTS from what SELECT says, and an expunge behind it passes them by.
 */
static bool selects(const struct imap_command *command)
{
	return imap_kind_updates(command->kind) == IMAP_UPDATES_NONE;
}

void session_sync_end(struct imap_session *session)
{
	if (session->phase == PHASE_CLOSED || session_notify_ending(session))
		return;
	if (session->mailbox.open && session->mailbox.dirty &&
	    !selects(session->command) && !session_notify_mutes(session))
		ask_sync(session, false, end_synced);
	else if (batch_replay_sync(session))
		end_synced(session);
	else
		told(session);
}

void session_end_modseq(struct imap_session *session)
{
	session->end.modseq = session->qresync && session->mailbox.open;
}

/* ---- synchronisation points ---- */

/* So often IDLE looks for a majority, or a replica, where there was none. */
#define IDLE_LOOK_MS 5000

/*
 * The answer of a SYNC that may have been one with a read index. Without a
 * majority the copy will have to do as it is: what it has is told next.
 */
static void synced(struct imap_session *session, session_resume *then)
{
	struct session_mailbox *mailbox = &session->mailbox;
	enum err err = session->sync.ask.err;

	/* A server that stops has let go of the others. */
	if (session->sync.read_index && !session->shutdown &&
	    (!err || err == ERR_UNAVAILABLE)) {
		session_set_degraded(session, err);
		mailbox->look_ms = session->now_ms + IDLE_LOOK_MS;
	}
	if (!err) {
		tell(session,
		     may_expunge(session->command) &&
			     !session_notify_delays(session),
		     then);
		return;
	}
	mailbox->dirty = true;
	mailbox->look_ms = session->now_ms + IDLE_LOOK_MS;
	then(session);
}

static void synced_now(struct imap_session *session)
{
	synced(session, session->report.then);
}

void session_sync_now(struct imap_session *session, session_resume *then)
{
	session->report.then = then;
	ask_sync(session, false, synced_now);
}

/* ---- a write without a majority ---- */

static void looked(struct imap_session *session)
{
	/* One that has gone is found out by its end. */
	synced(session, session_run);
}

bool session_look_again(struct imap_session *session)
{
	const struct session_mailbox *mailbox = &session->mailbox;

	if (!mailbox->degraded || mailbox->examined || session->looked)
		return false;
	session->looked = true;
	ask_sync(session, true, looked);
	return true;
}

/* ---- NOOP, CHECK ---- */

/*
 * NOOP has no NO (RFC 9051 section 6.1.2). What cannot be read is reported
 * later; a deleted mailbox ends the session after the OK.
 */
static void noop_synced(struct imap_session *session)
{
	if (session->batch)
		session->batch->synced = !session->sync.ask.err;
	synced(session, session_ok);
}

/* All commands of a batch had arrived before its first read index. */
void session_run_noop(struct imap_session *session)
{
	if (session->mailbox.open && !session_notify_mutes(session) &&
	    !(session->batch && session->batch->synced))
		ask_sync(session, true, noop_synced);
	else
		session_ok(session);
}

/* ---- IDLE (RFC 2177) ---- */

static void idle_told(struct imap_session *session)
{
	enum err err = session->sync.ask.err;

	if (err == ERR_GONE) {
		gone(session);
		return;
	}
	if (session->mailbox.dirty && (!err || session->sync.read_index) &&
	    !session->shutdown)
		session_idle_changed(session);
}

static void idle_synced(struct imap_session *session)
{
	synced(session, idle_told);
}

void session_idle_changed(struct imap_session *session)
{
	if (session->passing)
		session_pass_resume(session);
	else if (session->mailbox.open && session->mailbox.dirty &&
		 !session_notify_mutes(session) &&
		 !session_wait_output(session, session_idle_changed))
		ask_sync(session, false, idle_synced);
}

/*
 * NAT devices and proxies drop a connection that is silent, and a proxy does
 * not count TCP keepalives. Returns when the next line is due.
 */
static uint64_t idle_notify(struct imap_session *session)
{
	uint32_t interval_ms = session->config->idle_notify_ms;

	if (interval_ms == 0)
		return UINT64_MAX;
	if (session->now_ms >= session->idle_notify_at_ms) {
		if (session->out.len == 0) /* else the client is not reading */
			imap_write_untagged(&session->out, IMAP_OK,
					    IMAP_CODE_NONE, "still here");
		session->idle_notify_at_ms = session->now_ms + interval_ms;
	}
	return session->idle_notify_at_ms;
}

/* After a SYNC that reached no replica, none reports the next change. */
static bool has_failed_sync(const struct imap_session *session)
{
	return session->mailbox.open && session->mailbox.dirty &&
	       !session->passing && !session->shutdown;
}

uint64_t session_idle_tick(struct imap_session *session)
{
	const struct session_mailbox *mailbox = &session->mailbox;
	uint64_t deadline = session->deadline_ms;
	uint64_t notify_ms;

	if (session->phase != PHASE_IDLE || session->stopped_by_output)
		return deadline;
	notify_ms = idle_notify(session);
	if (notify_ms < deadline)
		deadline = notify_ms;
	if ((!mailbox->degraded && !has_failed_sync(session)) ||
	    session_notify_mutes(session))
		return deadline;
	if (session->now_ms >= mailbox->look_ms)
		ask_sync(session, true, idle_synced);
	else if (mailbox->look_ms < deadline)
		return mailbox->look_ms;
	return deadline;
}

void session_begin_idle(struct imap_session *session)
{
	imap_write_continue(&session->out, SLICE_LIT("idling"));
	session->phase = PHASE_IDLE;
	session->idle_notify_at_ms =
		session->now_ms + session->config->idle_notify_ms;
	imap_parser_want_line(session->parser);
}

/* IDLE lasts long and needs only its tag, not a block of the arena. */
static void leave_arena(struct imap_session *session)
{
	struct slice tag = session->command->tag;
	struct imap_command *command =
		mem_zalloc(1, sizeof(*command) + tag.len + 1);

	memcpy(command + 1, tag.data, tag.len);
	command->tag = slice_of(command + 1, tag.len);
	command->kind = session->command->kind;
	session->command = command;
	session->idle_command = command;
	arena_fini(&session->arena);
}

void session_run_idle(struct imap_session *session)
{
	session_begin_idle(session);
	leave_arena(session);
	if (session->mailbox.open && !session_notify_mutes(session))
		ask_sync(session, true, idle_synced);
}

void session_idle_line(struct imap_session *session, struct slice line)
{
	session->phase = PHASE_RUN;
	if (!slice_eq_nocase(slice_trim(line), SLICE_LIT("DONE")))
		session_bad(session, "expected DONE");
	else if (session->passing)
		session_pass_idle_end(session);
	else
		session_ok(session);
}
