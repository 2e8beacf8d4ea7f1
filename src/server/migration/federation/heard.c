/*
 * Of a record its digest is kept, of a name all: those that have gone are told.
 */
#include "server/migration/federation/heard.h"

#include "base/compare.h"
#include "base/digest.h"
#include "base/mem.h"

struct heard_name {
	struct tree_node node; /* the first: name_at casts */
	uint64_t list;         /* the last one that had it */
	uint64_t digest;
	struct slice name; /* behind this struct */
};

void heard_init(struct heard *heard)
{
	*heard = (struct heard){ 0 };
	tree_init(&heard->names, compare_slices,
		  TREE_KEY(struct heard_name, node, name));
}

static void forget(struct heard *heard, struct tree_node *node)
{
	tree_remove(&heard->names, node);
	mem_free(TREE_ENTRY(node, struct heard_name, node));
}

void heard_fini(struct heard *heard)
{
	struct tree_node *node;

	while ((node = tree_first(&heard->names)))
		forget(heard, node);
}

void heard_list(struct heard *heard)
{
	heard->lists++;
}

static uint64_t digest_of(const struct mupdate_record *record)
{
	const uint8_t state = (uint8_t)record->state;
	const struct slice pieces[] = {
		slice_of(&state, 1),
		record->location,
		SLICE_LIT("\n"),
		record->acl,
	};

	return xxh3_pieces(pieces, ARRAY_LEN(pieces));
}

static struct heard_name *add(struct heard *heard, struct slice text)
{
	struct heard_name *name = mem_alloc(sizeof(*name) + text.len);

	*name = (struct heard_name){ .name = slice_of(name + 1, text.len) };
	memcpy(name + 1, text.data, text.len);
	(void)tree_insert(&heard->names, &name->node);
	return name;
}

bool heard_take(struct heard *heard, const struct mupdate_record *record)
{
	struct tree_node *node = tree_find(&heard->names, &record->name);
	uint64_t digest = digest_of(record);
	struct heard_name *name;
	bool news;

	if (record->state == MUPDATE_GONE) {
		if (node)
			forget(heard, node);
		return true;
	}
	name = node ? TREE_ENTRY(node, struct heard_name, node)
		    : add(heard, record->name);
	news = !node || name->digest != digest;
	name->digest = digest;
	name->list = heard->lists;
	return news;
}

static const struct heard_name *name_at(const struct tree_node *node)
{
	return (const struct heard_name *)(const void *)node;
}

uint64_t heard_missing(const struct heard *heard)
{
	uint64_t missing = 0;

	TREE_FOREACH (&heard->names, node)
		missing += name_at(node)->list != heard->lists;
	return missing;
}

void heard_forget(struct heard *heard, heard_gone *gone, void *owner)
{
	struct tree_node *node = tree_first(&heard->names);

	while (node) {
		struct tree_node *next = tree_next(node);

		if (name_at(node)->list != heard->lists) {
			gone(owner, name_at(node)->name);
			forget(heard, node);
		}
		node = next;
	}
}
