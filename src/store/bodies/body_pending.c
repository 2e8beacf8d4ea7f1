/*
 * Ordered trees by hash and by number: the index is written in their order,
 * which is kind to its pages, and nobody can aim at a tree.
 */
#include "store/bodies/body_pending.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"

/* ---- orders ---- */

static const struct pending_body *body_of(const struct tree_node *node)
{
	return (const struct pending_body *)(const void *)node;
}

static const struct pending_hold *hold_of(const struct tree_node *node)
{
	return (const struct pending_hold *)(const void *)node;
}

static const struct pending_segment *segment_of(const struct tree_node *node)
{
	return (const struct pending_segment *)(const void *)node;
}

static int hold_cmp(const struct body_hold *a, const struct body_hold *b)
{
	if (a->group != b->group)
		return compare_numbers(a->group, b->group);
	if (a->proposer != b->proposer)
		return compare_numbers(a->proposer, b->proposer);
	if (a->slot != b->slot)
		return compare_numbers(a->slot, b->slot);
	return compare_numbers(a->turn, b->turn);
}

static int hold_order(const void *left, const void *right)
{
	const struct pending_hold *a = left;
	const struct pending_hold *b = right;
	int order = sha256_compare(&a->hash, &b->hash);

	return order ? order : hold_cmp(&a->hold, &b->hold);
}

/* ---- life ---- */

void body_pending_init(struct body_pending *pending)
{
	tree_init(&pending->bodies, sha256_compare,
		  TREE_KEY(struct pending_body, node, hash));
	tree_init(&pending->holds, hold_order,
		  TREE_WHOLE(struct pending_hold, node));
	tree_init(&pending->segments, compare_u64,
		  TREE_KEY(struct pending_segment, node, segment));
	pending->here = 0;
	pending->here_octets = 0;
	pending->here_raw = 0;
}

/* The node stands first in each kind of row. */
static void tree_clear(struct tree *tree)
{
	struct tree_node *node;

	while ((node = tree_first(tree)) != NULL) {
		tree_remove(tree, node);
		mem_free(node);
	}
}

void body_pending_fini(struct body_pending *pending)
{
	tree_clear(&pending->bodies);
	tree_clear(&pending->holds);
	tree_clear(&pending->segments);
}

void body_pending_move(struct body_pending *to, struct body_pending *from)
{
	MUST(body_pending_count(to) == 0);
	*to = *from;
	body_pending_init(from);
}

/* ---- rows ---- */

static struct pending_body *body_get(struct body_pending *pending,
				     const struct sha256 *hash)
{
	struct tree_node *node = tree_find(&pending->bodies, hash);
	struct pending_body *body;

	if (node)
		return TREE_ENTRY(node, struct pending_body, node);
	body = mem_zalloc(1, sizeof(*body));
	body->hash = *hash;
	body->dropped = true; /* not counted yet */
	MUST(!tree_insert(&pending->bodies, &body->node));
	return body;
}

static void body_uncount(struct body_pending *pending,
			 const struct pending_body *body)
{
	if (body->dropped)
		return;
	pending->here--;
	pending->here_octets -= body_place_size(&body->place);
	pending->here_raw -= body_place_raw(&body->place);
}

void body_pending_put(struct body_pending *pending, const struct sha256 *hash,
		      const struct body_place *place)
{
	struct pending_body *body = body_get(pending, hash);

	body_uncount(pending, body);
	body->place = *place;
	body->dropped = false;
	pending->here++;
	pending->here_octets += body_place_size(place);
	pending->here_raw += body_place_raw(place);
}

void body_pending_drop(struct body_pending *pending, const struct sha256 *hash)
{
	struct pending_body *body = body_get(pending, hash);

	body_uncount(pending, body);
	body->dropped = true;
}

void body_pending_hold(struct body_pending *pending, const struct sha256 *hash,
		       const struct body_hold *hold)
{
	struct pending_hold *row = mem_zalloc(1, sizeof(*row));

	row->hash = *hash;
	row->hold = *hold;
	if (tree_insert(&pending->holds, &row->node))
		mem_free(row); /* it stands already */
}

void body_pending_note(struct body_pending *pending, uint64_t segment,
		       uint64_t end, bool closed)
{
	struct tree_node *node = tree_find(&pending->segments, &segment);
	struct pending_segment *row;

	if (node) {
		row = TREE_ENTRY(node, struct pending_segment, node);
	} else {
		row = mem_zalloc(1, sizeof(*row));
		row->segment = segment;
		MUST(!tree_insert(&pending->segments, &row->node));
	}
	MUST(end >= row->end);
	row->end = end;
	row->closed |= closed;
}

const struct pending_body *body_pending_find(const struct body_pending *pending,
					     const struct sha256 *hash)
{
	const struct tree_node *node = tree_find(&pending->bodies, hash);

	return node ? body_of(node) : NULL;
}

const struct pending_hold *
body_pending_first_hold(const struct body_pending *pending,
			const struct sha256 *hash)
{
	const struct pending_hold least = { .hash = *hash };
	const struct tree_node *node = tree_lower(&pending->holds, &least);

	if (!node || !sha256_eq(&hold_of(node)->hash, hash))
		return NULL;
	return hold_of(node);
}

void body_pending_index(const struct body_pending *pending,
			struct body_index_write *write)
{
	TREE_FOREACH (&pending->bodies, it) {
		const struct pending_body *body = body_of(it);

		if (body->dropped)
			body_index_drop(write, &body->hash);
		else
			body_index_put(write, &body->hash, &body->place);
	}
	TREE_FOREACH (&pending->holds, it)
		body_index_put_hold(write, &hold_of(it)->hash,
				    &hold_of(it)->hold);
	TREE_FOREACH (&pending->segments, it)
		body_index_note(write, segment_of(it)->segment,
				segment_of(it)->end, segment_of(it)->closed);
}
