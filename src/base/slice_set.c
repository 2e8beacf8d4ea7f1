/*
 * The set of slice_set.h, as an ordered tree.
 */
#include "base/slice_set.h"

struct element {
	struct tree_node node; /* first */
	struct slice text;
};

static int seek(const void *key, const struct tree_node *node)
{
	return slice_cmp(*(const struct slice *)key,
			 ((const struct element *)node)->text);
}

static int order(const struct tree_node *a, const struct tree_node *b)
{
	return seek(&((const struct element *)a)->text, b);
}

bool slice_set_has(const struct slice_set *set, struct slice text)
{
	return tree_find(&set->tree, &text, seek) != NULL;
}

bool slice_set_add(struct slice_set *set, struct slice text)
{
	struct element *element;

	if (slice_set_has(set, text))
		return false;
	if (tree_empty(&set->tree))
		tree_init(&set->tree, order);
	element = ARENA_NEW(&set->arena, struct element);
	element->text = arena_slice(&set->arena, text);
	(void)tree_insert(&set->tree, &element->node);
	return true;
}

void slice_set_fini(struct slice_set *set)
{
	arena_fini(&set->arena);
	tree_init(&set->tree, order);
}
