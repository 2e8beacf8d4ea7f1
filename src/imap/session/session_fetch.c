/*
 * FETCH and UID FETCH (RFC 9051 section 6.4.5).
 *
 * ROWS of a slice -> (set \Seen, ROWS again) -> each row's items ->
 * next slice ... -> done
 *
 * Nothing is held whole: rows come in slices, bodies in pieces
 * (session_fetch_body.c), and when much output waits to be sent the walk stops
 * between two items, parts or pieces, until it was. It also stops there to let
 * other connections of the loop have a turn.
 */
#include "imap/session/session_fetch.h"

#include "base/mem.h"
#include "base/panic.h"
#include "imap/batch/batch.h"
#include "imap/object_id.h"

void session_fetch_free(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;

	if (!fetch)
		return;
	batch_keep_bodies(session);
	session->fetch = NULL;
	uidset_fini(&fetch->uids);
	uidset_fini(&fetch->asked);
	fetch_seen_clear(&fetch->seen);
	arena_fini(&fetch->rows_arena);
	arena_fini(&fetch->root_arena);
	arena_fini(&fetch->previews_arena);
	fetch_release_share(session);
	fetch_read_fini(session, &fetch->read);
	mail_header_filter_fini(&fetch->filter);
	mail_decoder_fini(&fetch->binary.at.decoder);
	buf_fini(&fetch->binary.step);
	buf_fini(&fetch->scratch);
	mem_free(fetch);
}

struct fetch_memory *fetch_memory(struct imap_session *session)
{
	if (!session->fetch_memory)
		session->fetch_memory =
			mem_zalloc(1, sizeof(*session->fetch_memory));
	return session->fetch_memory;
}

void session_fetch_forget(struct imap_session *session)
{
	struct fetch_memory *memory = session->fetch_memory;

	if (!memory)
		return;
	session->fetch_memory = NULL;
	binary_indexes_fini(&memory->indexes);
	buf_fini(&memory->structure);
	mem_free(memory);
}

size_t session_fetch_bytes(const struct imap_session *session)
{
	const struct session_fetch *fetch = session->fetch;

	if (!fetch)
		return 0;
	return (fetch->uids.count + fetch->asked.count) *
		       sizeof(struct uid_range) +
	       arena_used(&fetch->rows_arena) + arena_used(&fetch->read.arena) +
	       arena_used(&fetch->seen.arena) +
	       arena_used(&fetch->previews_arena) + fetch->scratch.cap +
	       fetch->filter.held.cap;
}

bool session_fetch_in_line(const struct imap_session *session)
{
	return session->fetch && session->fetch->in_row;
}

/* ---- simple items ---- */

static void write_number(struct buf *out, const char *name, uint64_t number)
{
	buf_add_str(out, name);
	buf_add_octet(out, ' ');
	buf_add_u64(out, number);
}

static void write_flags(struct imap_session *session,
			const struct imap_row *row)
{
	buf_add_str(&session->out, "FLAGS ");
	session_write_row_flags(session, row);
}

static void write_modseq(struct buf *out, const struct imap_row *row)
{
	buf_printf(out, "MODSEQ (%llu)", (unsigned long long)row->modseq);
}

static void write_email_id(struct buf *out, const struct imap_row *row)
{
	buf_add_str(out, "EMAILID (");
	imap_email_id_format(&row->body, out);
	buf_add_octet(out, ')');
}

/* ENVELOPE, BODY, BODYSTRUCTURE; false: to be gone on with later. */
static bool write_structure(struct imap_session *session,
			    const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	struct imap_parts_style style = {
		.utf8 = session_utf8(session),
		.rev2 = session->rev2,
		.extended = item->kind == IMAP_FETCH_BODYSTRUCTURE,
	};

	if (fetch->stage == FETCH_BEGIN) {
		fetch->stage = FETCH_PARTS;
		fetch_write_name(session, item);
		if (item->kind == IMAP_FETCH_ENVELOPE)
			imap_parts_begin_envelope(&fetch->parts, style,
						  fetch_root(fetch)->envelope);
		else
			imap_parts_begin_body(&fetch->parts, style,
					      fetch_root(fetch));
	}
	while (imap_parts_step(&fetch->parts, &session->out))
		if (session_wait_output(session, fetch_run))
			return false;
	return true;
}

/* One item; false: to be gone on with later. */
static bool write_item(struct imap_session *session,
		       const struct imap_fetch_item *item)
{
	const struct imap_row *row = &session->fetch->rows[session->fetch->row];
	struct buf *out = &session->out;

	switch (item->kind) {
	case IMAP_FETCH_FLAGS:
		write_flags(session, row);
		return true;
	case IMAP_FETCH_UID:
		write_number(out, "UID", row->uid);
		return true;
	case IMAP_FETCH_INTERNALDATE:
		buf_add_str(out, "INTERNALDATE ");
		imap_write_date_time(out, row->internal_date_s,
				     row->internal_zone_min);
		return true;
	case IMAP_FETCH_SAVEDATE:
		buf_add_str(out, "SAVEDATE ");
		imap_write_date_time(out, row->save_date_s, 0);
		return true;
	case IMAP_FETCH_RFC822_SIZE:
		write_number(out, "RFC822.SIZE", row->size);
		return true;
	case IMAP_FETCH_MODSEQ:
		write_modseq(out, row);
		return true;
	case IMAP_FETCH_EMAILID:
		write_email_id(out, row);
		return true;
	case IMAP_FETCH_THREADID:
		fetch_write_thread_id(session);
		return true;
	case IMAP_FETCH_ENVELOPE:
	case IMAP_FETCH_BODY:
	case IMAP_FETCH_BODYSTRUCTURE:
		return write_structure(session, item);
	case IMAP_FETCH_PREVIEW:
		return fetch_write_preview(session, item);
	case IMAP_FETCH_SECTION:
	case IMAP_FETCH_BINARY:
	case IMAP_FETCH_BINARY_SIZE:
	case IMAP_FETCH_RFC822:
	case IMAP_FETCH_RFC822_HEADER:
	case IMAP_FETCH_RFC822_TEXT:
		return fetch_write_body_item(session, item);
	}
	PANIC("fetch item %d", (int)item->kind);
}

/* ---- a row ---- */

static void begin_row(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;
	uint32_t seq =
		imap_view_next_seq(session->mailbox.view, &fetch->view_at,
				   fetch->rows[fetch->row].uid);

	imap_begin_numbered(&session->out, seq, "FETCH (");
}

bool fetch_has_item(const struct session_fetch *fetch,
		    enum imap_fetch_kind kind)
{
	for (size_t i = 0; i < fetch->item_count; i++)
		if (fetch->items[i].kind == kind)
			return true;
	return false;
}

/*
 * What \Seen has made of the row, as far as it was not asked for: FLAGS, and
 * what goes with them for who uses CONDSTORE (RFC 7162 section 3.2.4).
 */
static void write_marked(struct imap_session *session)
{
	const struct session_fetch *fetch = session->fetch;
	const struct imap_row *row = &fetch->rows[fetch->row];
	struct buf *out = &session->out;

	if (!uidset_has(&fetch->seen.marked, row->uid))
		return;
	if (!fetch_has_item(fetch, IMAP_FETCH_FLAGS)) {
		buf_add_octet(out, ' ');
		write_flags(session, row);
	}
	if (session->condstore && !fetch_has_item(fetch, IMAP_FETCH_UID))
		write_number(out, " UID", row->uid);
	if (session->condstore && !fetch_has_item(fetch, IMAP_FETCH_MODSEQ)) {
		buf_add_octet(out, ' ');
		write_modseq(out, row);
	}
}

/* False: to be gone on with later. */
static bool write_row(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;

	if (!fetch->in_row && (fetch->want & IMAP_ROWS_STRUCTURE) &&
	    !fetch_root_ready(session))
		return false;
	while (fetch->item < fetch->item_count) {
		if (fetch->stage == FETCH_BEGIN) {
			if (session_wait_output(session, fetch_run))
				return false;
			session_spend(
				session,
				fetch_item_cost(&fetch->items[fetch->item],
						fetch->root_size));
			if (fetch->item == 0 && !fetch->in_row)
				begin_row(session);
			else if (!fetch->spaced)
				buf_add_octet(&session->out, ' ');
			fetch->in_row = true;
			fetch->spaced = true;
		}
		if (!write_item(session, &fetch->items[fetch->item]))
			return false;
		fetch->stage = FETCH_BEGIN;
		fetch->spaced = false;
		fetch->item++;
	}
	write_marked(session);
	buf_add_octet(&session->out, ')');
	imap_end_data(&session->out);
	fetch->in_row = false;
	fetch->item = 0;
	fetch_next_row(session);
	return true;
}

/* ---- slices ---- */

static void ask_rows(struct imap_session *session, uint32_t from);

static void end_unasked(struct imap_session *session)
{
	session_resume *then = session->fetch->then;

	session_fetch_free(session);
	then(session);
}

static void end_failed(struct imap_session *session)
{
	session->own.count = 0; /* \Seen was set and not shown: news */
	session_err(session, session->fetch->err, false);
}

/* True: the request has failed, and the FETCH has ended. */
static bool has_failed(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;
	enum err err = session->ask.head.err;

	if (err && fetch->then) {
		end_unasked(session);
	} else if (err) {
		fetch->err = err;
		uidset_fini(&fetch->seen.unsent);
		fetch->seen.unsent = fetch->seen.marked;
		fetch->seen.marked = (struct uidset){ 0 };
		if (!fetch_seen_take_back(session, end_failed))
			end_failed(session);
	}
	return err != ERR_NONE;
}

static void threads_answered(struct imap_session *session)
{
	if (has_failed(session))
		return;
	fetch_take_thread_ids(session);
	fetch_run(session);
}

/* The rows again, with their new flags. */
static void marked(struct imap_session *session)
{
	ask_rows(session, session->fetch->slice_from);
}

/* Later rows have not been marked, and begin the next slice. */
static void end_slice_at(struct session_fetch *fetch, uint32_t last_uid)
{
	while (fetch->row_count > 0 &&
	       fetch->rows[fetch->row_count - 1].uid > last_uid)
		fetch->next = fetch->rows[--fetch->row_count].uid;
}

static void rows_answered(struct imap_session *session)
{
	const struct imap_ask_rows *answer = &session->ask.rows;
	struct session_fetch *fetch = session->fetch;

	if (has_failed(session))
		return;
	fetch->rows = answer->rows;
	fetch->row_count = answer->count;
	fetch->next = answer->next;
	fetch->row = 0;
	fetch->view_at = 0;
	if (fetch->seen.last_uid != 0)
		end_slice_at(fetch, fetch->seen.last_uid);
	else if (fetch_seen_begin(session, marked))
		return;
	session_name_keywords(session, answer);
	fetch->found += fetch->row_count;
	if (fetch->wants_threads && fetch->row_count > 0)
		fetch_ask_thread_ids(session, threads_answered);
	else
		fetch_run(session);
}

static void ask_rows(struct imap_session *session, uint32_t from)
{
	struct session_fetch *fetch = session->fetch;
	const struct imap_fetch *args = &session->command->fetch;

	arena_clear(&fetch->rows_arena);
	fetch->slice_from = from;
	session_ask_new(session, IMAP_ASK_ROWS);
	session->ask.head.arena = &fetch->rows_arena;
	session->ask.rows.mailbox_id = session->mailbox.id;
	session->ask.rows.uids = &fetch->uids;
	session->ask.rows.from = from;
	session->ask.rows.changed_since =
		!fetch->then && args->has_changedsince ? args->changedsince : 0;
	session->ask.rows.want = fetch->want;
	session->ask.rows.wide = !fetch->sets_seen &&
				 session_window(session) > IMAP_READ_OCTETS_MAX;
	batch_ask_rows(session, rows_answered);
}

/*
 * A message that another connection has expunged gives no data (RFC 2180
 * section 4.1). Clients take a NO for a failure, so it is OK, as with Dovecot.
 */
static void finish(struct imap_session *session)
{
	const struct session_fetch *fetch = session->fetch;
	bool missed = !session->command->uid &&
		      !session->command->fetch.has_changedsince &&
		      fetch->found < uidset_size(&fetch->uids);

	if (fetch->err) {
		session_read_err(session, fetch->err);
	} else if (missed) {
		imap_code(session_end_begin(session, IMAP_OK),
			  IMAP_CODE_EXPUNGEISSUED);
		session_end_text(session, "some messages were expunged");
	} else {
		session_ok(session);
	}
}

void fetch_run(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;

	for (;;) {
		if (session->phase == PHASE_CLOSED)
			return;
		if (session_wait_output(session, fetch_run))
			return;
		if (fetch->row < fetch->row_count) {
			if (!write_row(session))
				return;
			continue;
		}
		if (fetch_seen_take_back(session, fetch_run))
			return;
		fetch_seen_clear(&fetch->seen);
		if (fetch->next)
			ask_rows(session, fetch->next);
		else if (fetch->then)
			end_unasked(session);
		else
			finish(session);
		return;
	}
}

/* ---- the command ---- */

/*
 * The items with those that are implied: UID of UID FETCH, MODSEQ with
 * CHANGEDSINCE (RFC 7162 section 3.1.4.1).
 */
static void fill_items(struct imap_session *session)
{
	const struct imap_fetch *args = &session->command->fetch;
	struct session_fetch *fetch = session->fetch;
	struct imap_fetch_item *items =
		arena_zalloc(&session->arena, args->count + 2, sizeof(*items));
	size_t count = 0;

	fetch->items = args->items;
	fetch->item_count = args->count;
	if (session->command->uid && !fetch_has_item(fetch, IMAP_FETCH_UID))
		items[count++].kind = IMAP_FETCH_UID;
	for (size_t i = 0; i < args->count; i++)
		items[count++] = args->items[i];
	if (args->has_changedsince && !fetch_has_item(fetch, IMAP_FETCH_MODSEQ))
		items[count++].kind = IMAP_FETCH_MODSEQ;
	fetch->items = items;
	fetch->item_count = count;
}

static void fill_wants(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;
	const struct session_mailbox *mailbox = &session->mailbox;
	bool may_see =
		!mailbox->read_only && (mailbox->rights & IMAP_RIGHT_SEEN);

	for (size_t i = 0; i < fetch->item_count; i++) {
		const struct imap_fetch_item *item = &fetch->items[i];
		enum imap_fetch_kind kind = item->kind;

		if (kind != IMAP_FETCH_FLAGS && kind != IMAP_FETCH_UID &&
		    kind != IMAP_FETCH_MODSEQ)
			fetch->want |= IMAP_ROWS_FIXED;
		fetch->wants_threads |= kind == IMAP_FETCH_THREADID;
		if (kind == IMAP_FETCH_SAVEDATE)
			fetch->want |= IMAP_ROWS_SAVED;
		if (kind == IMAP_FETCH_PREVIEW)
			fetch->want |= IMAP_ROWS_PREVIEW;
		if (imap_fetch_item_needs_structure(item))
			fetch->want |= IMAP_ROWS_FIXED | IMAP_ROWS_STRUCTURE;
		fetch->sets_seen |= may_see && imap_fetch_item_sets_seen(item);
		if (kind == IMAP_FETCH_MODSEQ)
			session_enable_condstore(session);
	}
}

static void start(struct imap_session *session)
{
	if (!uidset_size(&session->fetch->uids))
		session_ok(session);
	else
		ask_rows(session, 1);
}

/* UID FETCH (VANISHED): first what is gone (RFC 7162 section 3.2.6). */
static void vanished_answered(struct imap_session *session)
{
	struct imap_ask_changes *answer = &session->ask.changes;
	enum err err = answer->ask.err;

	if (!err)
		session_write_earlier(session, &answer->vanished);
	uidset_fini(&answer->vanished);
	uidset_fini(&session->fetch->asked);
	if (err)
		session_err(session, err, false);
	else
		start(session);
}

static void ask_vanished(struct imap_session *session)
{
	const struct imap_fetch *args = &session->command->fetch;
	struct session_fetch *fetch = session->fetch;

	/* Numbers as written, not only those that are in the view: what "$"
	 * held and is gone has left it. */
	if (!args->set.saved)
		imap_seqset_numbers(&args->set, UINT32_MAX, &fetch->asked);
	session_ask_new(session, IMAP_ASK_CHANGES);
	session->ask.changes.mailbox_id = session->mailbox.id;
	session->ask.changes.since = args->changedsince;
	session->ask.changes.within = &fetch->asked;
	session_ask(session, vanished_answered);
}

void session_run_fetch(struct imap_session *session)
{
	const struct imap_fetch *args = &session->command->fetch;
	struct uidset uids;

	if (args->vanished && !session->qresync) {
		session_bad(session, "ENABLE QRESYNC first");
		return;
	}
	if (!session_resolve(session, &args->set, &uids))
		return;
	if (args->partial.first > 0)
		imap_partial_narrow(&args->partial, &uids);
	session->fetch = mem_zalloc(1, sizeof(*session->fetch));
	session->fetch->uids = uids;
	batch_take_bodies(session);
	if (args->has_changedsince)
		session_enable_condstore(session);
	fill_items(session);
	fill_wants(session);
	if ((session->fetch->want & IMAP_ROWS_SAVED) &&
	    session_refuse_withheld(session, "SAVEDATE"))
		return;
	if (args->vanished)
		ask_vanished(session);
	else
		start(session);
}

void session_fetch_unasked(struct imap_session *session,
			   const struct imap_fetch_item *items, size_t count,
			   struct uidset *uids, session_resume *then)
{
	struct session_fetch *fetch;

	if (uids->count == 0) {
		uidset_fini(uids);
		then(session);
		return;
	}
	session_fetch_free(session); /* of a FETCH that has ended */
	fetch = session->fetch = mem_zalloc(1, sizeof(*fetch));
	fetch->uids = *uids;
	batch_take_bodies(session);
	fetch->items = items;
	fetch->item_count = count;
	fetch->then = then;
	fill_wants(session);
	fetch->sets_seen = false;
	ask_rows(session, 1);
}
