/*
 * Results that are kept up to date: RETURN (UPDATE) and CANCELUPDATE (RFC 5267
 * section 4.3).
 *
 * Each report of changes (session_sync.c) has two more steps:
 *
 *   before EXPUNGE   REMOVEFROM for messages that go; note what has changed
 *   after the rest   SEARCH the changed and new messages -> REMOVEFROM
 *                    -> SORT, if it is ordered and has grown -> ADDTO
 *
 * If a request fails, its messages stay noted until the next report.
 */
#include "base/mem.h"
#include "imap/grammar.h"
#include "imap/session/session_internal.h"
#include "imap/sort/result_writer.h"
#include "imap/sort/search_limits.h"

/* For session_spend: looking at one result. */
#define RESULT_COST 8

struct context {
	struct arena arena; /* of the next three */
	struct imap_esearch head;
	struct imap_search *program;
	const struct imap_fetch_item *items; /* for new messages that match */
	size_t item_count;
	struct arena bound; /* what "*" means at present */
	struct sort_order order;
	struct uidset matches; /* as the client knows them */
	uint32_t *sorted;      /* the same in order; NULL for a SEARCH */
	struct uidset pending; /* UIDs to be matched again */
};

struct session_contexts {
	struct context *list[CONTEXTS_MAX];
	size_t count;

	/* The report under way. */
	size_t at;
	session_resume *then;
	struct uidset added;
	struct uidset grown; /* the matches with `added` */
};

static void context_free(struct context *context)
{
	arena_fini(&context->arena);
	arena_fini(&context->bound);
	uidset_fini(&context->matches);
	uidset_fini(&context->pending);
	mem_free(context->sorted);
	mem_free(context);
}

static void drop(struct session_contexts *all, size_t at)
{
	context_free(all->list[at]);
	for (all->count--; at < all->count; at++)
		all->list[at] = all->list[at + 1];
}

void session_contexts_free(struct imap_session *session)
{
	struct session_contexts *all = session->mailbox.contexts;

	if (!all)
		return;
	while (all->count > 0)
		drop(all, all->count - 1);
	uidset_fini(&all->added);
	uidset_fini(&all->grown);
	mem_free(all);
	session->mailbox.contexts = NULL;
}

size_t session_contexts_bytes(const struct imap_session *session)
{
	const struct session_contexts *all = session->mailbox.contexts;
	size_t bytes = 0;

	for (size_t i = 0; all && i < all->count; i++) {
		const struct context *context = all->list[i];

		bytes += arena_used(&context->arena) +
			 arena_used(&context->bound) +
			 (context->matches.cap + context->pending.cap) *
				 sizeof(struct uid_range);
		if (context->sorted)
			bytes += (size_t)uidset_size(&context->matches) *
				 sizeof(*context->sorted);
	}
	return bytes;
}

/* ---- responses ---- */

static void write_no_update(struct imap_session *session, struct slice tag,
			    const char *why)
{
	imap_begin_untagged(&session->out, IMAP_NO);
	buf_add_str(&session->out, "[NOUPDATE ");
	imap_write_string(&session->out, false, tag);
	buf_add_str(&session->out, "] ");
	imap_end_text(&session->out, why);
}

/* Position 0 leaves it to the client to keep mailbox order. */
static void write_unordered(struct imap_session *session,
			    const struct context *context,
			    const struct uidset *uids)
{
	struct uidset numbers = { 0 };

	if (!context->head.uid)
		imap_seqs_of_uids(uids, &session->mailbox.view->uids, &numbers);
	buf_add_str(&session->out, "0 ");
	uidset_format(context->head.uid ? uids : &numbers, &session->out);
	uidset_fini(&numbers);
}

/* Each run of `uids` in the ordered results, with its position. */
static void write_ordered(struct imap_session *session,
			  const struct context *context,
			  const struct uidset *uids, bool removes)
{
	size_t count = (size_t)uidset_size(&context->matches);
	struct imap_ordered list = {
		.result = { .uids = context->sorted, .count = count },
		.view = context->head.uid ? NULL : session->mailbox.view,
	};
	size_t written = 0;

	session_spend(session, RESULT_COST * count);
	for (size_t at = 0; at < count; at++) {
		struct imap_window run = { at, at };

		while (at < count && uidset_has(uids, context->sorted[at]))
			run.end = ++at;
		if (run.begin == run.end)
			continue;
		buf_printf(&session->out, "%s%zu ", written ? " " : "",
			   run.begin + 1 - (removes ? written : 0));
		imap_write_ordered_set(&session->out, &list, run);
		written += run.end - run.begin;
	}
}

/* `uids` are among the matches: before a removal, or after an addition. */
static void write_update(struct imap_session *session,
			 const struct context *context,
			 const struct uidset *uids, bool removes)
{
	if (uids->count == 0)
		return;
	imap_begin_esearch(&session->out, &context->head);
	buf_add_str(&session->out, removes ? " REMOVEFROM (" : " ADDTO (");
	if (context->sorted)
		write_ordered(session, context, uids, removes);
	else
		write_unordered(session, context, uids);
	buf_add_octet(&session->out, ')');
	imap_end_data(&session->out);
}

/* Removes those of `uids` that are among the results. */
static void remove_from(struct imap_session *session, struct context *context,
			const struct uidset *uids)
{
	size_t count = (size_t)uidset_size(&context->matches);
	struct uidset removed = { 0 };
	size_t kept = 0;

	uidset_copy(&removed, uids);
	uidset_intersect(&removed, &context->matches);
	write_update(session, context, &removed, true);
	for (size_t i = 0; context->sorted && removed.count && i < count; i++)
		if (!uidset_has(&removed, context->sorted[i]))
			context->sorted[kept++] = context->sorted[i];
	uidset_remove_set(&context->matches, &removed);
	uidset_fini(&removed);
}

static void set_sorted(struct context *context,
		       const struct sort_result *result)
{
	size_t size = result->count * sizeof(*result->uids);

	context->sorted = mem_realloc(context->sorted, size + 1);
	if (size > 0)
		memcpy(context->sorted, result->uids, size);
}

/* ---- after the changes were reported ---- */

static void refresh(struct imap_session *session);

static void next_context(struct imap_session *session, enum err err)
{
	struct session_contexts *all = session->mailbox.contexts;
	struct context *context = all->list[all->at];

	arena_fini(&session->slice_arena);
	uidset_fini(&all->added);
	uidset_fini(&all->grown);
	if (!err)
		uidset_fini(&context->pending);
	if (err == ERR_LIMIT) {
		write_no_update(session, context->head.tag,
				"the result has grown too large to update");
		drop(all, all->at);
	} else {
		all->at++;
	}
	refresh(session);
}

/* The result lacks messages that were expunged since the view was made. */
static void remove_missing(struct imap_session *session,
			   struct context *context,
			   const struct sort_result *result)
{
	struct session_contexts *all = session->mailbox.contexts;
	struct uidset present = { 0 };

	sort_uids_to_set(result->uids, result->count, &present);
	uidset_remove_set(&all->grown, &present);
	remove_from(session, context, &all->grown);
	uidset_intersect(&all->added, &present);
	uidset_fini(&present);
}

static void sorted(struct imap_session *session)
{
	struct session_contexts *all = session->mailbox.contexts;
	struct context *context = all->list[all->at];
	const struct imap_ask_sort *answer = &session->ask.sort;

	if (!answer->ask.err) {
		if (answer->result.count < uidset_size(&all->grown))
			remove_missing(session, context, &answer->result);
		uidset_add_set(&context->matches, &all->added);
		set_sorted(context, &answer->result);
		write_update(session, context, &all->added, false);
	}
	next_context(session, answer->ask.err);
}

static void ask_sort(struct imap_session *session, struct context *context)
{
	struct session_contexts *all = session->mailbox.contexts;

	uidset_copy(&all->grown, &context->matches);
	uidset_add_set(&all->grown, &all->added);
	session_ask_new(session, IMAP_ASK_SORT);
	session->ask.head.arena = &session->slice_arena;
	session->ask.sort.mailbox_id = session->mailbox.id;
	session->ask.sort.order = context->order;
	session->ask.sort.uids = &all->grown;
	session_ask(session, sorted);
}

static void add_matches(struct imap_session *session)
{
	struct session_contexts *all = session->mailbox.contexts;
	struct context *context = all->list[all->at];

	if (context->sorted && all->added.count > 0) {
		ask_sort(session, context);
		return;
	}
	uidset_add_set(&context->matches, &all->added);
	write_update(session, context, &all->added, false);
	next_context(session, ERR_NONE);
}

static void searched(struct imap_session *session)
{
	struct session_contexts *all = session->mailbox.contexts;
	struct context *context = all->list[all->at];
	struct imap_ask_search *answer = &session->ask.search;
	struct uidset arrived = { 0 };

	all->added = answer->matches;
	answer->matches = (struct uidset){ 0 };
	if (answer->ask.err) {
		next_context(session, answer->ask.err);
		return;
	}
	uidset_intersect(&all->added, &context->pending);
	uidset_remove_set(&context->pending, &all->added);
	remove_from(session, context, &context->pending);
	uidset_remove_set(&all->added, &context->matches);
	uidset_copy(&context->pending, &all->added);
	if (context->item_count > 0) {
		uidset_copy(&arrived, &all->added);
		uidset_intersect(&arrived, &session->report.arrived);
	}
	session_fetch_unasked(session, context->items, context->item_count,
			      &arrived, add_matches);
}

static void refresh(struct imap_session *session)
{
	struct session_contexts *all = session->mailbox.contexts;
	struct imap_view *view = session->mailbox.view;

	for (; all->at < all->count; all->at++) {
		struct context *context = all->list[all->at];

		uidset_intersect(&context->pending, &view->uids);
		if (context->pending.count == 0)
			continue;
		if (session_wait_output(session, refresh))
			return;
		arena_clear(&context->bound);
		imap_search_advance(
			context->program, &context->bound,
			&(struct imap_search_bind){
				.view = &view->uids,
				.now_s = session->port->now_s(session->port),
				.recent = &session->mailbox.recent });
		session_ask_new(session, IMAP_ASK_SEARCH);
		session->ask.head.arena = &session->slice_arena;
		session->ask.search.program = context->program;
		session->ask.search.view = view;
		session->ask.search.uids = &context->pending;
		session_ask(session, searched);
		return;
	}
	all->then(session);
}

static void run_step(struct imap_session *session, session_resume *step,
		     session_resume *then)
{
	struct session_contexts *all = session->mailbox.contexts;

	if (!all) {
		then(session);
		return;
	}
	all->at = 0;
	all->then = then;
	step(session);
}

void session_contexts_refresh(struct imap_session *session,
			      session_resume *then)
{
	run_step(session, refresh, then);
}

/* ---- before expunges are reported ---- */

static void add_last(struct uidset *set, const struct uidset *from)
{
	if (from->count > 0)
		uidset_add(set, from->ranges[from->count - 1].last,
			   from->ranges[from->count - 1].last);
}

static void note_changes(struct imap_session *session, struct context *context)
{
	const struct imap_ask_sync *sync = &session->sync;
	const struct uidset *before = &session->mailbox.view->uids;
	const struct uidset *now = &session->report.now->uids;
	struct uidset changed = { 0 };

	for (size_t i = 0; i < sync->changed_count; i++)
		uidset_add(&changed, sync->changed[i].uid,
			   sync->changed[i].uid);
	uidset_add_set(&context->pending, &changed);
	uidset_add_set(&context->pending, &sync->changed_uids);
	uidset_copy(&changed, now);
	if (!imap_search_has_age(context->program))
		uidset_remove_set(&changed, before);
	if (imap_search_has_last_uid(context->program) &&
	    !uidset_eq(before, now)) {
		add_last(&changed, before);
		add_last(&changed, now);
	}
	uidset_add_set(&context->pending, &changed);
	uidset_fini(&changed);
}

static void expunge(struct imap_session *session)
{
	struct session_contexts *all = session->mailbox.contexts;

	for (; all->at < all->count; all->at++) {
		if (session_wait_output(session, expunge))
			return;
		note_changes(session, all->list[all->at]);
		remove_from(session, all->list[all->at], &session->report.gone);
	}
	all->then(session);
}

void session_contexts_expunge(struct imap_session *session,
			      session_resume *then)
{
	run_step(session, expunge, then);
}

/* ---- commands ---- */

/* SIZE_MAX: no context has the tag. */
static size_t find(const struct imap_session *session, struct slice tag)
{
	const struct session_contexts *all = session->mailbox.contexts;

	for (size_t i = 0; all && i < all->count; i++)
		if (slice_eq(all->list[i]->head.tag, tag))
			return i;
	return SIZE_MAX;
}

bool session_context_exists(const struct imap_session *session,
			    struct slice tag)
{
	return find(session, tag) != SIZE_MAX;
}

/* The command's program ends with its arena, so the context parses its own. */
static bool copy_program(struct imap_session *session, struct context *context)
{
	const struct imap_search_text *text = &session->command->search.text;
	struct imap_search_text copy = {
		.charset = arena_slice(&context->arena, text->charset),
		.keys = arena_slice(&context->arena, text->keys),
	};

	return !imap_search_parse(&copy, &context->arena, &context->program) &&
	       !session_search_bind(session, context->program, &context->arena);
}

/* The same for the fetch items of RFC 5465 section 7. */
static bool copy_items(struct imap_session *session, struct context *context)
{
	struct slice text = arena_slice(&context->arena,
					session->command->search.update_items);
	struct imap_scan scan = { .pos = text.data,
				  .end = text.data + text.len,
				  .arena = &context->arena };

	return text.len == 0 || imap_grammar_fetch_items(&scan, &context->items,
							 &context->item_count);
}

void session_context_add(struct imap_session *session,
			 const struct imap_esearch *head)
{
	const struct session_results *results = &session->results;
	struct session_contexts *all = session->mailbox.contexts;
	struct context *context;

	if (session_search_has_threads(session)) {
		write_no_update(session, head->tag,
				"a search for THREADID is not updated");
		return;
	}
	context = mem_zalloc(1, sizeof(*context));
	if (!all)
		all = session->mailbox.contexts = mem_zalloc(1, sizeof(*all));
	if (all->count == CONTEXTS_MAX || !copy_program(session, context) ||
	    !copy_items(session, context)) {
		write_no_update(session, head->tag,
				"too many results are being updated");
		context_free(context);
		return;
	}
	all->list[all->count++] = context;
	context->head = (struct imap_esearch){
		.tag = arena_slice(&context->arena, head->tag),
		.uid = head->uid,
		.mailbox = arena_slice(&context->arena, head->mailbox),
		.utf8 = head->utf8,
		.uidvalidity = head->uidvalidity,
	};
	context->order = session->command->search.order;
	uidset_copy(&context->matches, &results->matches);
	if (context->order.method != SORT_UNSORTED)
		set_sorted(context, &results->sorted);
}

void session_run_cancelupdate(struct imap_session *session)
{
	const struct imap_cancel *args = &session->command->cancel;

	for (size_t i = 0; i < args->count; i++) {
		if (!session_context_exists(session, args->tags[i])) {
			session_no(session, IMAP_CODE_NONE,
				   "no result with this tag is being updated");
			return;
		}
	}
	for (size_t i = 0; i < args->count; i++)
		if (session_context_exists(session, args->tags[i]))
			drop(session->mailbox.contexts,
			     find(session, args->tags[i]));
	session_ok(session);
}
