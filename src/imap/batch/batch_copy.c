/*
 * UID COPY, UID MOVE and UID EXPUNGE commands that share one request (batch.h).
 *
 * The request names the messages of all of them. Their UIDs must rise from one
 * command to the next, so the copies get the UIDs that they would get one by
 * one.
 */
#include "imap/batch/batch.h"

static uint32_t last_of(const struct uidset *uids)
{
	return uids->ranges[uids->count - 1].last;
}

/* NULL: the command cannot share the request of `first`. */
static const struct imap_seqset *set_of(const struct imap_command *command,
					const struct imap_command *first)
{
	if (command->kind == IMAP_EXPUNGE)
		return &command->expunge;
	if (command->copy.mailbox.valid &&
	    slice_eq(command->copy.mailbox.name, first->copy.mailbox.name))
		return &command->copy.set;
	return NULL;
}

/* Sets batch->uids to those of the commands that join. False: none does. */
static bool collect(struct imap_session *session)
{
	struct session_batch *batch = session->batch;
	uint64_t total = uidset_size(&session->store_uids);
	uint32_t last = last_of(&session->store_uids);

	if (!batch)
		return false;
	uidset_clear(&batch->uids);
	for (batch->unjoined = batch->waiting; batch->unjoined;
	     batch->unjoined = batch->unjoined->next) {
		struct batch_entry *entry = batch->unjoined;
		const struct imap_seqset *set =
			set_of(entry->command, session->command);

		if (!set || !batch_resolve(session, entry, set, &total) ||
		    entry->uids.ranges[0].first <= last)
			break;
		last = last_of(&entry->uids);
		uidset_add_set(&batch->uids, &entry->uids);
	}
	return batch->uids.count > 0;
}

/* ---- COPY and MOVE ---- */

void batch_copy_extend(struct imap_session *session)
{
	if (collect(session))
		session->ask.copy.more = &session->batch->uids;
}

/*
 * A command of which no message was copied runs again alone: only then does the
 * port report whether they are gone or in use.
 */
bool batch_copy_answered(struct imap_session *session)
{
	struct imap_ask_copy *answer = &session->ask.copy;
	struct session_batch *batch = session->batch;
	bool shared = false;

	if (!answer->more || answer->ask.err)
		return true;
	for (struct batch_entry *it = batch->waiting; it != batch->unjoined;
	     it = it->next) {
		uint64_t rank;

		uidset_intersect(&it->uids, &answer->source);
		if (it->uids.count == 0)
			continue;
		rank = uidset_rank(&answer->source, it->uids.ranges[0].first);
		uidset_add(&it->copies, uidset_nth(&answer->copies, rank),
			   uidset_nth(&answer->copies,
				      rank + uidset_size(&it->uids) - 1));
		uidset_remove_set(&answer->source, &it->uids);
		uidset_remove_set(&answer->copies, &it->copies);
		it->uidvalidity = answer->uidvalidity;
		it->done = true;
		shared = true;
	}
	return !shared || answer->source.count > 0;
}

bool batch_copy_take(struct imap_session *session)
{
	const struct batch_entry *entry = batch_done(session);

	if (!entry)
		return false;
	session_ask_new(session, IMAP_ASK_COPY);
	session->ask.copy.uidvalidity = entry->uidvalidity;
	uidset_copy(&session->ask.copy.source, &entry->uids);
	uidset_copy(&session->ask.copy.copies, &entry->copies);
	return true;
}

/* ---- EXPUNGE ---- */

void batch_expunge_extend(struct imap_session *session)
{
	if (!collect(session))
		return;
	uidset_add_set(&session->batch->uids, &session->store_uids);
	session->ask.expunge.uids = &session->batch->uids;
}

void batch_expunge_answered(struct imap_session *session)
{
	const struct session_batch *batch = session->batch;

	if (!batch || session->ask.head.err)
		return;
	for (struct batch_entry *it = batch->waiting; it != batch->unjoined;
	     it = it->next) {
		it->modseq = session->ask.expunge.modseq;
		it->done = true;
	}
}

bool batch_expunge_take(struct imap_session *session)
{
	const struct batch_entry *entry = batch_done(session);

	if (!entry)
		return false;
	session_ask_new(session, IMAP_ASK_EXPUNGE);
	session->ask.expunge.modseq = entry->modseq;
	return true;
}

/* ---- each command reports its own expunges ---- */

bool batch_hold_expunges(struct imap_session *session, struct imap_view **nowp)
{
	struct session_batch *batch = session->batch;
	struct imap_view *now = *nowp;
	struct uidset uids = { 0 };

	if (!batch || (session->command->kind != IMAP_MOVE &&
		       session->command->kind != IMAP_EXPUNGE))
		return false;
	imap_view_unref(&batch->newest);
	for (const struct batch_entry *it = batch->waiting; it; it = it->next)
		if (it->done)
			uidset_add_set(&uids, &it->uids);
	uidset_remove_set(&uids, &now->uids);
	if (uids.count > 0) {
		uidset_add_set(&uids, &now->uids);
		batch->newest = now;
		*nowp = imap_view_new(now->mailbox_id, now->modseq,
				      now->uidnext, &uids);
	}
	uidset_fini(&uids);
	return batch->newest != NULL;
}

bool batch_replay_sync(struct imap_session *session)
{
	if (!session->batch || !session->batch->newest)
		return false;
	session->sync = (struct imap_ask_sync){
		.view = session->mailbox.view,
		.now = imap_view_ref(session->batch->newest),
	};
	return true;
}
