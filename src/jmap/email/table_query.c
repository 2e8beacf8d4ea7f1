/*
 * Answers a listing from a table (listing.h).
 *
 * The matches become a heap, from which only as many are taken as the page
 * needs. A sort key is made once, when its email first matches such a query.
 */
#include "base/mem.h"
#include "jmap/email/listing.h"

struct match {
	uint64_t prefix; /* the start of its order */
	size_t index;    /* in the table */
};

static struct match *matches_of(const struct listing *l, size_t *count_r)
{
	*count_r = l->matches->len / sizeof(struct match);
	return (void *)l->matches->data;
}

bool listing_suits_table(const struct listing *l)
{
	const struct jmap_sort *by = &l->sort.by;
	unsigned columns = 0;

	for (size_t i = 0; i < by->count; i++) {
		int column = jmap_email_sort_column(&by->at[i]);

		if (column >= 0 && (columns >> column & 1))
			return false;
		columns |= column >= 0 ? 1u << column : 0;
	}
	if ((l->filter.details & JMAP_DETAIL_STRUCTURE) ||
	    (l->wanted == 0 && !l->has_last && l->anchor.len == 0))
		return false;
	return !l->sort.is_by_date || l->filter.threads.count > 0 ||
	       (l->filter.needs_keyword && !l->has_last) ||
	       (l->wanted == SIZE_MAX && l->filter.details != 0);
}

/* ---- order ---- */

static struct slice key_of(const struct email_entry *entry, int column)
{
	const struct email_key *key = entry->keys[column];

	return key ? slice_of(key->bytes, key->len) : SLICE_NONE;
}

static int64_t number_of(const struct listing *l, size_t comparator,
			 const struct email_entry *entry)
{
	struct jmap_email email = email_entry_view(entry);

	return jmap_email_sort_number(&l->sort, comparator, &email);
}

static uint64_t prefix_of(const struct listing *l,
			  const struct email_entry *entry)
{
	const struct jmap_comparator *by = &l->sort.by.at[0];
	int column = jmap_email_sort_column(by);
	uint64_t prefix = 0;

	if (column >= 0) {
		struct slice key = key_of(entry, column);

		for (size_t i = 0; i < sizeof(prefix); i++)
			prefix = prefix << 8 | (i < key.len ? key.data[i] : 0);
	} else {
		prefix = (uint64_t)number_of(l, 0, entry) ^ 1ull << 63;
	}
	return by->descending ? ~prefix : prefix;
}

static int compare_by(const struct listing *l, size_t comparator,
		      const struct email_entry *a, const struct email_entry *b)
{
	int column = jmap_email_sort_column(&l->sort.by.at[comparator]);
	int64_t left, right;

	if (column >= 0)
		return slice_cmp(key_of(a, column), key_of(b, column));
	left = number_of(l, comparator, a);
	right = number_of(l, comparator, b);
	return (left > right) - (left < right);
}

/* Of equal emails, the newer one comes first. */
static bool is_before(const struct listing *l, struct match a, struct match b)
{
	if (a.prefix != b.prefix)
		return a.prefix < b.prefix;
	for (size_t i = 0; i < l->sort.by.count; i++) {
		int order = compare_by(l, i,
				       email_table_at(l->table.table, a.index),
				       email_table_at(l->table.table, b.index));

		if (order != 0)
			return (order < 0) != l->sort.by.at[i].descending;
	}
	return a.index > b.index;
}

static void sift_down(const struct listing *l, struct match *heap, size_t count,
		      size_t at)
{
	struct match sinking = heap[at];

	for (size_t child; (child = 2 * at + 1) < count; at = child) {
		if (child + 1 < count &&
		    is_before(l, heap[child + 1], heap[child]))
			child++;
		if (!is_before(l, heap[child], sinking))
			break;
		heap[at] = heap[child];
	}
	heap[at] = sinking;
}

static void make_heap(const struct listing *l, struct match *heap, size_t count)
{
	for (size_t i = 0; i < count; i++)
		heap[i].prefix = prefix_of(
			l, email_table_at(l->table.table, heap[i].index));
	for (size_t i = count / 2; i-- > 0;)
		sift_down(l, heap, count, i);
}

/* Takes the next of the `count` matches that are left, after `taken` others. */
static const struct email_entry *take_next(const struct listing *l,
					   struct match *matches, size_t taken,
					   size_t count)
{
	size_t index;

	if (l->sort.is_by_date) {
		index = matches[l->sort.descending ? count - 1 : taken].index;
	} else {
		index = matches[0].index;
		matches[0] = matches[count - 1];
		sift_down(l, matches, count - 1, 0);
	}
	return email_table_at(l->table.table, index);
}

/* ---- threads ---- */

/* Senders can choose thread ids, so the hash has a secret factor. */
struct thread_set {
	uint64_t *slots; /* 0: free */
	unsigned bits;
	uint64_t factor;
	bool has_zero;
};

static struct thread_set thread_set_for(const struct jmap_job *job, size_t most)
{
	struct thread_set set = {
		.bits = 1, .factor = random_u64(job->context->random) | 1
	};

	while (((size_t)1 << set.bits) < 2 * most)
		set.bits++;
	set.slots = mem_zalloc((size_t)1 << set.bits, sizeof(*set.slots));
	return set;
}

/* False: it has it already. */
static bool thread_set_add(struct thread_set *set, uint64_t thread)
{
	size_t at = (size_t)(thread * set->factor >> (64 - set->bits));

	if (thread == 0) {
		bool is_new = !set->has_zero;

		set->has_zero = true;
		return is_new;
	}
	while (set->slots[at] != 0 && set->slots[at] != thread)
		at = (at + 1) & (((size_t)1 << set->bits) - 1);
	if (set->slots[at] == thread)
		return false;
	set->slots[at] = thread;
	return true;
}

/* ---- the result ---- */

static void add_hit(struct listing *l, const struct email_entry *entry)
{
	struct hit hit = { .thread = entry->thread };

	memcpy(hit.id, entry->id, sizeof(hit.id));
	buf_add(l->hits, &hit, sizeof(hit));
	if (l->anchor.len > 0 &&
	    slice_eq(l->anchor,
		     slice_str(jmap_email_id(slice_of(hit.id, sizeof(hit.id)))
				       .text))) {
		l->anchor = SLICE_NONE;
		l->needed += l->needed < SIZE_MAX ? hit_count(l) : 0;
	}
}

static bool needs_more(const struct listing *l)
{
	return l->anchor.len > 0 || hit_count(l) < l->needed;
}

static void finish(struct jmap_job *job)
{
	struct listing *l = job->state;
	struct thread_set threads = { 0 };
	size_t count, taken = 0;
	struct match *matches = matches_of(l, &count);

	l->is_from_table = true;
	l->total = count;
	if (l->collapses)
		threads = thread_set_for(job, count);
	if (!l->sort.is_by_date && needs_more(l))
		make_heap(l, matches, count);
	while (count > 0 && needs_more(l)) {
		const struct email_entry *entry =
			take_next(l, matches, taken++, count--);

		if (!l->collapses || thread_set_add(&threads, entry->thread))
			add_hit(l, entry);
	}
	if (l->collapses) {
		if (l->sort.is_by_date && !l->sort.descending)
			matches += taken;
		l->total = hit_count(l);
		for (size_t i = 0; l->counts_all && i < count; i++)
			l->total += thread_set_add(
				&threads,
				email_table_at(l->table.table, matches[i].index)
					->thread);
	}
	mem_free(threads.slots);
	jmap_go(job, l->after_table);
}

/* ---- keys that the table lacks ---- */

static void next_column(struct jmap_job *job);
static void read_lacking(struct jmap_job *job);

static bool take_key(void *job, size_t index, struct slice key)
{
	struct listing *l = ((struct jmap_job *)job)->state;
	const size_t *keyed = (const void *)l->keyed->data;

	if (!table_read_is_too_large(&l->table))
		email_table_set_key(
			l->table.table, keyed[index],
			(unsigned)jmap_email_sort_column(l->single.by.at), key);
	return true;
}

static void got_keys(struct jmap_job *job)
{
	struct listing *l = job->state;

	if (!listing_end_excerpts(job))
		return;
	if (table_read_is_too_large(&l->table)) {
		email_table_free(&l->table.table);
		buf_clear(l->filter.threads.threads);
		jmap_go(job, l->without_table);
	} else if (!jmap_pages_turn(job, &l->pages, read_lacking)) {
		l->comparator++;
		jmap_go(job, next_column);
	}
}

static void read_lacking(struct jmap_job *job)
{
	struct listing *l = job->state;
	const size_t *lacking = (const void *)l->lacking->data;
	struct excerpts batch = { .kind = &jmap_sort_job,
				  .common = buf_slice(l->single.common),
				  .result_max = JMAP_QUERY_BYTES_MAX,
				  .take = take_key };
	const struct mime_part *root;
	struct jmap_email email;

	buf_clear(l->keyed);
	while (l->read_count < l->lacking->len / sizeof(*lacking) &&
	       jmap_pages_next(&l->pages, &email)) {
		size_t index = lacking[l->read_count++];

		/* Without a Date field, the key is the date of arrival. */
		if (!email.exists ||
		    email.date_s !=
			    email_table_at(l->table.table, index)->date_s) {
			l->has_changed = true;
			continue;
		}
		if (!listing_root_of(job, &email, &root))
			return;
		listing_add_excerpt(l, &l->single, &email);
		buf_add(l->keyed, &index, sizeof(index));
	}
	batch.list = (struct excerpt *)(void *)l->excerpts->data;
	batch.count = l->keyed->len / sizeof(*lacking);
	jmap_interpret(job, batch, got_keys);
}

static void find_lacking(struct listing *l, unsigned column)
{
	size_t count;
	const struct match *matches = matches_of(l, &count);

	buf_clear(l->lacking);
	buf_clear(l->lacking_ids);
	for (size_t i = 0; i < count; i++) {
		const struct email_entry *entry =
			email_table_at(l->table.table, matches[i].index);

		if (entry->keys[column])
			continue;
		buf_add(l->lacking, &matches[i].index, sizeof(size_t));
		buf_add(l->lacking_ids, entry->id, sizeof(entry->id));
	}
}

static void next_column(struct jmap_job *job)
{
	struct listing *l = job->state;

	for (; l->comparator < l->sort.by.count && needs_more(l);
	     l->comparator++) {
		const struct jmap_comparator *by =
			&l->sort.by.at[l->comparator];
		int column = jmap_email_sort_column(by);

		if (column < 0)
			continue;
		email_table_use_column(l->table.table, (unsigned)column,
				       by->collation);
		find_lacking(l, (unsigned)column);
		if (l->lacking->len == 0)
			continue;
		jmap_email_sort_single(job, *by, &l->single);
		l->read_count = 0;
		jmap_pages_of_ids(job, &l->pages, buf_slice(l->lacking_ids),
				  JMAP_DETAIL_ROW | JMAP_DETAIL_STRUCTURE);
		read_lacking(job);
		return;
	}
	finish(job);
}

/* ---- matching ---- */

/* Keywords of threads need all emails of the account. */
static uint64_t scope_of(const struct listing *l)
{
	return l->filter.threads.count > 0 ? JMAP_ALL_MAILBOXES
					   : l->filter.mailbox;
}

static void find_matches(struct listing *l)
{
	const struct email_table *table = l->table.table;
	bool is_wider = scope_of(l) != l->filter.mailbox;
	size_t count = email_table_count(table);

	for (size_t i = 0; l->filter.threads.count > 0 && i < count; i++) {
		struct jmap_email email =
			email_entry_view(email_table_at(table, i));

		jmap_thread_keywords_add(&l->filter.threads, &email);
	}
	jmap_thread_keywords_finish(&l->filter.threads);
	buf_clear(l->matches);
	for (size_t i = 0; i < count; i++) {
		struct jmap_email email =
			email_entry_view(email_table_at(table, i));
		const struct match match = { .index = i };

		if ((!is_wider ||
		     jmap_is_in_mailbox(&email, l->filter.mailbox)) &&
		    (l->filter.is_plain ||
		     jmap_email_filter_matches(&l->filter, &email, NULL)))
			buf_add(l->matches, &match, sizeof(match));
	}
}

static void got_table(struct jmap_job *job)
{
	struct listing *l = job->state;
	const struct email_table *table = l->table.table;

	if (!table) {
		jmap_go(job, l->without_table);
		return;
	}
	l->has_changed |= table->epoch != l->states.epoch ||
			  table->seen != l->states.numbers[JMAP_TYPE_EMAIL];
	find_matches(l);
	l->comparator = 0;
	next_column(job);
}

void listing_from_table(struct jmap_job *job, jmap_step *next, jmap_step *scan)
{
	struct listing *l = job->state;

	if (!l->matches) {
		l->matches = jmap_buf(job);
		l->lacking = jmap_buf(job);
		l->lacking_ids = jmap_buf(job);
		l->keyed = jmap_buf(job);
	}
	l->after_table = next;
	l->without_table = scan;
	table_read_start(job, &l->table, scope_of(l), &l->states, got_table);
}
