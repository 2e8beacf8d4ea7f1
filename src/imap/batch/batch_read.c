/*
 * Reading ahead for the commands of a batch (batch.h).
 *
 * All of them had arrived before the read, so its answer is new enough for
 * each. It expires when the session writes or reads anything newer: a client
 * must never get older flags or counts after newer ones. Bodies do not change.
 */
#include "imap/batch/batch.h"

void batch_forget_reads(struct imap_session *session)
{
	if (!session->batch)
		return;
	uidset_clear(&session->batch->covered);
	for (struct batch_entry *it = batch_waiting(session); it; it = it->next)
		it->counts = NULL;
}

static void ask_alone(struct imap_session *session, session_resume *resume)
{
	batch_forget_reads(session);
	session_ask(session, resume);
}

/* ---- rows ---- */

static bool has_rows(const struct session_batch *batch,
		     const struct imap_ask_rows *ask)
{
	struct uidset missing = { 0 };
	bool has;

	uidset_copy(&missing, ask->uids);
	uidset_remove_set(&missing, &batch->covered);
	has = missing.count == 0 && !(ask->want & ~batch->rows.want);
	uidset_fini(&missing);
	return has;
}

static void give_rows(const struct imap_ask_rows *from,
		      struct imap_ask_rows *ask)
{
	ask->rows = arena_zalloc(ask->ask.arena, (size_t)uidset_size(ask->uids),
				 sizeof(*ask->rows));
	for (size_t i = 0;
	     i < from->count && ask->count < uidset_size(ask->uids); i++)
		if (uidset_has(ask->uids, from->rows[i].uid) &&
		    from->rows[i].modseq > ask->changed_since)
			ask->rows[ask->count++] = from->rows[i];
	ask->keywords = from->keywords;
	ask->keyword_count = from->keyword_count;
}

static void rows_answered(struct imap_session *session)
{
	struct session_batch *batch = session->batch;

	session->ask.head.err = batch->rows.ask.err;
	if (!batch->rows.ask.err) {
		uidset_copy(&batch->covered, &batch->uids);
		if (batch->rows.next)
			uidset_remove(&batch->covered, batch->rows.next,
				      UINT32_MAX);
		if (!has_rows(batch, &session->ask.rows)) {
			ask_alone(session, batch->resume);
			return;
		}
		give_rows(&batch->rows, &session->ask.rows);
	}
	batch->resume(session);
}

/* Sets batch->uids to the messages of later commands. False: there are none. */
static bool collect_uids(struct imap_session *session)
{
	struct session_batch *batch = session->batch;
	uint64_t total = uidset_size(session->ask.rows.uids);

	uidset_clear(&batch->uids);
	for (struct batch_entry *it = batch->waiting; it; it = it->next) {
		if (it->command->kind == IMAP_FETCH
			    ? !batch_resolve(session, it,
					     &it->command->fetch.set, &total)
			    : !it->done)
			break;
		uidset_add_set(&batch->uids, &it->uids);
	}
	return batch->uids.count > 0;
}

void batch_ask_rows(struct imap_session *session, session_resume *resume)
{
	struct imap_ask_rows *ask = &session->ask.rows;
	struct session_batch *batch = session->batch;
	bool may_share = batch && ask->from == 1 &&
			 !(session->fetch && session->fetch->then);

	if (may_share && has_rows(batch, ask)) {
		give_rows(&batch->rows, ask);
		resume(session);
		return;
	}
	if (!may_share || !collect_uids(session)) {
		ask_alone(session, resume);
		return;
	}
	batch_forget_reads(session);
	arena_clear(&batch->answer_arena);
	uidset_add_set(&batch->uids, ask->uids);
	batch->rows = (struct imap_ask_rows){
		.ask = { .kind = IMAP_ASK_ROWS, .arena = &batch->answer_arena },
		.mailbox_id = ask->mailbox_id,
		.uids = &batch->uids,
		.from = 1,
		.want = ask->want | batch->rows.want,
	};
	batch->resume = resume;
	session_send(session, &batch->rows.ask, rows_answered);
}

/* ---- bodies ---- */

void batch_take_bodies(struct imap_session *session)
{
	if (!session->batch)
		return;
	session->fetch->read = session->batch->bodies;
	session->batch->bodies = (struct fetch_read){ 0 };
}

/* After an error, the next command makes its own attempt. */
void batch_keep_bodies(struct imap_session *session)
{
	struct fetch_read *read = &session->fetch->read;

	if (!batch_waiting(session) || session->command->kind != IMAP_FETCH ||
	    session->fetch->err)
		return;
	session->batch->bodies = *read;
	*read = (struct fetch_read){ 0 };
}

/* ---- STATUS ---- */

static void give_counts(struct imap_session *session, session_resume *resume)
{
	const struct imap_ask_status *counts = session->batch->current->counts;

	if (!counts) {
		ask_alone(session, resume);
		return;
	}
	session->ask.status = *counts;
	resume(session);
}

static void statuses_answered(struct imap_session *session)
{
	struct session_batch *batch = session->batch;
	const struct imap_ask_statuses *answer = &batch->statuses;
	struct batch_entry *entry = batch->current;
	enum err err = answer->ask.err;

	batch->statuses_fail = err == ERR_UNAVAILABLE;
	for (size_t i = 0; !err && i < answer->count; i++, entry = entry->next)
		if (!answer->entries[i].ask.err)
			entry->counts = &answer->entries[i];
	give_counts(session, batch->resume);
}

/* The first STATUS goes alone: it takes both read indexes in one round trip. */
void batch_ask_status(struct imap_session *session, session_resume *resume)
{
	struct session_batch *batch = session->batch;
	struct imap_ask_statuses *ask;
	uint32_t items = 0;

	if (!batch || !batch->current) {
		session_ask(session, resume);
		return;
	}
	if (batch->current->counts || batch->statuses_fail || !batch->waiting) {
		give_counts(session, resume);
		return;
	}
	batch_forget_reads(session);
	arena_clear(&batch->answer_arena);
	ask = &batch->statuses;
	*ask = (struct imap_ask_statuses){
		.ask = { .kind = IMAP_ASK_STATUSES,
			 .arena = &batch->answer_arena },
		.entries =
			arena_alloc(&batch->answer_arena,
				    BATCH_COMMANDS_MAX * sizeof(*ask->entries)),
		.without_list = true,
	};
	for (const struct batch_entry *it = batch->current; it; it = it->next)
		items |= it->command->status.items;
	for (const struct batch_entry *it = batch->current;
	     it && it->command->status.mailbox.valid; it = it->next)
		ask->entries[ask->count++] = (struct imap_ask_status){
			.ask = { .kind = IMAP_ASK_STATUS,
				 .arena = ask->ask.arena },
			.name = it->command->status.mailbox.name,
			.items = items,
		};
	batch->resume = resume;
	session_send(session, &ask->ask, statuses_answered);
}
