/*
 * LOAD the keys -> for each criterion, the last one first: (RANK its strings)
 * -> a stable sort by one number -> the UIDs, or the threads
 *
 * Strings are compared only to rank them, and ranks stay in the table.
 */
#include "imap/sort/job.h"

#include "base/mem.h"
#include "imap/sort/merge.h"
#include "imap/sort/threads.h"

/* Items of one step. */
#define STEP_ITEMS 2048

typedef enum sort_state job_phase(struct sort_job *job);

struct sort_job {
	struct sort_keys *keys;
	struct sort_order order; /* for threads: by date */
	unsigned fields;
	job_phase *phase;
	size_t at; /* in the phase */

	const struct uidset *uids;
	size_t range; /* the next message to load */
	uint32_t offset;

	uint32_t *entries; /* their numbers, by rising UID */
	uint32_t count;
	struct merge messages; /* the values index `entries` */
	struct merge texts;    /* the values are numbers of strings */
	struct buf ranks;      /* being made */
	struct threads *threads;
	struct sort_result result;
};

static enum sort_state next_criterion(struct sort_job *job);

static enum sort_state go(struct sort_job *job, job_phase *phase)
{
	job->phase = phase;
	job->at = 0;
	return SORT_WORKING;
}

/* Where this step ends, in a phase of `count` items. */
static size_t step_end(const struct sort_job *job, size_t count)
{
	return count - job->at < STEP_ITEMS ? count : job->at + STEP_ITEMS;
}

/* ---- the result ---- */

static enum sort_state thread_messages(struct sort_job *job)
{
	return threads_run(job->threads, STEP_ITEMS) ? SORT_DONE : SORT_WORKING;
}

static enum sort_state list_messages(struct sort_job *job)
{
	for (size_t end = step_end(job, job->count); job->at < end; job->at++) {
		uint32_t number =
			job->entries[job->messages.items[job->at].value];

		job->result.uids[job->at] =
			sort_keys_entry(job->keys, number)->uid;
	}
	return job->at == job->count ? SORT_DONE : SORT_WORKING;
}

static enum sort_state begin_result(struct sort_job *job)
{
	struct sort_result *result = &job->result;
	struct threads_input input = {
		.method = job->order.method,
		.keys = job->keys,
		.entries = job->entries,
		.by_date = job->messages.items,
		.count = job->count,
	};

	result->count = job->count;
	result->uids = mem_zalloc(result->count + 1, sizeof(*result->uids));
	if (!sort_order_is_thread(&job->order))
		return go(job, list_messages);
	result->nesting =
		mem_zalloc(result->count + 1, sizeof(*result->nesting));
	job->threads = threads_new(&input, result);
	return go(job, thread_messages);
}

/* ---- one criterion ---- */

static struct sort_criterion criterion_of(const struct sort_job *job)
{
	return job->order.criteria[job->order.count - 1];
}

static enum sort_state sort_messages(struct sort_job *job)
{
	if (!merge_run(&job->messages, STEP_ITEMS))
		return SORT_WORKING;
	job->order.count--;
	return go(job, next_criterion);
}

static size_t ranked(const struct sort_texts *texts)
{
	return texts->ranks.len / sizeof(uint32_t);
}

static uint32_t *rank_of(const struct buf *ranks, uint32_t number)
{
	return (uint32_t *)(void *)ranks->data + (number - 1);
}

static uint64_t number_of(const struct sort_keys *keys,
			  const struct sort_entry *entry, enum sort_key key)
{
	const uint64_t sign = UINT64_C(1) << 63;

	if (key == SORT_DATE)
		return (uint64_t)entry->date_s ^ sign;
	if (key == SORT_ARRIVAL)
		return (uint64_t)entry->arrival_s ^ sign;
	if (key == SORT_SIZE)
		return entry->size;
	return entry->texts[key]
		       ? *rank_of(&keys->texts[key].ranks, entry->texts[key])
		       : 0;
}

static enum sort_state number_messages(struct sort_job *job)
{
	struct sort_criterion criterion = criterion_of(job);

	for (size_t end = step_end(job, job->count); job->at < end; job->at++) {
		struct merge_item *item = &job->messages.items[job->at];
		const struct sort_entry *entry =
			sort_keys_entry(job->keys, job->entries[item->value]);

		item->key = number_of(job->keys, entry, criterion.key);
		if (criterion.reverse)
			item->key = ~item->key;
	}
	if (job->at < job->count)
		return SORT_WORKING;
	merge_begin(&job->messages);
	return go(job, sort_messages);
}

/* ---- ranks ---- */

static struct sort_texts *texts_of(const struct sort_job *job)
{
	return &job->keys->texts[criterion_of(job).key];
}

/* The table gets the new ranks all at once, as the job may be abandoned. */
static enum sort_state store_ranks(struct sort_job *job)
{
	struct sort_texts *texts = texts_of(job);
	size_t count = job->texts.count;

	for (size_t end = step_end(job, count); job->at < end; job->at++)
		*rank_of(&job->ranks, job->texts.items[job->at].value) =
			(uint32_t)job->at + 1;
	if (job->at < count)
		return SORT_WORKING;
	buf_fini(&texts->ranks);
	texts->ranks = job->ranks;
	texts->ranks.len = count * sizeof(uint32_t);
	job->ranks = (struct buf){ 0 };
	merge_fini(&job->texts);
	return go(job, number_messages);
}

static enum sort_state sort_texts(struct sort_job *job)
{
	if (!merge_run(&job->texts, STEP_ITEMS))
		return SORT_WORKING;
	(void)buf_reserve(&job->ranks, job->texts.count * sizeof(uint32_t));
	return go(job, store_ranks);
}

static int compare_texts(const void *texts, uint32_t a, uint32_t b)
{
	return slice_cmp(sort_texts_get(texts, a), sort_texts_get(texts, b));
}

static uint64_t prefix_of(struct slice text)
{
	uint64_t prefix = 0;

	for (size_t i = 0; i < sizeof(prefix); i++)
		prefix = prefix << 8 | (i < text.len ? text.data[i] : 0);
	return prefix;
}

/* Those that have a rank come first and in order, which makes them cheap. */
static enum sort_state list_texts(struct sort_job *job)
{
	const struct sort_texts *texts = texts_of(job);
	size_t count = job->texts.count;

	for (size_t end = step_end(job, count); job->at < end; job->at++) {
		uint32_t number = (uint32_t)job->at + 1;
		uint32_t place = number <= ranked(texts)
					 ? *rank_of(&texts->ranks, number)
					 : number;

		job->texts.items[place - 1] = (struct merge_item){
			prefix_of(sort_texts_get(texts, number)), number
		};
	}
	if (job->at < count)
		return SORT_WORKING;
	job->texts.tie = compare_texts;
	job->texts.arg = texts;
	merge_begin(&job->texts);
	return go(job, sort_texts);
}

static enum sort_state next_criterion(struct sort_job *job)
{
	if (job->order.count == 0)
		return begin_result(job);
	if (criterion_of(job).key >= SORT_TEXT_KEYS ||
	    ranked(texts_of(job)) == texts_of(job)->numbers.count)
		return go(job, number_messages);
	merge_init(&job->texts, texts_of(job)->numbers.count);
	return go(job, list_texts);
}

/* ---- keys ---- */

uint32_t sort_job_wanted(const struct sort_job *job)
{
	return job->uids->ranges[job->range].first + job->offset;
}

size_t sort_job_upcoming(const struct sort_job *job, uint32_t *uids_r,
			 size_t max)
{
	struct sort_job ahead = *job;
	size_t count = 0;

	for (; count < max && ahead.range < job->uids->count;
	     sort_job_skip(&ahead))
		uids_r[count++] = sort_job_wanted(&ahead);
	return count;
}

void sort_job_skip(struct sort_job *job)
{
	if (sort_job_wanted(job) < job->uids->ranges[job->range].last) {
		job->offset++;
	} else {
		job->range++;
		job->offset = 0;
	}
}

static void take(struct sort_job *job)
{
	job->messages.items[job->count].value = job->count;
	job->count++;
	sort_job_skip(job);
}

static struct sort_entry *entry_of(struct sort_job *job, uint32_t uid)
{
	return sort_keys_entry(job->keys, sort_keys_find(job->keys, uid));
}

unsigned sort_job_lacks(struct sort_job *job, uint32_t uid)
{
	return job->fields & ~(unsigned)entry_of(job, uid)->fields;
}

bool sort_job_give(struct sort_job *job, uint32_t uid,
		   const struct sort_row *row, struct slice extract)
{
	struct sort_entry *entry = entry_of(job, uid);

	return sort_keys_fill(job->keys, entry,
			      job->fields & ~(unsigned)entry->fields, row,
			      extract);
}

/* Entries are mostly in UID order, which saves a cache miss in the hash. */
static uint32_t find_wanted(struct sort_job *job)
{
	uint32_t next = job->count > 0 ? job->entries[job->count - 1] + 1 : 1;
	uint32_t uid = sort_job_wanted(job);

	if (next <= job->keys->uids.count &&
	    sort_keys_entry(job->keys, next)->uid == uid)
		return next;
	return sort_keys_find(job->keys, uid);
}

static enum sort_state load_keys(struct sort_job *job)
{
	if (sort_keys_bytes(job->keys) > SORT_KEYS_BYTES_MAX)
		return SORT_TOO_LARGE;
	for (unsigned i = 0; job->range < job->uids->count; i++) {
		uint32_t number;

		if (i == STEP_ITEMS)
			return SORT_WORKING;
		number = find_wanted(job);
		job->entries[job->count] = number;
		if (job->fields &
		    ~(unsigned)sort_keys_entry(job->keys, number)->fields)
			return SORT_NEEDS_ROW;
		take(job);
	}
	job->messages.count = job->count;
	return go(job, next_criterion);
}

static enum sort_state begin(struct sort_job *job)
{
	uint64_t count = uidset_size(job->uids);

	if (count > SORT_KEYS_BYTES_MAX / sizeof(struct sort_entry))
		return SORT_TOO_LARGE;
	job->entries = mem_zalloc((size_t)count + 1, sizeof(*job->entries));
	merge_init(&job->messages, (size_t)count);
	return go(job, load_keys);
}

/* ---- life ---- */

struct sort_job *sort_job_new(struct sort_keys *keys,
			      const struct sort_order *order,
			      const struct uidset *uids)
{
	struct sort_job *job = mem_zalloc(1, sizeof(*job));

	job->keys = keys;
	job->order = *order;
	job->uids = uids;
	job->phase = begin;
	if (sort_order_is_thread(order)) {
		sort_order_add(&job->order, SORT_DATE, false);
		job->fields = 1u << SORT_SUBJECT;
	}
	if (order->method >= SORT_REFERENCES)
		job->fields |= SORT_FIELD_REFERENCES;
	for (unsigned i = 0; i < job->order.count; i++)
		job->fields |= 1u << job->order.criteria[i].key;
	return job;
}

void sort_job_free(struct sort_job **jobp)
{
	struct sort_job *job = *jobp;

	if (!job)
		return;
	*jobp = NULL;
	mem_free(job->entries);
	merge_fini(&job->messages);
	merge_fini(&job->texts);
	buf_fini(&job->ranks);
	threads_free(&job->threads);
	mem_free(job->result.uids);
	mem_free(job->result.nesting);
	mem_free(job);
}

enum sort_state sort_job_step(struct sort_job *job)
{
	return job->phase(job);
}

static void *copy(struct arena *arena, const void *from, size_t size)
{
	return from ? memcpy(arena_alloc(arena, size + 1), from, size) : NULL;
}

struct sort_result sort_job_result(const struct sort_job *job,
				   struct arena *arena)
{
	const struct sort_result *result = &job->result;

	return (struct sort_result){
		.uids = copy(arena, result->uids,
			     result->count * sizeof(*result->uids)),
		.nesting = copy(arena, result->nesting,
				result->count * sizeof(*result->nesting)),
		.count = result->count,
	};
}
