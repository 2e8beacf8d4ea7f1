/*
 * An intrusive ordered tree (AVL): the node stands in the element.
 *
 * Finding, inserting and removing take logarithmic time whatever the keys are
 * (no hash that an attacker could aim at), and the order of walking depends on
 * the keys alone, so runs can be repeated. No two nodes compare equal.
 */
#ifndef BASE_TREE_H
#define BASE_TREE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"
#include "base/compare.h"

struct tree_node {
	struct tree_node *parent;
	struct tree_node *child[2]; /* what is before it, what is behind it */
	int height;                 /* of the subtree; a leaf has 1 */
};

/* Compares two keys, as for qsort. compare.h has the usual ones. */
typedef int tree_compare(const void *a, const void *b);

struct tree {
	struct tree_node *root;
	size_t count;
	tree_compare *compare;
	ptrdiff_t key_offset; /* from an element's node */
};

/* The key of a `type` is its member `key`, which must not change in a tree. */
#define TREE_KEY(type, node, key) \
	((ptrdiff_t)offsetof(type, key) - (ptrdiff_t)offsetof(type, node))

/* The key is the whole element: the order depends on several members. */
#define TREE_WHOLE(type, node) (-(ptrdiff_t)offsetof(type, node))

/* tree_init(&users, compare_u64, TREE_KEY(struct user, node, id)) */
void tree_init(struct tree *tree, tree_compare *compare, ptrdiff_t key_offset);

/* NULL: inserted. Else nothing happened; the node that is equal comes back. */
struct tree_node *tree_insert(struct tree *tree, struct tree_node *node);

/* `node` must be in this tree; it is zeroed. */
void tree_remove(struct tree *tree, struct tree_node *node);

/* NULL if there is none. */
struct tree_node *tree_find(const struct tree *tree, const void *key);

/* The first node that does not stand before the key, or NULL. */
struct tree_node *tree_lower(const struct tree *tree, const void *key);

/* NULL at the end; a step takes constant time on average. */
struct tree_node *tree_first(const struct tree *tree);
struct tree_node *tree_next(const struct tree_node *node);

static inline bool tree_empty(const struct tree *tree)
{
	return tree->root == NULL;
}

#define TREE_ENTRY(node, type, member) container_of(node, type, member)

#define TREE_FOREACH(tree, it)                                      \
	for (struct tree_node *it = tree_first(tree); (it) != NULL; \
	     it = tree_next(it))

#endif
