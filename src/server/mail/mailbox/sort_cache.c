/*
 * A tree by name, and a list of the tables that are not in use, oldest first.
 */
#include "server/mail/mailbox/sort_cache.h"

#include "base/compare.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "base/tree.h"

struct slot {
	struct tree_node node; /* first */
	struct list link;
	struct sort_cache_name name;
	struct sort_cache_table table; /* zeroed: it is taken */
};

struct sort_cache {
	pthread_mutex_t lock;
	struct tree slots;
	struct list idle;
	size_t bytes;
	bool is_closed;
};

static bool is_imap(struct sort_cache_name name)
{
	return name.reader == 0;
}

static int compare_names(const void *left, const void *right)
{
	const struct sort_cache_name *a = left;
	const struct sort_cache_name *b = right;

	if (a->mailbox != b->mailbox)
		return compare_numbers(a->mailbox, b->mailbox);
	return a->reader != b->reader
		       ? compare_numbers(a->reader, b->reader)
		       : compare_numbers(a->uidvalidity, b->uidvalidity);
}

static void free_slots(struct list *slots)
{
	LIST_FOREACH_SAFE (slots, it) {
		struct slot *slot = LIST_ENTRY(it, struct slot, link);

		if (slot->table.data)
			slot->table.free(slot->table.data);
		mem_free(slot);
	}
}

struct sort_cache *sort_cache_new(void)
{
	struct sort_cache *cache = mem_zalloc(1, sizeof(*cache));

	/* tidy: allow mutex_init: loops and workers share the cache */
	mutex_init(&cache->lock);
	tree_init(&cache->slots, compare_names,
		  TREE_KEY(struct slot, node, name));
	list_init(&cache->idle);
	return cache;
}

void sort_cache_free(struct sort_cache **cachep)
{
	struct sort_cache *cache = *cachep;

	*cachep = NULL;
	free_slots(&cache->idle);
	mutex_fini(&cache->lock);
	mem_free(cache);
}

bool sort_cache_take(struct sort_cache *cache, struct sort_cache_name name,
		     void **data_r)
{
	struct tree_node *node;
	struct slot *slot;

	mutex_lock(&cache->lock);
	if (cache->is_closed && is_imap(name)) {
		mutex_unlock(&cache->lock);
		*data_r = NULL;
		return false;
	}
	node = tree_find(&cache->slots, &name);
	if (node) {
		slot = TREE_ENTRY(node, struct slot, node);
	} else {
		slot = mem_zalloc(1, sizeof(*slot));
		slot->name = name;
		list_init(&slot->link);
		MUST(!tree_insert(&cache->slots, &slot->node));
	}
	*data_r = slot->table.data;
	list_remove(&slot->link);
	cache->bytes -= slot->table.bytes;
	slot->table = (struct sort_cache_table){ 0 };
	mutex_unlock(&cache->lock);
	return !node || *data_r;
}

static void evict(struct sort_cache *cache, struct slot *slot,
		  struct list *evicted)
{
	tree_remove(&cache->slots, &slot->node);
	list_remove(&slot->link);
	list_append(evicted, &slot->link);
	cache->bytes -= slot->table.bytes;
}

/* Makes the reader's tables beyond its share the oldest, except `newest`. */
static void demote_surplus(struct sort_cache *cache, const struct slot *newest)
{
	struct list surplus = LIST_INIT(surplus);
	size_t bytes = newest->table.bytes;
	size_t count = 1;

	for (struct list *it = newest->link.prev; it != &cache->idle;) {
		struct slot *slot = LIST_ENTRY(it, struct slot, link);

		it = it->prev;
		if (slot->name.reader != newest->name.reader)
			continue;
		bytes += slot->table.bytes;
		if (++count <= SORT_CACHE_MAILBOXES / SORT_CACHE_SHARES &&
		    bytes <= SORT_CACHE_BYTES / SORT_CACHE_SHARES)
			continue;
		list_remove(&slot->link);
		list_append(&surplus, &slot->link);
	}
	for (struct list *it; (it = list_take(&surplus)) != NULL;)
		list_prepend(&cache->idle, it);
}

void sort_cache_put(struct sort_cache *cache, struct sort_cache_name name,
		    struct sort_cache_table table)
{
	struct list evicted = LIST_INIT(evicted);
	struct tree_node *node;
	struct slot *slot;

	mutex_lock(&cache->lock);
	node = tree_find(&cache->slots, &name);
	MUST(node);
	slot = TREE_ENTRY(node, struct slot, node);
	slot->table = table;
	cache->bytes += slot->table.bytes;
	list_append(&cache->idle, &slot->link);
	if (!table.data || slot->table.bytes > SORT_CACHE_BYTES)
		evict(cache, slot, &evicted);
	else if (name.reader != 0)
		demote_surplus(cache, slot);
	while (!list_empty(&cache->idle) &&
	       (cache->bytes > SORT_CACHE_BYTES ||
		cache->slots.count > SORT_CACHE_MAILBOXES))
		evict(cache, LIST_ENTRY(cache->idle.next, struct slot, link),
		      &evicted);
	mutex_unlock(&cache->lock);
	free_slots(&evicted);
}

bool sort_cache_close(struct sort_cache *cache)
{
	struct list evicted = LIST_INIT(evicted);
	bool is_empty = true;

	mutex_lock(&cache->lock);
	cache->is_closed = true;
	LIST_FOREACH_SAFE (&cache->idle, it) {
		struct slot *slot = LIST_ENTRY(it, struct slot, link);

		if (is_imap(slot->name) || slot->name.uidvalidity != 0)
			evict(cache, slot, &evicted);
	}
	TREE_FOREACH (&cache->slots, it)
		is_empty &= !is_imap(TREE_ENTRY(it, struct slot, node)->name);
	mutex_unlock(&cache->lock);
	free_slots(&evicted);
	return is_empty;
}

void sort_cache_open(struct sort_cache *cache)
{
	mutex_lock(&cache->lock);
	cache->is_closed = false;
	mutex_unlock(&cache->lock);
}
