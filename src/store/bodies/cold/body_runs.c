/*
 * A mailbox with a single run has nothing to gain, so its run is not counted.
 * If M mailboxes have more, gathering leaves at most M of the counted runs.
 */
#include "store/bodies/cold/body_runs.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/tree.h"
#include "store/bodies/cold/body_streak.h"

struct segment_runs {
	struct tree_node node; /* first */
	uint64_t segment;
	uint64_t bytes;
	uint64_t bodies;
	uint64_t runs;
	uint64_t mailbox; /* that has added to it last */
	uint64_t end;     /* of that body */
};

struct body_runs {
	struct tree segments;
	uint64_t scattered; /* mailboxes with more than one run */

	uint64_t mailbox; /* counts from 1 */
	uint64_t mailbox_runs;
	struct segment_runs *first; /* has its first run */
};

static const struct segment_runs *entry_of(const struct tree_node *node)
{
	return (const void *)node;
}

struct body_runs *body_runs_new(void)
{
	struct body_runs *runs = mem_zalloc(1, sizeof(*runs));

	tree_init(&runs->segments, compare_u64,
		  TREE_KEY(struct segment_runs, node, segment));
	runs->mailbox = 1;
	return runs;
}

void body_runs_free(struct body_runs **runsp)
{
	struct tree_node *node;

	while (*runsp && (node = tree_first(&(*runsp)->segments)) != NULL) {
		tree_remove(&(*runsp)->segments, node);
		mem_free(node);
	}
	mem_free(*runsp);
	*runsp = NULL;
}

/* ---- counting ---- */

void body_runs_next_mailbox(struct body_runs *runs)
{
	runs->mailbox++;
	runs->mailbox_runs = 0;
}

static struct segment_runs *entry_get(struct body_runs *runs, uint64_t segment)
{
	struct tree_node *node = tree_find(&runs->segments, &segment);
	struct segment_runs *entry;

	if (node)
		return TREE_ENTRY(node, struct segment_runs, node);
	entry = mem_zalloc(1, sizeof(*entry));
	entry->segment = segment;
	MUST(!tree_insert(&runs->segments, &entry->node));
	return entry;
}

static void count_run(struct body_runs *runs, struct segment_runs *entry)
{
	if (++runs->mailbox_runs == 1) {
		runs->first = entry;
		return;
	}
	if (runs->mailbox_runs == 2) {
		runs->first->runs++;
		runs->scattered++;
	}
	entry->runs++;
}

void body_runs_add(struct body_runs *runs, uint64_t segment, uint64_t offset,
		   uint64_t size)
{
	struct segment_runs *entry = entry_get(runs, segment);

	if (entry->mailbox != runs->mailbox || offset < entry->end ||
	    offset - entry->end > TUNED(gather_near, BODY_NEAR))
		count_run(runs, entry);
	entry->mailbox = runs->mailbox;
	entry->end = offset + size;
	entry->bytes += size;
	entry->bodies++;
}

/* ---- choosing ---- */

static bool has_short_runs(const struct segment_runs *entry)
{
	return entry->bytes < entry->runs * BODY_RUN_ENOUGH;
}

void body_runs_filter(struct body_runs *runs, body_runs_keep *keep, void *arg)
{
	for (struct tree_node *node = tree_first(&runs->segments); node;
	     node = tree_next(node)) {
		struct segment_runs *entry =
			TREE_ENTRY(node, struct segment_runs, node);

		if (has_short_runs(entry) &&
		    !keep(arg, entry->segment, entry->bytes))
			entry->runs = 0;
	}
}

struct candidate {
	uint64_t segment;
	uint64_t bytes;
	uint64_t bodies;
	uint64_t mean; /* bodies of a run, rounded up */
};

/*
 * The shortest runs first, by powers of two. Then the newest, so that a cut
 * list has neighbours in time.
 */
static int candidate_order(const void *left, const void *right)
{
	const struct candidate *a = left;
	const struct candidate *b = right;
	int order = __builtin_clzll(b->mean | 1) - __builtin_clzll(a->mean | 1);

	return order != 0 ? order : compare_u64(&b->segment, &a->segment);
}

static size_t list_candidates(const struct body_runs *runs,
			      struct candidate *list)
{
	size_t count = 0;

	for (const struct tree_node *node = tree_first(&runs->segments); node;
	     node = tree_next(node)) {
		const struct segment_runs *entry = entry_of(node);

		if (has_short_runs(entry))
			list[count++] = (struct candidate){
				entry->segment, entry->bytes, entry->bodies,
				(entry->bodies + entry->runs - 1) / entry->runs
			};
	}
	qsort(list, count, sizeof(*list), candidate_order);
	return count;
}

struct body_runs_choice body_runs_choose(const struct body_runs *runs,
					 uint64_t budget)
{
	struct candidate *list =
		mem_zalloc(runs->segments.count + 1, sizeof(*list));
	size_t count = list_candidates(runs, list);
	struct body_runs_choice choice = { 0 };
	uint64_t longest = 0;
	uint64_t bodies = 0;
	uint64_t bytes = 0;
	size_t chosen = 0;

	for (size_t i = 0; i < count; i++) {
		bodies += list[i].bodies;
		bytes += list[i].bytes;
		if (list[i].mean > longest)
			longest = list[i].mean;
		if (bodies / runs->scattered < BODY_RUN_GROWTH * longest)
			continue;
		choice.is_cut = bytes > budget;
		if (choice.is_cut)
			break;
		chosen = i + 1;
		choice.bytes = bytes;
	}
	for (size_t i = 0; i < chosen; i++)
		buf_add(&choice.segments, &list[i].segment, sizeof(uint64_t));
	if (chosen > 0)
		qsort(choice.segments.data, chosen, sizeof(uint64_t),
		      compare_u64);
	mem_free(list);
	return choice;
}
