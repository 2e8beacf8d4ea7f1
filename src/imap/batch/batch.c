/*
 * The queue of a batch (batch.h).
 *
 * A second parser reads ahead. Input is consumed only for whole commands that
 * join the batch, so the session's parser meets all else as usual.
 */
#include "imap/batch/batch.h"

#include "base/mem.h"
#include "base/panic.h"

/* MOVE by sequence number renumbers the messages of the next command. */
static bool may_begin(const struct imap_session *session,
		      const struct imap_command *command)
{
	enum imap_kind kind = command->kind;

	if (kind == IMAP_STATUS)
		return session->state != IMAP_STATE_NONAUTH;
	/* With CONDSTORE, each APPEND needs its own MODSEQ (RFC 7162 3.1). */
	if (kind == IMAP_APPEND)
		return session->append && !session->passing &&
		       !session->condstore;
	if (!session->mailbox.open)
		return false;
	if (kind == IMAP_FETCH || kind == IMAP_NOOP || kind == IMAP_CHECK)
		return session_window(session) > 0;
	if (kind == IMAP_COPY || kind == IMAP_MOVE || kind == IMAP_EXPUNGE)
		return command->uid;
	return kind == IMAP_STORE;
}

/* A UID command may report expunges, so the two forms are not mixed. */
static struct batch_entry *parse_entry(struct imap_session *session,
				       struct imap_parser *parser,
				       const struct imap_command *first,
				       struct slice *in)
{
	struct arena *arena = &session->batch->arena;
	bool appends = first->kind == IMAP_APPEND;
	struct slice message = SLICE_NONE;
	struct imap_command *command;
	struct batch_entry *entry;
	struct slice rest = *in;

	imap_parser_start(parser, arena);
	if (imap_parser_feed(parser, &rest) !=
	    (appends ? IMAP_FEED_LITERAL : IMAP_FEED_DONE))
		return NULL;
	if (appends &&
	    !batch_append_parse(session, parser, first, &rest, &message))
		return NULL;
	command = imap_parser_command(parser);
	if (command->kind != first->kind || command->uid != first->uid)
		return NULL;
	*in = rest;
	entry = ARENA_NEW(arena, struct batch_entry);
	entry->command = command;
	entry->message = message;
	return entry;
}

void batch_gather(struct imap_session *session,
		  const struct imap_command *first, struct slice *in)
{
	const struct imap_parser_mode mode = session_parser_mode(session);
	struct slice ahead = slice_first(*in, BATCH_INPUT_MAX);
	size_t before = ahead.len;
	struct session_batch *batch;
	struct imap_parser *parser;
	struct batch_entry **end;

	MUST(!session->batch);
	if (in->len == 0 || !may_begin(session, first))
		return;
	batch = session->batch = mem_zalloc(1, sizeof(*batch));
	end = &batch->entries;
	parser = imap_parser_new();
	imap_parser_set_mode(parser, &mode);
	for (unsigned n = 1; n < BATCH_COMMANDS_MAX && ahead.len > 0; n++) {
		*end = parse_entry(session, parser, first, &ahead);
		if (!*end)
			break;
		end = &(*end)->next;
	}
	imap_parser_free(&parser);
	*in = slice_from(*in, before - ahead.len);
	batch->waiting = batch->entries;
	if (!batch->entries)
		batch_free(session);
}

static bool owes_results(const struct session_batch *batch)
{
	for (const struct batch_entry *it = batch->waiting; it; it = it->next)
		if (it->done)
			return true;
	return false;
}

static void run_current(struct imap_session *session)
{
	if (!session_wait_output(session, run_current))
		session_begin_command(session, session->command);
}

/* A server that stops still answers the commands that it has carried out. */
bool batch_continue(struct imap_session *session)
{
	struct session_batch *batch = session->batch;

	if (!batch_waiting(session) || session->phase == PHASE_CLOSED ||
	    (session->shutdown && !owes_results(batch))) {
		batch_free(session);
		return false;
	}
	batch->current = batch->waiting;
	batch->waiting = batch->current->next;
	session->command = batch->current->command;
	session_yield(session, 0, run_current);
	return true;
}

void batch_free(struct imap_session *session)
{
	struct session_batch *batch = session->batch;

	if (!batch)
		return;
	session->batch = NULL;
	for (struct batch_entry *it = batch->entries; it; it = it->next) {
		uidset_fini(&it->uids);
		uidset_fini(&it->copies);
		uidset_fini(&it->store.modified);
		uidset_fini(&it->store.expunged);
	}
	if (batch->newest) {
		session->mailbox.dirty = true;
		imap_view_unref(&batch->newest);
	}
	fetch_read_fini(session, &batch->bodies);
	uidset_fini(&batch->uids);
	uidset_fini(&batch->covered);
	arena_fini(&batch->answer_arena);
	arena_fini(&batch->arena);
	mem_free(batch);
}

size_t batch_bytes(const struct imap_session *session)
{
	const struct session_batch *batch = session->batch;

	if (!batch)
		return 0;
	return arena_used(&batch->arena) + arena_used(&batch->answer_arena) +
	       arena_used(&batch->bodies.arena);
}

/* An earlier command of the batch may announce new messages. */
static bool names_only_known(const struct imap_seqset *set, uint32_t uidnext)
{
	for (size_t i = 0; i < set->count; i++)
		if (set->ranges[i].first >= uidnext ||
		    set->ranges[i].last >= uidnext)
			return false;
	return imap_seqset_is_plain(set);
}

bool batch_resolve(const struct imap_session *session,
		   struct batch_entry *entry, const struct imap_seqset *set,
		   uint64_t *total)
{
	const struct imap_view *view = session->mailbox.view;
	const struct uidset *saved = &session->mailbox.saved;
	struct uidset *uids = &entry->uids;

	if (entry->done || !names_only_known(set, view->uidnext))
		return false;
	uidset_clear(uids);
	if (entry->command->uid)
		imap_seqset_resolve_uids(set, &view->uids, saved, uids);
	else if (imap_seqset_resolve_seqs(set, view, saved, uids))
		uidset_clear(uids);
	*total += uidset_size(uids);
	if (*total > BATCH_MESSAGES_MAX)
		uidset_fini(uids);
	return uids->count > 0;
}
