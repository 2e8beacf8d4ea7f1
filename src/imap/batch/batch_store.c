/*
 * STOREs that share one request (batch.h).
 *
 * Flags are read after the whole request. So it ends before a STORE that
 * changes a message whose flags an earlier one has to report.
 */
#include "imap/batch/batch.h"

static bool reports_rows(const struct imap_session *session,
			 const struct imap_store *args)
{
	return !args->silent || session->condstore;
}

static bool overlaps(const struct uidset *a, const struct uidset *b)
{
	struct uidset both = { 0 };
	bool any;

	uidset_copy(&both, a);
	uidset_intersect(&both, b);
	any = both.count > 0;
	uidset_fini(&both);
	return any;
}

void batch_store_extend(struct imap_session *session)
{
	struct imap_ask_store *last = &session->ask.store;
	const struct imap_store *args = &session->command->store;
	uint64_t total = uidset_size(last->uids);
	struct uidset reported = { 0 };

	for (struct batch_entry *it = batch_waiting(session); it;
	     it = it->next) {
		if (reports_rows(session, args))
			uidset_add_set(&reported, last->uids);
		args = &it->command->store;
		if ((args->has_unchangedsince && !session->condstore) ||
		    !batch_resolve(session, it, &args->set, &total) ||
		    overlaps(&it->uids, &reported))
			break;
		it->store = (struct imap_ask_store){
			.ask = { .kind = IMAP_ASK_STORE,
				 .arena = &session->batch->arena },
			.uids = &it->uids,
		};
		if (!session_fill_store(session, args, &it->store))
			break;
		last->next = &it->store;
		last = last->next;
	}
	uidset_fini(&reported);
}

static uint64_t modseq_of(const struct imap_ask_store *answer)
{
	return answer->modseq_count > 0 ? answer->modseqs[0] : 0;
}

void batch_store_answered(struct imap_session *session)
{
	struct session_batch *batch = session->batch;

	if (!batch)
		return;
	batch->first_modseq = modseq_of(&session->ask.store);
	batch->last_modseq = batch->first_modseq;
	for (struct batch_entry *it = batch->waiting; it && it->store.done;
	     it = it->next) {
		it->done = true;
		it->modseq = modseq_of(&it->store);
		if (batch->first_modseq == 0)
			batch->first_modseq = it->modseq;
		if (it->modseq != 0)
			batch->last_modseq = it->modseq;
	}
}

bool batch_store_take(struct imap_session *session)
{
	struct batch_entry *entry = batch_done(session);

	if (!entry)
		return false;
	uidset_copy(&session->store_uids, &entry->uids);
	session->ask.store = entry->store;
	entry->store = (struct imap_ask_store){ 0 };
	return true;
}

/*
 * Only if the report has no change of another session. Otherwise a row may hold
 * that session's flags too, or the client would see a MODSEQ above changes that
 * it has not received.
 */
bool batch_store_defers(const struct imap_session *session, uint64_t modseq)
{
	const struct session_batch *batch = session->batch;

	if (!batch || batch->first_modseq != session->report.view_modseq + 1 ||
	    batch->last_modseq != session->mailbox.view->modseq)
		return false;
	for (const struct batch_entry *it = batch->waiting; it && it->done;
	     it = it->next)
		if (it->modseq == modseq)
			return true;
	return false;
}
