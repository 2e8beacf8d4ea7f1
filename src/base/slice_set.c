/*
 * The set of slice_set.h, as an ordered tree.
 */
#include "base/slice_set.h"

#include "base/compare.h"

struct element {
	struct tree_node node; /* first */
	struct slice text;
};

bool slice_set_has(const struct slice_set *set, struct slice text)
{
	return tree_find(&set->tree, &text) != NULL;
}

bool slice_set_add(struct slice_set *set, struct slice text)
{
	struct element *element;

	if (slice_set_has(set, text))
		return false;
	if (tree_empty(&set->tree))
		tree_init(&set->tree, compare_slices,
			  TREE_KEY(struct element, node, text));
	element = ARENA_NEW(&set->arena, struct element);
	element->text = arena_slice(&set->arena, text);
	(void)tree_insert(&set->tree, &element->node);
	return true;
}

void slice_set_fini(struct slice_set *set)
{
	arena_fini(&set->arena);
	tree_init(&set->tree, compare_slices,
		  TREE_KEY(struct element, node, text));
}
