/*
 * THREADID in FETCH and in searches (RFC 8474).
 *
 * A search asks for the messages of its threads in each mailbox, and runs with
 * UID keys in their place. A THREADID key that is left matches nothing.
 */
#include <stdlib.h>

#include "base/compare.h"
#include "imap/object_id.h"
#include "imap/search_program.h"
#include "imap/session/session_fetch.h"

/* ---- FETCH ---- */

void fetch_ask_thread_ids(struct imap_session *session, session_resume *resume)
{
	struct session_fetch *fetch = session->fetch;

	uidset_clear(&fetch->asked);
	for (size_t i = 0; i < fetch->row_count; i++)
		uidset_add(&fetch->asked, fetch->rows[i].uid,
			   fetch->rows[i].uid);
	session_ask_new(session, IMAP_ASK_THREAD_IDS);
	session->ask.head.arena = &fetch->rows_arena;
	session->ask.thread_ids.uids = &fetch->asked;
	session_ask(session, resume);
}

/* The rows may be those of a batch, so they are copied. */
void fetch_take_thread_ids(struct imap_session *session)
{
	const struct imap_ask_thread_ids *answer = &session->ask.thread_ids;
	struct session_fetch *fetch = session->fetch;
	struct imap_row *rows;
	size_t count = 0;

	fetch->wants_threads = answer->indexed;
	if (!answer->indexed)
		return;
	rows = arena_zalloc(&fetch->rows_arena, fetch->row_count,
			    sizeof(*rows));
	for (size_t i = 0; i < fetch->row_count && count < answer->count; i++)
		if (fetch->rows[i].uid == answer->found[count].uid)
			rows[count++] = fetch->rows[i];
	fetch->found -= fetch->row_count - count;
	fetch->rows = rows;
	fetch->row_count = count;
	fetch->threads = answer->found;
}

void fetch_write_thread_id(struct imap_session *session)
{
	const struct session_fetch *fetch = session->fetch;

	if (!fetch->wants_threads) {
		buf_add_str(&session->out, "THREADID NIL");
		return;
	}
	buf_add_str(&session->out, "THREADID (");
	imap_thread_id_format(fetch->threads[fetch->row].thread, &session->out);
	buf_add_octet(&session->out, ')');
}

/* ---- searches ---- */

bool session_search_has_threads(const struct imap_session *session)
{
	return session->command->search.program->first_thread != NULL;
}

void session_search_ask_threads(struct imap_session *session,
				session_resume *resume)
{
	const struct imap_search *program = session->command->search.program;
	struct imap_ask_thread_ids *ask = &session->ask.thread_ids;
	struct session_results *results = &session->results;
	uint64_t *threads =
		arena_zalloc(&results->arena, program->keys, sizeof(*threads));

	session_ask_new(session, IMAP_ASK_THREAD_IDS);
	ask->ask.arena = &results->arena;
	if (results->elsewhere)
		ask->name = results->mailbox;
	for (const struct search_thread *key = program->first_thread; key;
	     key = key->next)
		threads[ask->thread_count++] = key->thread;
	qsort(threads, ask->thread_count, sizeof(*threads), compare_u64);
	ask->threads = threads;
	session_ask(session, resume);
}

static int by_thread(const void *a, const void *b)
{
	const struct imap_thread_id *x = a, *y = b;

	if (x->thread != y->thread)
		return x->thread < y->thread ? -1 : 1;
	return (x->uid > y->uid) - (x->uid < y->uid);
}

/* `found` is sorted by thread. */
static void add_key(const struct search_thread *key,
		    const struct imap_thread_id *found, size_t count,
		    struct buf *out)
{
	struct uidset uids = { 0 };
	size_t at = 0;

	for (size_t end = count; at < end;) {
		size_t middle = at + (end - at) / 2;

		if (found[middle].thread < key->thread)
			at = middle + 1;
		else
			end = middle;
	}
	for (; at < count && found[at].thread == key->thread; at++)
		uidset_add(&uids, found[at].uid, found[at].uid);
	if (uids.count > 0) {
		buf_add_str(out, "UID ");
		uidset_format(&uids, out);
	} else {
		buf_add_slice(out, key->text);
	}
	uidset_fini(&uids);
}

enum err session_search_take_threads(struct imap_session *session)
{
	const struct imap_ask_thread_ids *answer = &session->ask.thread_ids;
	const struct imap_search_args *args = &session->command->search;
	const struct search_thread *key = args->program->first_thread;
	struct session_results *results = &session->results;
	struct imap_thread_id *found = arena_zalloc(
		&results->arena, answer->count + 1, sizeof(*found));
	struct slice rest = args->text.keys;
	struct buf text = { 0 };

	if (answer->ask.err)
		return answer->ask.err;
	for (size_t i = 0; i < answer->count; i++)
		found[i] = answer->found[i];
	qsort(found, answer->count, sizeof(*found), by_thread);
	for (; key && text.len <= IMAP_COMMAND_MAX; key = key->next) {
		size_t before = (size_t)(key->text.data - rest.data);

		buf_add_slice(&text, slice_first(rest, before));
		add_key(key, found, answer->count, &text);
		rest = slice_from(rest, before + key->text.len);
	}
	buf_add_slice(&text, rest);
	results->text = (struct imap_search_text){
		.charset = args->text.charset,
		.keys = arena_slice(&results->arena, buf_slice(&text)),
	};
	buf_fini(&text);
	results->mailbox_id = answer->mailbox_id;
	if (!answer->indexed || answer->last_uid > 0)
		uidset_add(&results->known, 1,
			   answer->indexed ? answer->last_uid : UINT32_MAX);
	if (results->text.keys.len > IMAP_COMMAND_MAX ||
	    imap_search_parse(&results->text, &results->arena,
			      &results->program))
		return ERR_LIMIT;
	return ERR_NONE;
}
