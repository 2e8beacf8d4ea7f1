/*
 * SEARCH, SORT and THREAD (RFC 9051 section 6.4.4; RFC 4731, 5182, 5256, 5267,
 * 7162, 9394), and the result of each mailbox of an ESEARCH.
 *
 * BIND the program to the view -> SEARCH on workers -> (SORT on workers)
 * -> (SEARCH again, for the MODSEQ of a part of the result) -> the response
 */
#include "imap/session/session_internal.h"
#include "imap/sort/result_writer.h"

#define RETURNS_PART (IMAP_SEARCH_MIN | IMAP_SEARCH_MAX | IMAP_SEARCH_PARTIAL)

static const struct imap_search_args *args_of(const struct imap_session *s)
{
	return &s->command->search;
}

static struct imap_search *program_of(const struct imap_session *session)
{
	return session->results.program ? session->results.program
					: args_of(session)->program;
}

static bool is_sorted(const struct imap_session *session)
{
	return args_of(session)->order.method != SORT_UNSORTED;
}

static bool returns_uids(const struct imap_session *session)
{
	return session->command->uid || session->command->kind == IMAP_ESEARCH;
}

void session_search_free(struct imap_session *session)
{
	uidset_fini(&session->search_uids);
	uidset_fini(&session->results.matches);
	uidset_fini(&session->results.numbers);
	uidset_fini(&session->results.window);
	uidset_fini(&session->results.known);
	arena_fini(&session->results.arena);
	session->results = (struct session_results){ 0 };
}

/* A command with SAVE that says NO empties "$" (RFC 5182 section 2.1). */
static void refuse(struct imap_session *session, enum imap_code code,
		   const char *text)
{
	if (args_of(session)->returns & IMAP_SEARCH_SAVE)
		uidset_clear(&session->mailbox.saved);
	session_no(session, code, text);
}

static void fail(struct imap_session *session, enum err err)
{
	if (args_of(session)->returns & IMAP_SEARCH_SAVE)
		uidset_clear(&session->mailbox.saved);
	session_read_err(session, err);
}

/* ---- the response ---- */

static struct imap_esearch esearch_of(const struct imap_session *session)
{
	const struct imap_search_args *args = args_of(session);
	const struct session_results *results = &session->results;

	return (struct imap_esearch){
		.tag = session->command->tag,
		.uid = returns_uids(session),
		.returns = args->has_return ? args->returns : IMAP_SEARCH_ALL,
		.numbers = &results->numbers,
		.modseq = results->modseq,
		.partial = args->partial,
		.window = &results->window,
		.mailbox = results->mailbox,
		.utf8 = session_utf8(session),
		.uidvalidity = results->uidvalidity,
	};
}

/* Writes on at the line of results; true: it is complete. */
static bool write_results(struct imap_session *session)
{
	const struct imap_search_args *args = args_of(session);
	struct imap_results_cursor *cursor = &session->results.cursor;
	struct imap_esearch esearch = esearch_of(session);
	struct imap_ordered list = {
		.result = session->results.sorted,
		.view = esearch.uid ? NULL : session->mailbox.view,
	};
	struct buf *out = &session->out;

	/* RETURN (SAVE) alone has no untagged answer. */
	if (esearch.returns == IMAP_SEARCH_SAVE ||
	    (session->multisearch && esearch.numbers->count == 0))
		return true;
	if (sort_order_is_thread(&args->order))
		return imap_write_thread(out, &list, cursor, IMAP_OUTPUT_HIGH);
	if (is_sorted(session) && args->has_return)
		return imap_write_esort(out, &esearch, &list, cursor,
					IMAP_OUTPUT_HIGH);
	if (is_sorted(session))
		return imap_write_sort(out, &list, esearch.modseq, cursor,
				       IMAP_OUTPUT_HIGH);
	if (args->has_return || session->rev2)
		return imap_write_esearch(out, &esearch, cursor,
					  IMAP_OUTPUT_HIGH);
	return imap_write_search(out, esearch.numbers, esearch.modseq, cursor,
				 IMAP_OUTPUT_HIGH);
}

static void tell(struct imap_session *session)
{
	const struct imap_search_args *args = args_of(session);
	struct imap_esearch head = esearch_of(session);

	while (!write_results(session))
		if (session_wait_output(session, tell))
			return;
	session->results.cursor.begun = false;
	if (session->results.elsewhere) {
		session_multisearch_next(session);
		return;
	}
	/* The context may itself refer to the "$" that SAVE replaces. */
	if (args->returns & IMAP_SEARCH_UPDATE)
		session_context_add(session, &head);
	if (args->returns & IMAP_SEARCH_SAVE)
		uidset_copy(&session->mailbox.saved, &session->search_uids);
	session_search_free(session);
	session_ok(session);
}

static void number_results(struct imap_session *session)
{
	struct session_results *results = &session->results;

	if (returns_uids(session))
		uidset_copy(&results->numbers, &results->matches);
	else if (!is_sorted(session))
		imap_seqs_of_uids(&results->matches,
				  &session->mailbox.view->uids,
				  &results->numbers);
	if (args_of(session)->returns & IMAP_SEARCH_PARTIAL) {
		uidset_copy(&results->window, &results->numbers);
		imap_partial_narrow(&args_of(session)->partial,
				    &results->window);
	}
	tell(session);
}

/* ---- the messages that are returned ---- */

static bool returns_part(const struct imap_session *session)
{
	uint32_t returns = args_of(session)->returns;

	return (returns & RETURNS_PART) &&
	       !(returns & (IMAP_SEARCH_ALL | IMAP_SEARCH_COUNT));
}

static void pick_nth(const struct imap_session *session, size_t n,
		     struct uidset *picked)
{
	const struct session_results *results = &session->results;
	uint32_t uid = is_sorted(session) ? results->sorted.uids[n]
					  : uidset_nth(&results->matches, n);

	uidset_add(picked, uid, uid);
}

/* What SAVE keeps and MODSEQ is about (RFC 5182 2.1, RFC 9394 3.2). */
static void pick(const struct imap_session *session, struct uidset *picked)
{
	const struct imap_search_args *args = args_of(session);
	const struct session_results *results = &session->results;
	size_t count = (size_t)uidset_size(&results->matches);

	uidset_clear(picked);
	if (!returns_part(session) || count == 0) {
		uidset_copy(picked, &results->matches);
		return;
	}
	if ((args->returns & IMAP_SEARCH_PARTIAL) && is_sorted(session)) {
		struct imap_window window =
			imap_partial_window(&args->partial, count);

		sort_uids_to_set(results->sorted.uids + window.begin,
				 window.end - window.begin, picked);
	} else if (args->returns & IMAP_SEARCH_PARTIAL) {
		uidset_copy(picked, &results->matches);
		imap_partial_narrow(&args->partial, picked);
	}
	if (args->returns & IMAP_SEARCH_MIN)
		pick_nth(session, 0, picked);
	if (args->returns & IMAP_SEARCH_MAX)
		pick_nth(session, count - 1, picked);
}

/* Matches session->search_uids. */
static void ask_search(struct imap_session *session, session_resume *resume)
{
	if (session->results.elsewhere) {
		session_multisearch_ask(session, &session->search_uids, resume);
		return;
	}
	session_ask_new(session, IMAP_ASK_SEARCH);
	session->ask.search.program = program_of(session);
	session->ask.search.view = session->mailbox.view;
	session->ask.search.uids = &session->search_uids;
	session_ask(session, resume);
}

/* If they have all stopped matching meanwhile, the earlier MODSEQ stays. */
static void measured(struct imap_session *session)
{
	struct imap_ask_search *answer = &session->ask.search;

	uidset_fini(&answer->matches);
	if (answer->ask.err) {
		fail(session, answer->ask.err);
		return;
	}
	if (answer->max_modseq > 0)
		session->results.modseq = answer->max_modseq;
	number_results(session);
}

static void ordered(struct imap_session *session)
{
	struct session_results *results = &session->results;
	bool partial = args_of(session)->returns & IMAP_SEARCH_PARTIAL;

	if ((args_of(session)->returns & IMAP_SEARCH_SAVE) || results->modseq)
		pick(session, &session->search_uids);
	if (session->search_uids.count == 0)
		results->modseq = 0;
	if (results->modseq && returns_part(session) &&
	    (partial || is_sorted(session)))
		ask_search(session, measured);
	else
		number_results(session);
}

/* ---- sorting ---- */

static void sorted(struct imap_session *session)
{
	const struct imap_ask_sort *answer = &session->ask.sort;
	struct session_results *results = &session->results;

	if (answer->ask.err == ERR_LIMIT) {
		refuse(session, IMAP_CODE_LIMIT, "too many messages to sort");
	} else if (answer->ask.err) {
		fail(session, answer->ask.err);
	} else {
		results->sorted = answer->result;
		/* Some may have been expunged. */
		if (args_of(session)->has_return &&
		    answer->result.count < uidset_size(&results->matches)) {
			uidset_clear(&results->matches);
			sort_uids_to_set(answer->result.uids,
					 answer->result.count,
					 &results->matches);
		}
		ordered(session);
	}
}

static void ask_sort(struct imap_session *session)
{
	session_ask_new(session, IMAP_ASK_SORT);
	session->ask.sort.mailbox_id = session->mailbox.id;
	session->ask.sort.order = args_of(session)->order;
	session->ask.sort.uids = &session->results.matches;
	session_ask(session, sorted);
}

/* ---- searching ---- */

/* Which MODSEQ goes with the answer (RFC 4731 section 3.2); 0: none. */
static uint64_t modseq_of(struct imap_session *session)
{
	const struct imap_ask_search *answer = &session->ask.search;
	uint32_t returns = args_of(session)->returns;
	uint64_t first = returns & IMAP_SEARCH_MIN ? answer->first_modseq : 0;
	uint64_t last = returns & IMAP_SEARCH_MAX ? answer->last_modseq : 0;

	if (!imap_search_has_modseq(args_of(session)->program))
		return 0;
	if (!returns_part(session) || is_sorted(session) ||
	    (returns & IMAP_SEARCH_PARTIAL))
		return answer->max_modseq;
	return first > last ? first : last;
}

void session_search_found(struct imap_session *session)
{
	struct imap_ask_search *answer = &session->ask.search;
	struct session_results *results = &session->results;

	uidset_fini(&session->search_uids);
	results->matches = answer->matches;
	answer->matches = (struct uidset){ 0 };
	results->modseq = modseq_of(session);
	if (answer->ask.err)
		fail(session, answer->ask.err);
	else if (is_sorted(session))
		ask_sort(session);
	else
		ordered(session);
}

enum err session_search_bind(struct imap_session *session,
			     struct imap_search *program, struct arena *arena)
{
	struct session_mailbox *mailbox = &session->mailbox;
	struct imap_search_bind binding = {
		.view = &mailbox->view->uids,
		.saved = &mailbox->saved,
		.recent = &mailbox->recent,
		.now_s = session->port->now_s(session->port),
	};

	return imap_search_bind(program, arena, &binding);
}

static void search_view(struct imap_session *session)
{
	struct imap_search *program = program_of(session);
	const struct uidset *view = &session->mailbox.view->uids;

	if (session_search_bind(session, program, &session->arena)) {
		refuse(session, IMAP_CODE_LIMIT,
		       "the sets of this search have too many ranges");
	} else if (is_sorted(session) && imap_search_is_all(program)) {
		uidset_copy(&session->results.matches, view);
		ask_sort(session);
	} else {
		uidset_copy(&session->search_uids, view);
		imap_search_narrow(program, &session->search_uids);
		ask_search(session, session_search_found);
	}
}

static void threads_found(struct imap_session *session)
{
	enum err err = session_search_take_threads(session);

	if (err)
		fail(session, err);
	else
		search_view(session);
}

void session_search_selected(struct imap_session *session)
{
	if (session_search_has_threads(session))
		session_search_ask_threads(session, threads_found);
	else
		search_view(session);
}

bool session_search_check(struct imap_session *session)
{
	const struct imap_search_args *args = args_of(session);
	const char *why = NULL;

	if ((args->returns & IMAP_SEARCH_UPDATE) &&
	    session_context_exists(session, session->command->tag)) {
		session_bad(session, "a result with this tag is being updated");
		return false;
	}
	if (!args->program) {
		refuse(session, IMAP_CODE_BADCHARSET, "unknown character set");
		return false;
	}
	if (imap_search_wants(args->program) & IMAP_ROWS_SAVED)
		why = session_why_withheld(session, "SAVEDATE");
	if (!why && imap_search_has_fuzzy(args->program))
		why = session_why_withheld(session, "SEARCH=FUZZY");
	if (args->order.method == SORT_REFS &&
	    session_why_withheld(session, "THREAD=REFS"))
		why = "THREAD=REFS is not available until all servers have it";
	if (why) {
		refuse(session, IMAP_CODE_CANNOT, why);
		return false;
	}
	if (imap_search_has_modseq(args->program))
		session_enable_condstore(session);
	return true;
}

void session_run_search(struct imap_session *session)
{
	if (session_search_check(session))
		session_search_selected(session);
}
