/*
 * A key without a set is unknown. One pass keeps the messages that such keys
 * leave open, and gives those that may match. Another drops them, and gives
 * those that do.
 */
#include "imap/search_sets.h"

#include "base/compare.h"
#include "base/panic.h"
#include "imap/search_program.h"

/* Operations on sets in one pass. Further keys are unknown. */
#define PASS_STEPS_MAX 16

struct pass {
	const struct imap_search_sets *sets;
	unsigned steps;
	bool met_unknown;
};

/* Depth: SEARCH_DEPTH_MAX. */
static void name_sets(const struct search_node *node,
		      struct imap_search_sets *sets)
{
	if (node->key == SEARCH_FLAG)
		sets->flags |= node->flag.flag % (1u << IMAP_SEARCH_FLAGS);
	if (node->key == SEARCH_MODSEQ)
		sets->modseq = max_u64(sets->modseq, node->number);
	for (node = node->child; node != NULL; node = node->next)
		name_sets(node, sets);
}

struct imap_search_sets imap_search_sets_of(const struct imap_search *search)
{
	struct imap_search_sets sets = { 0 };

	name_sets(search->root, &sets);
	return sets;
}

void imap_search_sets_fini(struct imap_search_sets *sets)
{
	for (size_t i = 0; i < IMAP_SEARCH_FLAGS; i++)
		uidset_fini(&sets->flagged[i]);
	uidset_fini(&sets->changed);
}

struct uidset *imap_search_flag_set(struct imap_search_sets *sets,
				    uint32_t flags)
{
	return &sets->flagged[__builtin_ctz(flags)];
}

/* NULL: the key has none. */
static const struct uidset *set_of(const struct imap_search_sets *sets,
				   const struct search_node *node)
{
	if (node->key == SEARCH_UIDS || node->key == SEARCH_SEQS)
		return &node->set.uids;
	if (node->key == SEARCH_MODSEQ && node->number == sets->modseq)
		return sets->modseq > 0 ? &sets->changed : NULL;
	for (size_t i = 0; node->key == SEARCH_FLAG && i < IMAP_SEARCH_FLAGS;
	     i++)
		if (node->flag.flag == 1u << i && (sets->flags & 1u << i))
			return &sets->flagged[i];
	return NULL;
}

/*
 * Keeps the messages for which the node has the value `wanted`, and the
 * undecided ones if `keeps_open`. Depth: twice SEARCH_DEPTH_MAX.
 */
static void keep(struct pass *pass, const struct search_node *node, bool wanted,
		 bool keeps_open, struct uidset *uids)
{
	const struct uidset *set = set_of(pass->sets, node);
	bool is_list = node->key == SEARCH_AND || node->key == SEARCH_OR;
	struct uidset others = { 0 };

	if (node->key == SEARCH_NOT) {
		keep(pass, node->child, !wanted, keeps_open, uids);
	} else if (node->key == SEARCH_TRUE || node->key == SEARCH_FALSE) {
		if (wanted != (node->key == SEARCH_TRUE))
			uidset_clear(uids);
	} else if (is_list && wanted == (node->key == SEARCH_AND)) {
		for (node = node->child; node != NULL; node = node->next)
			keep(pass, node, wanted, keeps_open, uids);
	} else if ((!set && !is_list) || pass->steps++ >= PASS_STEPS_MAX) {
		pass->met_unknown = true;
		if (!keeps_open)
			uidset_clear(uids);
	} else if (is_list) {
		uidset_copy(&others, uids);
		keep(pass, node, !wanted, !keeps_open, &others);
		uidset_remove_set(uids, &others);
		uidset_fini(&others);
	} else if (wanted == (node->key != SEARCH_FLAG || node->flag.set)) {
		uidset_intersect(uids, set);
	} else {
		uidset_remove_set(uids, set);
	}
}

void imap_search_decide(const struct imap_search *search,
			const struct imap_search_sets *sets,
			struct uidset *uids, struct uidset *sure_r)
{
	struct pass pass = { .sets = sets };

	MUST(search->bound);
	keep(&pass, search->root, true, true, uids);
	if (!sure_r)
		return;
	uidset_copy(sure_r, uids);
	pass.steps = 0;
	if (pass.met_unknown)
		keep(&pass, search->root, true, false, sure_r);
	uidset_remove_set(uids, sure_r);
}

void imap_search_narrow(const struct imap_search *search,
			struct uidset *candidates)
{
	imap_search_decide(search, &(struct imap_search_sets){ 0 }, candidates,
			   NULL);
}
