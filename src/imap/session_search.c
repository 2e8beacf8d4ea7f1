/*
 * SEARCH and UID SEARCH (RFC 9051 section 6.4.4; RFC 4731, 5182, 7162).
 *
 * BIND the program to the view -> SEARCH on workers -> the answer -> done
 */
#include "imap/session_internal.h"

static const struct imap_search_args *args_of(const struct imap_session *s)
{
	return &s->command->search;
}

/* RFC 5182 section 2.1: SAVE keeps what MIN and MAX pick, else all. */
static void save(struct imap_session *session, const struct uidset *matches)
{
	uint32_t returns = args_of(session)->returns;
	struct uidset *saved = &session->mailbox.saved;
	uint64_t size = uidset_size(matches);

	uidset_clear(saved);
	if ((returns & (IMAP_SEARCH_ALL | IMAP_SEARCH_COUNT)) ||
	    !(returns & (IMAP_SEARCH_MIN | IMAP_SEARCH_MAX))) {
		uidset_copy(saved, matches);
		return;
	}
	if (size && (returns & IMAP_SEARCH_MIN)) {
		uint32_t uid = uidset_nth(matches, 0);

		uidset_add(saved, uid, uid);
	}
	if (size && (returns & IMAP_SEARCH_MAX)) {
		uint32_t uid = uidset_nth(matches, size - 1);

		uidset_add(saved, uid, uid);
	}
}

/* A SEARCH with SAVE that says NO empties "$" (RFC 5182 section 2.1). */
static void forget_saved(struct imap_session *session)
{
	if (args_of(session)->returns & IMAP_SEARCH_SAVE)
		uidset_clear(&session->mailbox.saved);
}

/* Which MODSEQ goes with the answer (RFC 4731 section 3.2); 0: none. */
static uint64_t modseq_of(struct imap_session *session)
{
	const struct imap_ask_search *answer = &session->ask.search;
	uint32_t returns =
		args_of(session)->returns & ~(uint32_t)IMAP_SEARCH_SAVE;

	if (!imap_search_has_modseq(args_of(session)->program) ||
	    !answer->matches.count)
		return 0;
	if (returns == IMAP_SEARCH_MIN)
		return answer->first_modseq;
	if (returns == IMAP_SEARCH_MAX)
		return answer->last_modseq;
	if (returns == (IMAP_SEARCH_MIN | IMAP_SEARCH_MAX))
		return answer->first_modseq > answer->last_modseq
			       ? answer->first_modseq
			       : answer->last_modseq;
	return answer->max_modseq;
}

/* Writes on at the line of results; true: it is complete. */
static bool write_results(struct imap_session *session)
{
	const struct imap_search_args *args = args_of(session);
	struct session_results *results = &session->results;
	struct imap_esearch esearch = {
		.tag = session->command->tag,
		.uid = session->command->uid,
		.returns = args->returns & ~(uint32_t)IMAP_SEARCH_SAVE,
		.numbers = &results->numbers,
		.modseq = results->modseq,
	};

	if (!args->has_return && !session->rev2)
		return imap_write_search(&session->out, esearch.numbers,
					 esearch.modseq, &results->cursor,
					 IMAP_OUTPUT_HIGH);
	/* RETURN (SAVE) alone has no untagged answer. */
	if (args->has_return && esearch.returns == 0)
		return true;
	if (!args->has_return)
		esearch.returns = IMAP_SEARCH_ALL;
	return imap_write_esearch(&session->out, &esearch, &results->cursor,
				  IMAP_OUTPUT_HIGH);
}

void session_search_free(struct imap_session *session)
{
	uidset_fini(&session->search_uids);
	uidset_fini(&session->results.numbers);
	session->results = (struct session_results){ 0 };
}

static void tell(struct imap_session *session)
{
	while (!write_results(session))
		if (session_wait_output(session, tell))
			return;
	session_search_free(session);
	session_ok(session);
}

static void answered(struct imap_session *session)
{
	struct imap_ask_search *answer = &session->ask.search;
	struct session_results *results = &session->results;
	struct uidset *matches = &answer->matches;

	uidset_fini(&session->search_uids);
	if (answer->ask.err) {
		uidset_fini(matches);
		forget_saved(session);
		session_err(session, answer->ask.err, false);
		return;
	}
	if (args_of(session)->returns & IMAP_SEARCH_SAVE)
		save(session, matches);
	results->modseq = modseq_of(session);
	if (session->command->uid)
		uidset_copy(&results->numbers, matches);
	else
		imap_seqs_of_uids(matches, &session->mailbox.view->uids,
				  &results->numbers);
	uidset_fini(matches);
	tell(session);
}

static enum err bind(struct imap_session *session)
{
	struct session_mailbox *mailbox = &session->mailbox;
	struct imap_search_bind binding = {
		.view = &mailbox->view->uids,
		.saved = &mailbox->saved,
		.now_s = session->port->now_s(session->port),
	};

	return imap_search_bind(args_of(session)->program, &session->arena,
				&binding);
}

void session_run_search(struct imap_session *session)
{
	struct imap_search *program = args_of(session)->program;
	struct imap_view *view = session->mailbox.view;

	if (!program) {
		forget_saved(session);
		session_no(session, IMAP_CODE_BADCHARSET,
			   "unknown character set");
		return;
	}
	if (bind(session)) {
		forget_saved(session);
		session_no(session, IMAP_CODE_LIMIT,
			   "the sets of this search have too many ranges");
		return;
	}
	if (imap_search_has_modseq(program))
		session_enable_condstore(session);
	uidset_copy(&session->search_uids, &view->uids);
	imap_search_narrow(program, &session->search_uids);
	session_ask_new(session, IMAP_ASK_SEARCH);
	session->ask.search.program = program;
	session->ask.search.view = view;
	session->ask.search.uids = &session->search_uids;
	session_ask(session, answered);
}
