/*
 * Records: LIST, UPDATE, and the stream behind UPDATE (RFC 3656 sections 4.6,
 * 4.8, 4.11).
 *
 * LIST:   list_ask -> list_answered -> ... -> OK
 * UPDATE: the same; then the stream asks for changes whenever there may be some
 * NOOP:   asks for them with a barrier; OK when all have been written
 *
 * A list is read in chunks, all of one moment. The stream begins with what has
 * changed since, so nothing is missed and nothing told twice. One that cannot
 * go on ends with BYE: the client begins anew. The list of UPDATE ends with OK
 * or with the connection, as NO would be an empty list to Cyrus.
 */
#include "base/panic.h"
#include "mupdate/session_internal.h"

static void write_literal(struct buf *out, struct slice octets)
{
	buf_add_str(out, " {");
	buf_add_u64(out, octets.len);
	buf_add_str(out, "+}\r\n");
	buf_add_slice(out, octets);
}

void master_write_record(struct mupdate_session *session, struct slice tag,
			 const struct mupdate_record *record)
{
	static const char *const words[] = {
		[MUPDATE_GONE] = " DELETE",
		[MUPDATE_RESERVED] = " RESERVE",
		[MUPDATE_ACTIVE] = " MAILBOX",
	};
	struct buf *out = &session->out;

	buf_add_slice(out, tag);
	buf_add_str(out, words[record->state]);
	write_literal(out, record->name);
	if (record->state != MUPDATE_GONE)
		write_literal(out, record->location);
	if (record->state == MUPDATE_ACTIVE)
		write_literal(out, record->acl);
	buf_add_str(out, "\r\n");
}

void master_stream_fini(struct mupdate_session *session)
{
	arena_fini(&session->stream.arena);
	buf_fini(&session->stream.after);
	session->stream = (struct session_stream){ 0 };
}

/* ---- the list ---- */

static void list_end(struct mupdate_session *session)
{
	struct session_stream *stream = &session->stream;

	buf_fini(&stream->after);
	if (stream->update) {
		stream->on = true;
		stream->dirty = true; /* since the list's moment */
		master_end(session, "OK", "streaming starts");
	} else {
		master_stream_fini(session);
		master_end(session, "OK", "list complete");
	}
}

static void list_ask(struct mupdate_session *session);

static void list_answered(struct mupdate_session *session)
{
	const struct mupdate_ask_list *answer = &session->ask.list;
	struct session_stream *stream = &session->stream;

	if (answer->ask.err && stream->update) {
		master_bye(session, stream->tag, err_text(answer->ask.err));
		return;
	}
	if (answer->ask.err) {
		master_stream_fini(session);
		master_err(session, answer->ask.err);
		return;
	}
	for (size_t i = 0; i < answer->count; i++) {
		MUST(answer->records[i].state != MUPDATE_GONE);
		master_write_record(session, stream->tag, &answer->records[i]);
	}
	stream->index = answer->index;
	if (!answer->more) {
		list_end(session);
		return;
	}
	MUST(slice_cmp(answer->after, buf_slice(&stream->after)) > 0);
	buf_set(&stream->after, answer->after);
	master_go_on(session, list_ask);
}

static void list_ask(struct mupdate_session *session)
{
	master_ask_new(session, MUPDATE_ASK_LIST);
	session->ask.list.filter = &session->stream.filter;
	session->ask.list.after = buf_slice(&session->stream.after);
	master_ask(session, list_answered);
}

static void list_begin(struct mupdate_session *session)
{
	struct session_stream *stream = &session->stream;

	MUST(!stream->on);
	stream->tag = arena_slice(&stream->arena, session->command.tag);
	list_ask(session);
}

void master_run_list(struct mupdate_session *session)
{
	struct session_stream *stream = &session->stream;

	if (session->command.count > 0)
		stream->filter.prefix = arena_slice(
			&stream->arena, session->command.strings[0]);
	list_begin(session);
}

void master_run_update(struct mupdate_session *session)
{
	const struct mupdate_command *command = &session->command;
	struct session_stream *stream = &session->stream;
	struct slice *servers;

	for (unsigned i = 0; i < command->count; i++)
		if (command->strings[i].len == 0) {
			master_bad(session, "Badly formed arguments");
			return;
		}
	servers =
		arena_zalloc(&stream->arena, command->count, sizeof(*servers));
	for (unsigned i = 0; i < command->count; i++)
		servers[i] = arena_slice(&stream->arena, command->strings[i]);
	stream->filter.servers = servers;
	stream->filter.server_count = command->count;
	stream->update = true;
	list_begin(session);
}

/* ---- the stream ---- */

static void changes_ask(struct mupdate_session *session, bool barrier);

static void changes_go_on(struct mupdate_session *session)
{
	changes_ask(session, false);
}

static void changes_answered(struct mupdate_session *session)
{
	const struct mupdate_ask_changes *answer = &session->ask.changes;
	struct session_stream *stream = &session->stream;

	if (answer->ask.err == ERR_STALE) {
		master_bye(session, stream->tag,
			   "too far behind: ask for the whole list again");
		return;
	}
	if (answer->ask.err) {
		master_bye(session, stream->tag, err_text(answer->ask.err));
		return;
	}
	for (size_t i = 0; i < answer->count; i++)
		master_write_record(session, stream->tag, &answer->records[i]);
	MUST(answer->index >= stream->index);
	stream->index = answer->index;
	if (session->phase == PHASE_READ) {
		stream->dirty = stream->dirty || answer->more;
		master_stream_look(session);
	} else if (answer->more) {
		master_go_on(session, changes_go_on);
	} else {
		master_end(session, "OK", "Noop done");
	}
}

static void changes_ask(struct mupdate_session *session, bool barrier)
{
	session->stream.dirty = false;
	master_ask_new(session, MUPDATE_ASK_CHANGES);
	session->ask.changes.filter = &session->stream.filter;
	session->ask.changes.barrier = barrier;
	session->ask.changes.index = session->stream.index;
	master_ask(session, changes_answered);
}

void master_stream_look(struct mupdate_session *session)
{
	if (session->stream.on && session->stream.dirty && !session->asking &&
	    !session->shutdown && session->phase == PHASE_READ &&
	    !master_is_full(session))
		changes_ask(session, false);
}

void master_run_noop(struct mupdate_session *session)
{
	if (session->stream.on)
		changes_ask(session, true);
	else
		master_end(session, "OK", "Noop done");
}
