/*
 * Email/query and Email/queryChanges (RFC 8621 sections 4.4 and 4.5).
 *
 * Both read the emails of one mailbox, or all, by date. If that is the order
 * that is wanted, they stop as soon as they have enough. One that must see
 * all emails uses a table, if it can. The results must be those of one state,
 * so a call starts again if the index changes under it.
 */
#include <stdlib.h>

#include "jmap/email/listing.h"
#include "jmap/standard/changes.h"

#define ATTEMPTS_MAX 4
#define FIRST_PAGE_MIN 32
#define TOUCHED_MAX 50000 /* emails that a /queryChanges reports */

static void note_states(struct listing *l, const struct jmap_states *states)
{
	l->has_changed |= states->epoch != l->states.epoch ||
			  states->numbers[JMAP_TYPE_EMAIL] !=
				  l->states.numbers[JMAP_TYPE_EMAIL];
}

/* ---- the scan ---- */

static bool is_first_of_thread(struct listing *l, uint64_t thread)
{
	return !l->collapses ||
	       slice_set_add(&l->threads, slice_of(&thread, sizeof(thread)));
}

static int by_key(const void *a, const void *b)
{
	const struct hit *left = a, *right = b;
	int order = slice_cmp(left->key, right->key);

	return order ? order
		     : (left->place > right->place) -
			       (left->place < right->place);
}

static void sort_hits(struct listing *l)
{
	struct hit *hits = (struct hit *)(void *)l->hits->data;
	size_t count = hit_count(l), kept = 0;

	if (count > 0)
		qsort(hits, count, sizeof(*hits), by_key);
	for (size_t i = 0; i < count; i++)
		if (is_first_of_thread(l, hits[i].thread))
			hits[kept++] = hits[i];
	l->hits->len = kept * sizeof(*hits);
}

static size_t excerpt_count(const struct listing *l)
{
	return l->excerpts->len / sizeof(struct excerpt);
}

void listing_add_excerpt(struct listing *l, const struct jmap_email_sort *sort,
			 const struct jmap_email *email)
{
	struct buf bytes = { 0 };
	struct excerpt excerpt;

	jmap_email_sort_add_excerpt(sort, email, &bytes);
	excerpt = jmap_email_excerpt(email,
				     arena_slice(l->packed, buf_slice(&bytes)));
	buf_add(l->excerpts, &excerpt, sizeof(excerpt));
	buf_fini(&bytes);
}

static void add_hit(struct listing *l, const struct jmap_email *email)
{
	struct hit hit = { .place = (uint32_t)hit_count(l),
			   .thread = email->thread };
	struct buf key = { 0 };

	if (l->sort.is_by_date && !is_first_of_thread(l, email->thread))
		return;
	memcpy(hit.id, email->id.data, sizeof(hit.id));
	if (l->sort.details & JMAP_DETAIL_STRUCTURE) {
		listing_add_excerpt(l, &l->sort, email);
	} else if (!l->sort.is_by_date) {
		jmap_email_sort_add_key(&l->sort, email, &key);
		hit.key = arena_take(l->keys, &key);
	}
	if (l->anchor.len > 0 &&
	    slice_eq(l->anchor, slice_str(jmap_email_id(email->id).text))) {
		l->anchor = SLICE_NONE;
		l->wanted += l->wanted < SIZE_MAX ? hit_count(l) + 1 : 0;
	}
	buf_add(l->hits, &hit, sizeof(hit));
}

static bool has_enough(const struct listing *l, const struct jmap_email *next)
{
	if (l->wanted == 0 && !l->has_last && l->anchor.len == 0)
		return true; /* only the counts are wanted */
	if (!l->sort.is_by_date || l->wanted == SIZE_MAX)
		return false;
	if (l->has_last)
		return l->sort.descending ? next->date_s < l->last_s
					  : next->date_s > l->last_s;
	return l->anchor.len == 0 && hit_count(l) >= l->wanted;
}

static void end_attempt(struct jmap_job *job)
{
	struct listing *l = job->state;

	if (!l->sort.is_by_date && !l->is_from_table)
		sort_hits(l);
	if (l->has_changed && ++l->attempts < ATTEMPTS_MAX) {
		job->open->is_stale = true;
		jmap_open(job, job->account, l->begin);
	} else {
		jmap_go(job, l->end);
	}
}

static bool has_too_many(const struct listing *l)
{
	return l->hits->len + arena_used(l->keys) > JMAP_QUERY_BYTES_MAX;
}

static bool take_key(void *job, size_t index, struct slice key)
{
	struct listing *l = ((struct jmap_job *)job)->state;
	struct hit *hits = (struct hit *)(void *)l->hits->data;

	if (!has_too_many(l))
		hits[hit_count(l) - excerpt_count(l) + index].key =
			arena_slice(l->keys, key);
	return true;
}

static void scan(struct jmap_job *job);

bool listing_end_excerpts(struct jmap_job *job)
{
	const struct excerpts *batch = &job->ask.excerpts.batch;
	struct listing *l = job->state;

	for (size_t i = 0; i < batch->count; i++)
		if (batch->list[i].has_failed) {
			jmap_give_up_on(job, &batch->list[i].hash);
			return false;
		}
	buf_clear(l->excerpts);
	arena_clear(l->packed);
	return true;
}

bool listing_root_of(struct jmap_job *job, const struct jmap_email *email,
		     const struct mime_part **root_r)
{
	struct listing *l = job->state;

	arena_clear(l->structure);
	if (slice_eq(email->structure, JMAP_UNPARSABLE)) {
		jmap_give_up_on(job, &email->hash);
		return false;
	}
	*root_r = jmap_email_root(email, l->structure);
	if (!*root_r)
		jmap_give_up(job, ERR_MISSING_BODY);
	return *root_r != NULL;
}

static void end_page(struct jmap_job *job)
{
	struct listing *l = job->state;

	if (!listing_end_excerpts(job))
		return;
	if (has_too_many(l))
		jmap_fail(job, "unsupportedFilter", "too many emails match it");
	else if (l->is_enough || !jmap_pages_turn(job, &l->pages, scan))
		end_attempt(job);
}

static void scan(struct jmap_job *job)
{
	struct listing *l = job->state;
	struct excerpts batch = { .kind = &jmap_sort_job,
				  .common = buf_slice(l->sort.common),
				  .result_max = JMAP_QUERY_BYTES_MAX,
				  .take = take_key };
	struct jmap_email email;

	l->is_enough = false;
	while (!l->is_enough && jmap_pages_next(&l->pages, &email)) {
		const struct mime_part *root = NULL;

		if ((l->pages.read.details & JMAP_DETAIL_STRUCTURE) &&
		    !listing_root_of(job, &email, &root))
			return;
		l->is_enough = has_enough(l, &email);
		if (!l->is_enough &&
		    jmap_email_filter_matches(&l->filter, &email, root))
			add_hit(l, &email);
	}
	note_states(l, &l->pages.states);
	batch.list = (struct excerpt *)(void *)l->excerpts->data;
	batch.count = excerpt_count(l);
	jmap_interpret(job, batch, end_page);
}

static void begin_scan(struct jmap_job *job)
{
	struct listing *l = job->state;
	const struct jmap_read read = {
		.number = l->filter.mailbox,
		.details = l->filter.details | l->sort.details,
		.descending = l->sort.descending,
	};

	jmap_pages_by_date(job, &l->pages, read,
			   l->wanted < JMAP_QUERY_MAX
				   ? 3 * l->wanted + FIRST_PAGE_MIN
				   : SIZE_MAX);
	scan(job);
}

/* ---- what the filter needs first ---- */

static void scan_threads(struct jmap_job *job)
{
	struct listing *l = job->state;
	struct jmap_email email;

	while (jmap_pages_next(&l->pages, &email))
		jmap_thread_keywords_add(&l->filter.threads, &email);
	note_states(l, &l->pages.states);
	if (jmap_pages_turn(job, &l->pages, scan_threads))
		return;
	jmap_thread_keywords_finish(&l->filter.threads);
	begin_scan(job);
}

static void scan_index(struct jmap_job *job)
{
	struct listing *l = job->state;

	if (l->filter.threads.count == 0) {
		begin_scan(job);
		return;
	}
	jmap_pages_by_date(job, &l->pages,
			   (struct jmap_read){ .details = JMAP_DETAIL_ROW },
			   SIZE_MAX);
	scan_threads(job);
}

static void search(struct jmap_job *job)
{
	struct listing *l = job->state;
	const struct jmap_open *open = job->open;

	for (; l->search < l->filter.search_count; l->search++, l->folder = 0)
		while (l->folder < open->folder_count) {
			const struct jmap_folder *folder =
				&open->folders[l->folder++];
			const struct jmap_text_search *s =
				&l->filter.searches[l->search];

			if (!(folder->rights & JMAP_MAY_READ) ||
			    (l->filter.mailbox != JMAP_ALL_MAILBOXES &&
			     l->filter.mailbox != folder->id))
				continue;
			job->ask.search =
				(struct jmap_ask_search){ job->open, folder->id,
							  s->keys, s->ids };
			jmap_ask(job, JMAP_ASK_SEARCH, search);
			return;
		}
	jmap_email_filter_prepare(&l->filter);
	if (listing_suits_table(l))
		listing_from_table(job, end_attempt, scan_index);
	else
		scan_index(job);
}

/* ---- the listing ---- */

static void reset(struct listing *l, const struct jmap_states *states)
{
	l->states = *states;
	l->has_changed = l->has_last = l->is_from_table = false;
	l->search = l->folder = 0;
	for (size_t i = 0; i < l->filter.search_count; i++)
		buf_clear(l->filter.searches[i].ids);
	buf_clear(l->filter.threads.threads);
	buf_clear(l->hits);
	arena_clear(l->keys);
	slice_set_fini(&l->threads);
}

static void free_threads(void *threads)
{
	slice_set_fini(threads);
}

static void begin_listing(struct jmap_job *job, jmap_step *begin,
			  jmap_step *end)
{
	struct listing *l = job->state = JMAP_NEW(job, struct listing);

	if (!jmap_email_filter_parse(job, &l->filter) ||
	    !jmap_email_sort_parse(job, &l->filter.threads, &l->sort))
		return;
	l->collapses = jmap_flag(job, "collapseThreads");
	l->counts_all = jmap_flag(job, "calculateTotal");
	l->begin = begin;
	l->end = end;
	l->hits = jmap_buf(job);
	l->touched = jmap_buf(job);
	l->answer = jmap_buf(job);
	l->excerpts = jmap_buf(job);
	l->packed = jmap_scratch(job);
	l->keys = jmap_scratch(job);
	l->structure = jmap_scratch(job);
	jmap_defer(job, free_threads, &l->threads);
	jmap_go(job, begin);
}

/* The index counts the emails and threads of a mailbox. */
static bool must_count(const struct jmap_job *job, const struct listing *l)
{
	return jmap_flag(job, "calculateTotal") && !l->filter.is_plain;
}

static struct jmap_id id_of_hit(const struct jmap_results *results,
				size_t index)
{
	const struct hit *hits = results->list;

	return jmap_email_id(slice_of(hits[index].id, JMAP_EMAIL_ID_SIZE));
}

static struct jmap_results results_of(const struct listing *l)
{
	struct jmap_results results = { hit_count(l), hit_count(l), id_of_hit,
					l->hits->data };

	if (l->is_from_table)
		results.total = l->total;
	else if (l->filter.is_plain && l->wanted != SIZE_MAX)
		results.total = l->collapses ? l->pages.counts.threads
					     : l->pages.counts.emails;
	return results;
}

/* ---- Email/query ---- */

/* Results from several states get one that no later call knows. */
static void report_query(struct jmap_job *job)
{
	const struct listing *l = job->state;
	struct jmap_results results = results_of(l);

	jmap_query_report(
		job, &results,
		l->has_changed
			? jmap_state_json(random_u64(job->context->random), 0)
			: jmap_state(&l->states, JMAP_TYPE_EMAIL),
		!l->has_changed && !job->open->is_early);
}

/* ---- the first page, before the index is complete ---- */

static void begin_query(struct jmap_job *job);

static void await_index(struct jmap_job *job)
{
	jmap_open(job, job->account, begin_query);
}

static struct jmap_counts early_counts(const struct jmap_open *open,
				       uint64_t mailbox)
{
	struct unpack in = unpack_of(open->counts);
	struct jmap_counts counts;

	while (in.rest.len > 0 && jmap_counts_take(&in, &counts))
		if (counts.mailbox == mailbox)
			return counts;
	return (struct jmap_counts){ 0 };
}

static bool is_hit(const struct listing *l, struct slice id)
{
	const struct hit *hits = (const void *)l->hits->data;

	for (size_t i = 0; i < hit_count(l); i++)
		if (memcmp(hits[i].id, id.data, sizeof(hits->id)) == 0)
			return true;
	return false;
}

static void list_newest(struct jmap_job *job)
{
	struct listing *l = job->state;
	struct jmap_email email;

	while (jmap_pages_next(&l->pages, &email)) {
		if (!email.exists || is_hit(l, email.id) ||
		    !jmap_is_in_mailbox(&email, l->filter.mailbox))
			continue;
		l->read_count++;
		add_hit(l, &email);
	}
	if (jmap_pages_turn(job, &l->pages, list_newest))
		return;
	l->pages.counts = early_counts(job->open, l->filter.mailbox);
	if (!job->open->is_early || (hit_count(l) < l->wanted &&
				     l->read_count < l->pages.counts.emails))
		await_index(job);
	else
		jmap_go(job, l->end);
}

static void got_newest(struct jmap_job *job)
{
	struct listing *l = job->state;

	if (!job->open->is_early) {
		begin_query(job);
		return;
	}
	l->states = job->open->states;
	l->read_count = 0;
	buf_set(l->touched, job->open->newest);
	jmap_pages_of_ids(job, &l->pages, buf_slice(l->touched),
			  JMAP_DETAIL_ROW);
	list_newest(job);
}

static bool wants_only_newest(const struct listing *l)
{
	return l->filter.is_plain && l->filter.mailbox != JMAP_ALL_MAILBOXES &&
	       l->sort.is_by_date && l->sort.descending && l->anchor.len == 0 &&
	       l->wanted <= JMAP_NEWEST_MAX;
}

static void begin_query(struct jmap_job *job)
{
	const json_t *anchor = jmap_arg(job, "anchor");
	json_int_t offset = json_integer_value(
		jmap_arg(job, anchor ? "anchorOffset" : "position"));
	struct listing *l = job->state;

	reset(l, &job->open->states);
	l->anchor = jmap_resolve(job, jmap_slice(anchor));
	l->wanted = jmap_query_limit(job) + (offset > 0 ? (size_t)offset : 0);
	if (!anchor && offset < 0)
		l->wanted = SIZE_MAX;
	l->needed = l->wanted;
	if (must_count(job, l))
		l->wanted = SIZE_MAX;
	if (!job->open->is_early)
		search(job);
	else if (wants_only_newest(l))
		jmap_open_early(job, job->account, l->filter.mailbox,
				got_newest);
	else
		await_index(job);
}

void jmap_email_query(struct jmap_job *job)
{
	begin_listing(job, begin_query, report_query);
}

/* ---- Email/queryChanges ---- */

static void report_changes(struct jmap_job *job)
{
	const struct listing *l = job->state;
	struct jmap_results results = results_of(l);

	if (l->has_changed)
		jmap_fail(job, "cannotCalculateChanges",
			  "the mail keeps changing");
	else
		jmap_query_report_changes(
			job, &results, job->delta->fates,
			jmap_state(&l->states, JMAP_TYPE_EMAIL));
}

/* The scan must reach each touched email that still exists. */
static void find_last(struct jmap_job *job)
{
	struct listing *l = job->state;
	struct jmap_email email;

	while (jmap_pages_next(&l->pages, &email))
		if (email.exists &&
		    (!l->has_last ||
		     (email.date_s < l->last_s) == l->sort.descending)) {
			l->has_last = true;
			l->last_s = email.date_s;
		}
	if (jmap_pages_turn(job, &l->pages, find_last))
		return;
	l->wanted = must_count(job, l) ? SIZE_MAX : 0;
	l->needed = l->has_last ? SIZE_MAX : 0;
	if (l->has_last || jmap_flag(job, "calculateTotal"))
		search(job);
	else
		end_attempt(job);
}

static void read_touched(struct jmap_job *job)
{
	struct listing *l = job->state;
	uint8_t bytes[JMAP_EMAIL_ID_SIZE];
	const char *id;
	json_t *fate;

	buf_clear(l->touched);
	JMAP_EACH_MEMBER (job->delta->fates, id, fate)
		if (jmap_email_of(slice_str(id), bytes))
			buf_add(l->touched, bytes, sizeof(bytes));
	jmap_pages_of_ids(job, &l->pages, buf_slice(l->touched), 0);
	find_last(job);
}

static void read_threads(struct jmap_job *job);

/* Another email of its thread may have changed an email's place. */
static void got_threads(struct jmap_job *job)
{
	struct listing *l = job->state;
	json_t *fates = job->delta->fates;
	struct unpack in = jmap_answer(l->answer, NULL);

	do {
		for (struct slice ids = unpack_bytes(&in, SIZE_MAX);
		     ids.len >= JMAP_EMAIL_ID_SIZE &&
		     json_object_size(fates) <= TOUCHED_MAX;
		     ids = slice_from(ids, JMAP_EMAIL_ID_SIZE))
			if (!json_object_get(fates, jmap_email_id(ids).text))
				json_object_set_new(
					fates, jmap_email_id(ids).text,
					json_integer(JMAP_FATE_EXISTED));
		l->done += sizeof(uint64_t);
	} while (in.rest.len > 0 && unpack_ok(&in));
	if (json_object_size(fates) > TOUCHED_MAX)
		jmap_fail(job, "cannotCalculateChanges",
			  "too much has changed");
	else
		read_threads(job);
}

static void read_threads(struct jmap_job *job)
{
	struct listing *l = job->state;
	const struct jmap_read read = {
		.kind = JMAP_READ_THREADS,
		.list = slice_first(slice_from(buf_slice(l->touched), l->done),
				    JMAP_READ_LIST_MAX),
	};

	if (read.list.len > 0)
		jmap_read(job, job->open, read, l->answer, got_threads);
	else
		read_touched(job);
}

static void got_delta(struct jmap_job *job)
{
	struct listing *l = job->state;
	uint64_t thread;
	const char *id;
	json_t *value;

	if (!job->delta->is_known || job->delta->has_more) {
		jmap_fail(job, "cannotCalculateChanges", NULL);
		return;
	}
	reset(l, &job->delta->states);
	buf_clear(l->touched);
	l->done = 0;
	if (l->collapses || l->filter.threads.count > 0)
		JMAP_EACH_MEMBER (job->delta->threads, id, value)
			if (jmap_number_of(JMAP_THREAD_LETTER, slice_str(id),
					   &thread))
				pack_u64(l->touched, thread);
	read_threads(job);
}

static void begin_changes(struct jmap_job *job)
{
	jmap_delta_read(job, JMAP_TYPE_EMAIL, jmap_arg(job, "sinceQueryState"),
			TOUCHED_MAX, got_delta);
}

void jmap_email_query_changes(struct jmap_job *job)
{
	begin_listing(job, begin_changes, report_changes);
}
