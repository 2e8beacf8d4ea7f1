/*
 * LIST, LSUB, XLIST and STATUS (RFC 9051 sections 6.3.9, 6.3.11; RFC 5258,
 * 5819, 8440, 9590).
 *
 * LIST: ask for names, slice by slice -> the walk tells which -> with RETURN
 * (STATUS) or (METADATA) for each one: its line, then an ask -> done
 *
 * The counts are requested ahead, for IMAP_STATUSES_MAX names at a time. A name
 * for which that fails gets a STATUS of its own, unless it is unavailable.
 */
#include "base/mem.h"
#include "imap/batch/batch.h"
#include "imap/list_match.h"
#include "imap/session/session_internal.h"

/* ---- STATUS ---- */

static void write_status(struct imap_session *session, struct slice name,
			 uint32_t items, const struct imap_ask_status *answer)
{
	struct imap_status_line line = {
		.items = items,
		.name = name,
		.messages = answer->messages,
		.recent = items & IMAP_STATUS_RECENT
				  ? session_count_recent(session, answer)
				  : 0,
		.unseen = answer->unseen,
		.deleted = answer->deleted,
		.size = answer->size,
		.deleted_storage = answer->deleted_size,
		.highestmodseq = answer->highestmodseq,
		.uidnext = answer->uidnext,
		.uidvalidity = answer->uidvalidity,
		.append_limit = session->config->append_limit,
		.mailbox_id = answer->mailbox_id,
	};

	imap_write_status(&session->out, session_utf8(session), &line);
}

static void ask_status(struct imap_session *session, struct slice name,
		       uint32_t items, session_resume *resume)
{
	session_ask_new(session, IMAP_ASK_STATUS);
	session->ask.status.name = name;
	session->ask.status.items = items;
	batch_ask_status(session, resume);
}

static void status_answered(struct imap_session *session)
{
	const struct imap_status *args = &session->command->status;

	if (session->ask.head.err) {
		session_err(session, session->ask.head.err, false);
		return;
	}
	if (args->items & IMAP_STATUS_HIGHESTMODSEQ)
		session_enable_condstore(session);
	write_status(session, args->mailbox.name, args->items,
		     &session->ask.status);
	session_ok(session);
}

void session_run_status(struct imap_session *session)
{
	const struct imap_status *args = &session->command->status;

	if (!args->mailbox.valid)
		session_err(session, ERR_NOTFOUND, false);
	else
		ask_status(session, args->mailbox.name, args->items,
			   status_answered);
}

/* ---- LIST ---- */

/*
 * A listed name and what is still to be written of it; in the arena. Its STATUS
 * and METADATA come before the next LIST line, since clients such as go-imap
 * attach them only to the last one.
 */
struct list_status {
	struct imap_list_line line;
	uint32_t rights;
	uint32_t due; /* enum imap_list_return */
	bool written;
	bool batched;                         /* it was part of a STATUSES */
	const struct imap_ask_status *counts; /* from that, or NULL */
	struct list_status *next;
};

#define RETURNS_ASKED (IMAP_LIST_RETURN_STATUS | IMAP_LIST_RETURN_METADATA)

static const struct imap_list *args_of(const struct imap_session *session)
{
	return session->list_args;
}

/* A GETMETADATA with a pattern is a LIST without the LIST responses. */
static bool is_getmetadata(const struct imap_session *session)
{
	return session->command->kind == IMAP_GETMETADATA;
}

static void add_foreign_status(struct imap_session *session, struct slice name)
{
	struct imap_pass_name *status =
		ARENA_NEW(&session->arena, struct imap_pass_name);

	status->name = arena_slice(&session->arena, name);
	status->next = session->foreign_statuses;
	session->foreign_statuses = status;
}

static void tell_later(struct imap_session *session,
		       const struct list_status *listed)
{
	struct list_status *status =
		ARENA_NEW(&session->arena, struct list_status);

	*status = *listed;
	status->line.name = arena_slice(&session->arena, listed->line.name);
	*session->list_status_end = status;
	session->list_status_end = &status->next;
}

static void write_listed(struct imap_session *session,
			 struct list_status *listed)
{
	imap_write_list(&session->out, session_utf8(session), &listed->line);
	if (listed->due & IMAP_LIST_RETURN_MYRIGHTS)
		imap_write_myrights(&session->out, session_utf8(session),
				    listed->line.name, listed->rights);
	listed->written = true;
}

/* False for a name that is listed only because of those below it. */
static bool is_selected(const struct imap_list *args,
			const struct imap_list_entry *entry)
{
	return entry->exists &&
	       (entry->subscribed || !(args->select & IMAP_LIST_SUBSCRIBED));
}

static void told(void *arg, const struct imap_list_entry *entry,
		 const struct imap_list_line *line)
{
	struct imap_session *session = arg;
	const struct imap_list *args = args_of(session);
	struct list_status listed = { .line = *line, .rights = entry->rights };

	listed.written = is_getmetadata(session);
	listed.line.xlist = session->command->kind == IMAP_XLIST;
	session->list_exists |= entry->exists;
	if (session->list_stale && (line->attrs & IMAP_ATTR_NONEXISTENT))
		listed.line.attrs ^= IMAP_ATTR_NONEXISTENT | IMAP_ATTR_NOSELECT;
	if (is_selected(args, entry))
		listed.due = args->returns & (IMAP_LIST_RETURN_MYRIGHTS |
					      IMAP_LIST_RETURN_METADATA);
	if ((args->returns & IMAP_LIST_RETURN_STATUS) && entry->exists &&
	    entry->selectable && entry->readable) {
		if (entry->foreign)
			add_foreign_status(session, entry->name);
		else
			listed.due |= IMAP_LIST_RETURN_STATUS;
	}
	if (args->returns & RETURNS_ASKED)
		tell_later(session, &listed);
	else
		write_listed(session, &listed);
}

static void next_status(struct imap_session *session);

/* A mailbox that went meanwhile has no such line (RFC 5819 section 2). */
/* LIST ends with OK even so (RFC 5819 section 2), after one warning. */
static void warn_if_unavailable(struct imap_session *session, enum err err)
{
	if (err != ERR_UNAVAILABLE || session->list_warned)
		return;
	session->list_warned = true;
	buf_add_str(&session->out,
		    "* NO [UNAVAILABLE] The status or metadata of "
		    "some mailboxes is left out\r\n");
}

static void list_status_answered(struct imap_session *session)
{
	struct list_status *status = session->list_status;

	warn_if_unavailable(session, session->ask.head.err);
	if (!session->ask.head.err)
		write_status(session, status->line.name,
			     args_of(session)->status, &session->ask.status);
	status->due &= ~(uint32_t)IMAP_LIST_RETURN_STATUS;
	next_status(session);
}

static void statuses_answered(struct imap_session *session)
{
	const struct imap_ask_statuses *answer = &session->ask.statuses;
	struct list_status *status = session->list_status;

	for (size_t i = 0; i < answer->count; status = status->next) {
		enum err err = answer->ask.err ? answer->ask.err
					       : answer->entries[i].ask.err;

		if (!(status->due & IMAP_LIST_RETURN_STATUS))
			continue;
		status->batched = true;
		warn_if_unavailable(session, err);
		if (err == ERR_UNAVAILABLE)
			status->due &= ~(uint32_t)IMAP_LIST_RETURN_STATUS;
		else if (!err)
			status->counts = &answer->entries[i];
		i++;
	}
	/* Names of many mail groups: do not prepare more than the port takes.
	 */
	session->statuses_taken = answer->count;
	next_status(session);
}

/* The counts of the previous batch have all been written. */
static void ask_statuses(struct imap_session *session)
{
	struct imap_ask_statuses *ask = &session->ask.statuses;
	size_t max = 8 * session->statuses_taken;

	if (max == 0 || max > IMAP_STATUSES_MAX)
		max = IMAP_STATUSES_MAX;
	arena_clear(&session->statuses_arena);
	session_ask_new(session, IMAP_ASK_STATUSES);
	ask->ask.arena = &session->statuses_arena;
	ask->entries = arena_alloc(ask->ask.arena, max * sizeof(*ask->entries));
	for (const struct list_status *status = session->list_status;
	     status && ask->count < max; status = status->next) {
		if (!(status->due & IMAP_LIST_RETURN_STATUS))
			continue;
		ask->entries[ask->count++] = (struct imap_ask_status){
			.ask = { .kind = IMAP_ASK_STATUS,
				 .arena = ask->ask.arena },
			.name = status->line.name,
			.items = args_of(session)->status,
		};
	}
	session_ask(session, statuses_answered);
}

/* False: the counts were requested, and next_status continues later. */
static bool write_counts(struct imap_session *session,
			 const struct list_status *status)
{
	uint32_t items = args_of(session)->status;

	if (status->counts)
		write_status(session, status->line.name, items, status->counts);
	else if (status->batched)
		ask_status(session, status->line.name, items,
			   list_status_answered);
	else
		ask_statuses(session);
	return !session->asking;
}

static void metadata_answered(struct imap_session *session)
{
	warn_if_unavailable(session, session->ask.head.err);
	if (!session->ask.head.err) {
		size_t longest = session_write_metadata(
			session, &args_of(session)->metadata);

		session->list_found = true;
		if (longest > session->list_longest)
			session->list_longest = longest;
	}
	session->list_status->due &= ~(uint32_t)IMAP_LIST_RETURN_METADATA;
	next_status(session);
}

static void ask_metadata(struct imap_session *session, struct slice name)
{
	arena_clear(&session->slice_arena);
	session_ask_new(session, IMAP_ASK_GET_METADATA);
	session->ask.head.arena = &session->slice_arena;
	session->ask.get_metadata.name = name;
	session->ask.get_metadata.listed = true;
	session_ask(session, metadata_answered);
}

void session_warn_of_old_names(struct imap_session *session)
{
	buf_add_str(&session->out, "* NO [UNAVAILABLE] The list of mailboxes "
				   "may be out of date\r\n");
}

/* Old names are better than none, but do not show that one is missing. */
static void finish_stale(struct imap_session *session)
{
	if (!session->list_exists &&
	    imap_list_walk_is_exact(session->list_walk)) {
		session_err(session, ERR_UNAVAILABLE, false);
		return;
	}
	session_warn_of_old_names(session);
	session_ok(session);
}

static void finish(struct imap_session *session)
{
	if (!is_getmetadata(session) && session->list_stale)
		finish_stale(session);
	else if (!is_getmetadata(session))
		session_ok(session);
	else if (session->list_warned ||
		 (session->list_stale && !session->list_found))
		session_err(session, ERR_UNAVAILABLE, false);
	else if (!session->list_found)
		session_err(session, ERR_NOTFOUND, false);
	else
		session_end_getmetadata(session, session->list_longest);
}

static void next_status(struct imap_session *session)
{
	struct list_status *status;

	for (; (status = session->list_status);
	     session->list_status = status->next) {
		if (session_wait_output(session, next_status))
			return;
		if (!status->written)
			write_listed(session, status);
		if (status->due & IMAP_LIST_RETURN_METADATA) {
			ask_metadata(session, status->line.name);
			return;
		}
		if ((status->due & IMAP_LIST_RETURN_STATUS) &&
		    !write_counts(session, status))
			return;
	}
	if (!session_wait_output(session, next_status) &&
	    !session_pass_statuses(session))
		finish(session);
}

static void ask_names(struct imap_session *session);

static void names_answered(struct imap_session *session)
{
	const struct imap_ask_list *answer = &session->ask.list;

	if (answer->ask.err) {
		session_err(session, answer->ask.err, false);
		return;
	}
	session->list_stale |= answer->stale;
	for (size_t i = 0; i < answer->count; i++)
		imap_list_walk_add(session->list_walk, &answer->entries[i]);
	if (answer->more && answer->count) {
		buf_set(&session->list_after,
			answer->entries[answer->count - 1].name);
		ask_names(session);
		return;
	}
	imap_list_walk_end(session->list_walk);
	next_status(session);
}

static void ask_names(struct imap_session *session)
{
	if (session_wait_output(session, ask_names))
		return;
	arena_clear(&session->slice_arena);
	session_ask_new(session, IMAP_ASK_LIST);
	session->ask.head.arena = &session->slice_arena;
	session->ask.list.prefix = imap_list_walk_prefix(session->list_walk);
	session->ask.list.exact = imap_list_walk_is_exact(session->list_walk);
	session->ask.list.depth = imap_list_walk_depth(session->list_walk);
	session->ask.list.after = buf_slice(&session->list_after);
	session_ask(session, names_answered);
}

/* LIST "" "": only the separator is wanted (RFC 9051 section 6.3.9). */
static bool asks_for_separator(const struct imap_session *session)
{
	const struct imap_list *args = args_of(session);

	return session->command->kind != IMAP_LSUB && !args->extended &&
	       args->pattern_count == 1 && args->patterns[0].raw.len == 0;
}

static void tell_separator(struct imap_session *session)
{
	struct imap_list_line line = {
		.attrs = IMAP_ATTR_NOSELECT,
		.xlist = session->command->kind == IMAP_XLIST,
		.separator = session->config->separator,
	};

	imap_write_list(&session->out, session_utf8(session), &line);
	session_ok(session);
}

/*
 * Bytes of all patterns of one LIST, each with the reference before it. Their
 * automata take 32 times as much, and each name runs through all of them.
 */
#define LIST_PATTERN_BYTES_MAX (64 * 1024)

static bool has_too_many_patterns(const struct imap_list *args)
{
	size_t bytes = 0;

	for (size_t i = 0; i < args->pattern_count; i++)
		bytes += args->reference.name.len + args->patterns[i].name.len;
	return args->pattern_count > 1 && bytes > LIST_PATTERN_BYTES_MAX;
}

static void run_list(struct imap_session *session, const struct imap_list *args)
{
	bool lsub = session->command->kind == IMAP_LSUB;

	session->list_args = args;
	if (asks_for_separator(session)) {
		tell_separator(session);
		return;
	}
	if (has_too_many_patterns(args_of(session))) {
		session_no(session, IMAP_CODE_LIMIT,
			   "the patterns have more than 65536 bytes");
		return;
	}
	if ((args_of(session)->returns & IMAP_LIST_RETURN_METADATA) &&
	    session_refuse_withheld(session, "METADATA"))
		return;
	session->list_status = NULL;
	session->statuses_taken = 0;
	session->list_stale = false;
	session->list_exists = false;
	session->list_warned = false;
	session->list_found = false;
	session->list_longest = 0;
	session->list_status_end = &session->list_status;
	if (args_of(session)->status & IMAP_STATUS_HIGHESTMODSEQ)
		session_enable_condstore(session);
	session->list_walk =
		imap_list_walk_new(args_of(session), lsub,
				   session->config->separator, told, session);
	ask_names(session);
}

void session_run_list(struct imap_session *session)
{
	run_list(session, &session->command->list);
}

void session_list_metadata(struct imap_session *session)
{
	struct imap_list *args = ARENA_NEW(&session->arena, struct imap_list);

	args->extended = true;
	args->returns = IMAP_LIST_RETURN_METADATA;
	args->metadata = session->command->metadata;
	args->reference.valid = true;
	args->patterns = &args->metadata.mailbox;
	args->pattern_count = 1;
	run_list(session, args);
}
