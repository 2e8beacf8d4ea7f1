/*
 * The marks of a sweep (marks.h).
 *
 *   ATTACH -> each group: SCAN rows, or LOOK UP candidates -> QUARANTINE
 *
 * "Model step" is a step of test/model/bodies.c.
 */
#include "node/jobs/upkeep/marks.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "node/core/node.h"
#include "node/jobs/upkeep/quarantine_bodies.h"
#include "node/jobs/witness.h"
#include "store/bodies/body_watch.h"

/* Of one transaction. Each lookup may read a page from the disk. */
#define SCAN_ROWS 4096
#define LOOKUPS 256

struct marked_group {
	const struct node_group *group;
	struct store_env *env; /* a replaced one keeps its address */
	bool by_index;
	bool released; /* only its new references are marked (witness.h) */
	struct mailgroup_body_position position;
	size_t looked_up;
};

struct marks {
	struct node *node;
	struct marks_options options;
	struct marks_status status;
	struct body_filter *filter; /* NULL until ATTACH */
	uint64_t *candidates;
	size_t candidate_count;
	struct marked_group *groups;
	unsigned group_count;
	unsigned groups_done;
	unsigned changes; /* of the node's groups, at the beginning */
	bool complete;
};

/* Model step B21: rows that apply did not write here are not marked. */
static bool is_spoiled(struct marks *marks)
{
	bool *spoiled = &marks->status.spoiled;

	*spoiled |= atomic_load(&marks->node->group_changes) != marks->changes;
	for (unsigned i = 0; i < marks->group_count; i++) {
		const struct marked_group *group = &marks->groups[i];

		*spoiled |=
			!group->env ||
			replica_env(group->group->replica) != group->env ||
			(group->by_index && store_env_is_damaged(group->env));
	}
	return *spoiled;
}

/* ---- ATTACH (model step B19) ---- */

static void sort_candidates(struct marks *marks)
{
	struct buf *candidates = marks->options.candidates;
	uint64_t *list = (void *)candidates->data;
	size_t count = candidates->len / sizeof(*list);
	size_t unique = 0;

	if (count > 0)
		qsort(list, count, sizeof(*list), compare_u64);
	for (size_t i = 0; i < count; i++)
		if (unique == 0 || list[i] != list[unique - 1])
			list[unique++] = list[i];
	candidates->len = unique * sizeof(*list);
	marks->candidates = list;
	marks->candidate_count = unique;
}

static enum err attach(struct marks *marks)
{
	uint64_t expected;

	if (marks->options.candidates)
		sort_candidates(marks);
	expected = marks->candidate_count;
	for (unsigned i = 0; i < marks->group_count; i++) {
		struct marked_group *group = &marks->groups[i];
		struct mailgroup_refs_status refs;
		struct store_txn *txn;

		if (group->released)
			continue;
		if (store_read_begin(group->env, &txn))
			return ERR_UNAVAILABLE;
		refs = mailgroup_refs_status(txn);
		store_end(&txn);
		group->by_index = marks->options.candidates && refs.usable &&
				  !store_env_is_damaged(group->env);
		marks->status.any_index |= refs.usable;
		marks->status.total +=
			group->by_index ? marks->candidate_count : refs.rows;
		expected += group->by_index ? 0 : refs.rows;
	}
	if (expected < marks->options.expected)
		expected = marks->options.expected;
	marks->filter = body_filter_new(expected, marks->options.seed);
	for (unsigned i = 0; i < marks->group_count; i++)
		body_watch_attach(marks->groups[i].group->fsm.mail.watch,
				  marks->filter);
	return ERR_NONE;
}

/* ---- SCAN, LOOK UP and QUARANTINE ---- */

static void mark_row(void *arg, const struct sha256 *hash,
		     uint64_t mailbox unused_arg, uint32_t uid unused_arg)
{
	struct marks *marks = arg;

	marks->status.read++;
	body_filter_add(marks->filter, body_prefix(hash));
}

/* False: that was all. */
static bool look_up(struct marks *marks, struct marked_group *group,
		    struct store_txn *txn)
{
	uint64_t left = TUNED(sweep_rows, LOOKUPS);

	for (; left > 0 && group->looked_up < marks->candidate_count; left--) {
		uint64_t prefix = marks->candidates[group->looked_up++];

		marks->status.read++;
		if (!body_filter_has(marks->filter, prefix) &&
		    mailgroup_refs_has(txn, prefix) && !MUTANT("index_ignored"))
			body_filter_add(marks->filter, prefix);
	}
	return group->looked_up < marks->candidate_count;
}

static enum err group_step(struct marks *marks, struct marked_group *group)
{
	struct store_txn *txn;
	enum err err;
	bool more;

	if (store_read_begin(group->env, &txn))
		return ERR_UNAVAILABLE;
	if (group->released)
		more = false;
	else if (group->by_index)
		more = look_up(marks, group, txn);
	else
		more = mailgroup_refs_scan(
			txn, &group->position,
			(unsigned)TUNED(sweep_rows, SCAN_ROWS), mark_row,
			marks);
	err = store_txn_error(txn);
	store_end(&txn);
	if (err)
		return ERR_UNAVAILABLE;
	if (!more)
		marks->groups_done++;
	return ERR_NONE;
}

static enum err mark_quarantine(struct marks *marks)
{
	uint64_t before = marks->status.read;
	enum err err = quarantine_bodies(marks->node, mark_row, marks);

	marks->status.quarantine = marks->status.read > before;
	marks->complete = !err;
	return err;
}

enum err marks_step(struct marks *marks, bool *more_r)
{
	enum err err;

	if (is_spoiled(marks))
		err = ERR_UNAVAILABLE;
	else if (!marks->filter)
		err = attach(marks);
	else if (marks->groups_done < marks->group_count)
		err = group_step(marks, &marks->groups[marks->groups_done]);
	else
		err = mark_quarantine(marks);
	*more_r = !err && !marks->complete;
	return err;
}

/* ---- results ---- */

static bool is_candidate(const struct marks *marks, uint64_t prefix)
{
	return !marks->options.candidates ||
	       (marks->candidate_count > 0 &&
		bsearch(&prefix, marks->candidates, marks->candidate_count,
			sizeof(prefix), compare_u64));
}

bool marks_has(struct marks *marks, const struct sha256 *hash)
{
	uint64_t prefix = body_prefix(hash);

	return !marks->complete || body_filter_has(marks->filter, prefix) ||
	       !is_candidate(marks, prefix) || is_spoiled(marks);
}

struct marks_status marks_status(const struct marks *marks)
{
	return marks->status;
}

/* ---- life ---- */

struct marks *marks_new(struct node *node, const struct marks_options *options)
{
	struct marks *marks = mem_zalloc(1, sizeof(*marks));
	unsigned count;

	marks->node = node;
	marks->options = *options;
	marks->changes = atomic_load(&node->group_changes);
	count = atomic_load(&node->group_count);
	marks->groups = mem_zalloc(count, sizeof(*marks->groups));
	for (unsigned i = 0; i < count; i++) {
		const struct node_group *group = node_group(node, i);

		if (group->number != 0)
			marks->groups[marks->group_count++] =
				(struct marked_group){
					.group = group,
					.env = replica_env(group->replica),
					.released = options->witness &&
						    witness_releases(
							    options->witness,
							    group->number),
				};
	}
	return marks;
}

void marks_free(struct marks **marksp)
{
	struct marks *marks = *marksp;

	*marksp = NULL;
	if (marks->filter) {
		for (unsigned i = 0; i < marks->group_count; i++)
			body_watch_attach(
				marks->groups[i].group->fsm.mail.watch, NULL);
		body_filter_free(&marks->filter);
	}
	mem_free(marks->groups);
	mem_free(marks);
}
