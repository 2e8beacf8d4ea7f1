/*
 * ESEARCH (RFC 7377): a search in several mailboxes.
 *
 * LIST, if a source needs it -> the names -> SEARCH_IN for each -> the selected
 * mailbox, if it is among them
 *
 * The selected mailbox is searched like any SEARCH does, so that sequence
 * numbers, "$" and UPDATE refer to the session's view.
 */
#include <stdlib.h>

#include "base/compare.h"
#include "imap/session/session_internal.h"
#include "imap/sort/mailbox_filter.h"
#include "imap/sort/search_limits.h"

/* For session_spend: comparing a mailbox's name with one of a source. */
#define NAME_COST 16

/* In the command's arena. */
struct session_multisearch {
	struct slice *names; /* room for MULTISEARCH_MAILBOXES_MAX */
	size_t count;
	size_t next;
	struct slice selected; /* its name, if it is to be searched */
	struct slice prefix;   /* of all names that LIST must find */
	bool lists;
	bool only_subscribed;
};

static const struct imap_search_args *args_of(const struct imap_session *s)
{
	return &s->command->search;
}

/* ---- searching ---- */

void session_multisearch_ask(struct imap_session *session,
			     const struct uidset *within,
			     session_resume *resume)
{
	struct imap_ask_search *ask = &session->ask.search;

	arena_clear(&session->slice_arena);
	session_ask_new(session, IMAP_ASK_SEARCH_IN);
	ask->ask.arena = &session->slice_arena;
	ask->name = session->results.mailbox;
	ask->text = args_of(session)->text;
	ask->now_s = session->port->now_s(session->port);
	ask->within = within;
	if (session->results.program) {
		ask->text = session->results.text;
		ask->ask.by_id = session->results.mailbox_id;
		ask->within = within ? within : &session->results.known;
	}
	ask->except_id = session->mailbox.open ? session->mailbox.id : 0;
	session_ask(session, resume);
}

/* RFC 7377 section 2.2: what is missing or not readable is passed over. */
static void pass_over(struct imap_session *session, enum err err)
{
	if (err && err != ERR_NOTFOUND && err != ERR_DENIED && err != ERR_GONE)
		session_read_err(session, err);
	else
		session_multisearch_next(session);
}

static void searched(struct imap_session *session)
{
	struct imap_ask_search *answer = &session->ask.search;
	enum err err = answer->ask.err;

	if (!err && answer->matches.count > 0) {
		session->results.uidvalidity = answer->uidvalidity;
		session_search_found(session);
		return;
	}
	uidset_fini(&answer->matches);
	if (answer->excepted)
		session->multisearch->selected = session->results.mailbox;
	pass_over(session, err);
}

static void threads_found(struct imap_session *session)
{
	enum err err = session_search_take_threads(session);

	if (err)
		pass_over(session, err);
	else
		session_multisearch_ask(session, NULL, searched);
}

void session_multisearch_next(struct imap_session *session)
{
	struct session_multisearch *multi = session->multisearch;
	struct session_results *results = &session->results;

	if (session_wait_output(session, session_multisearch_next))
		return;
	session_search_free(session);
	if (multi->next < multi->count) {
		results->mailbox = multi->names[multi->next++];
		results->elsewhere = true;
		if (session_search_has_threads(session))
			session_search_ask_threads(session, threads_found);
		else
			session_multisearch_ask(session, NULL, searched);
	} else if (multi->selected.len > 0) {
		results->mailbox = multi->selected;
		results->uidvalidity = session->mailbox.uidvalidity;
		session_search_selected(session);
	} else {
		session_ok(session);
	}
}

/* ---- names ---- */

static void names_complete(struct imap_session *session)
{
	struct session_multisearch *multi = session->multisearch;
	size_t count = 0;

	qsort(multi->names, multi->count, sizeof(*multi->names),
	      compare_slices);
	for (size_t i = 0; i < multi->count; i++)
		if (i == 0 || !slice_eq(multi->names[i], multi->names[i - 1]))
			multi->names[count++] = multi->names[i];
	multi->count = count;
	session_multisearch_next(session);
}

static bool is_wanted(struct imap_session *session,
		      const struct imap_list_entry *entry)
{
	const struct imap_search_args *args = args_of(session);

	if (!entry->exists || !entry->selectable || !entry->readable)
		return false;
	for (size_t i = 0; i < args->source_count; i++) {
		const struct imap_filter *source = &args->sources[i];

		session_spend(session, NAME_COST * (source->count + 1));
		if (imap_filter_matches(source, session->config, entry->name,
					entry->subscribed))
			return true;
	}
	return false;
}

static void ask_names(struct imap_session *session);

/* A yield keeps session->ask, so multi->next can walk the answer. */
static void take_names(struct imap_session *session)
{
	struct session_multisearch *multi = session->multisearch;
	const struct imap_ask_list *answer = &session->ask.list;

	for (; multi->next < answer->count; multi->next++) {
		const struct imap_list_entry *entry =
			&answer->entries[multi->next];

		if (session_wait_output(session, take_names))
			return;
		if (!is_wanted(session, entry))
			continue;
		if (multi->count == MULTISEARCH_MAILBOXES_MAX) {
			session_no(session, IMAP_CODE_LIMIT,
				   "too many mailboxes for one search");
			return;
		}
		multi->names[multi->count++] =
			arena_slice(&session->arena, entry->name);
	}
	multi->next = 0;
	if (!answer->more || answer->count == 0) {
		names_complete(session);
		return;
	}
	buf_set(&session->list_after, answer->entries[answer->count - 1].name);
	ask_names(session);
}

static void names_answered(struct imap_session *session)
{
	if (session->ask.head.err) {
		session_err(session, session->ask.head.err, false);
		return;
	}
	if (session->ask.list.stale)
		session_warn_of_old_names(session);
	take_names(session);
}

static void ask_names(struct imap_session *session)
{
	arena_clear(&session->slice_arena);
	session_ask_new(session, IMAP_ASK_LIST);
	session->ask.head.arena = &session->slice_arena;
	session->ask.list.prefix = session->multisearch->prefix;
	session->ask.list.subscribed_only =
		session->multisearch->only_subscribed;
	session->ask.list.after = buf_slice(&session->list_after);
	session_ask(session, names_answered);
}

/* LIST is to find the names that begin with `prefix`, too. */
static void widen(struct session_multisearch *multi, struct slice prefix,
		  bool only_subscribed)
{
	if (slice_has_prefix_nocase(prefix, SLICE_LIT("INBOX")) &&
	    !slice_has_prefix(prefix, SLICE_LIT("INBOX")))
		prefix = SLICE_NONE;
	if (!multi->lists) {
		multi->prefix = prefix;
		multi->only_subscribed = only_subscribed;
	} else if (!slice_has_prefix(prefix, multi->prefix)) {
		multi->prefix = SLICE_NONE;
	}
	multi->only_subscribed &= only_subscribed;
	multi->lists = true;
}

static void add_source(struct imap_session *session,
		       const struct imap_filter *source)
{
	struct session_multisearch *multi = session->multisearch;
	enum imap_filter_kind kind = source->kind;

	if (kind == IMAP_FILTER_SELECTED)
		multi->selected = buf_slice(&session->mailbox.name);
	else if (kind < IMAP_FILTER_SUBTREE)
		widen(multi, SLICE_NONE, kind == IMAP_FILTER_SUBSCRIBED);
	/* A mailbox that is named needs no lookup right. */
	for (size_t i = 0; i < source->count; i++) {
		multi->names[multi->count++] = source->names[i];
		if (kind != IMAP_FILTER_MAILBOXES)
			widen(multi, source->names[i], false);
	}
}

/* ---- the command ---- */

/* RFC 7377 section 2.2; NULL: it is valid. */
static const char *why_bad(const struct imap_session *session)
{
	const struct imap_search_args *args = args_of(session);
	size_t selected = 0;

	for (size_t i = 0; i < args->source_count; i++)
		selected += args->sources[i].kind == IMAP_FILTER_SELECTED;
	if (session->state != IMAP_STATE_SELECTED &&
	    (selected > 0 || (args->returns & IMAP_SEARCH_UPDATE)))
		return "no mailbox is selected";
	if ((args->returns & IMAP_SEARCH_SAVE) && selected < args->source_count)
		return "SAVE is only for the selected mailbox";
	return NULL;
}

void session_run_esearch(struct imap_session *session)
{
	const struct imap_search_args *args = args_of(session);
	struct session_multisearch *multi;
	struct imap_port *port = session->port;

	if (why_bad(session)) {
		session_bad(session, why_bad(session));
		return;
	}
	if (session_pass_is_selected(session) ||
	    (port->withholds && port->withholds(port, "MULTISEARCH"))) {
		session_no(session, IMAP_CODE_CANNOT,
			   "ESEARCH is not available while mailboxes are on "
			   "other servers");
		return;
	}
	if (!session_search_check(session))
		return;
	multi = ARENA_NEW(&session->arena, struct session_multisearch);
	multi->names =
		arena_alloc(&session->arena,
			    MULTISEARCH_MAILBOXES_MAX * sizeof(*multi->names));
	session->multisearch = multi;
	for (size_t i = 0; i < args->source_count; i++)
		add_source(session, &args->sources[i]);
	if (multi->lists)
		ask_names(session);
	else
		names_complete(session);
}
