/*
 * The cache has several shards, each with a lock, a hash table and an LRU list.
 */
#include "store/bodies/body_cache.h"

#include "base/digest.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"

#define SHARDS 8
#define BUCKETS 4096 /* of a shard */

/*
 * A shard remembers offers in sets. With one place for each hash, two frames
 * that are read in turns would displace each other and never be cached.
 */
#define OFFER_SETS 256
#define OFFER_WAYS 8

struct entry {
	struct entry *same_bucket;
	struct list link;
	struct body_cache_key key;
	size_t len;
	uint8_t bytes[];
};

struct shard {
	pthread_mutex_t lock;
	struct entry *buckets[BUCKETS];
	struct list by_use; /* least recently used first */
	size_t bytes;
	uint32_t offers[OFFER_SETS][OFFER_WAYS]; /* fingerprints of keys */
};

struct body_cache {
	size_t shard_max;
	struct shard shards[SHARDS];
};

static uint64_t key_hash(const struct body_cache_key *key)
{
	return xxh3(slice_of(key, sizeof(*key)));
}

static struct shard *shard_lock(struct body_cache *cache, uint64_t hash)
{
	struct shard *shard = &cache->shards[hash % SHARDS];

	mutex_lock(&shard->lock);
	return shard;
}

/* The link to the key's entry, or the NULL that ends its bucket. */
static struct entry **shard_find(struct shard *shard,
				 const struct body_cache_key *key)
{
	struct entry **at = &shard->buckets[key_hash(key) / SHARDS % BUCKETS];

	while (*at && memcmp(&(*at)->key, key, sizeof(*key)) != 0)
		at = &(*at)->same_bucket;
	return at;
}

static void shard_trim(struct shard *shard, size_t bytes_max)
{
	while (shard->bytes > bytes_max) {
		struct list *link = list_take(&shard->by_use);
		struct entry *entry;

		MUST(link != NULL);
		entry = LIST_ENTRY(link, struct entry, link);
		*shard_find(shard, &entry->key) = entry->same_bucket;
		shard->bytes -= sizeof(*entry) + entry->len;
		mem_free(entry);
	}
}

struct body_cache *body_cache_new(size_t bytes_max)
{
	struct body_cache *cache = mem_zalloc(1, sizeof(*cache));

	cache->shard_max = bytes_max / SHARDS;
	for (unsigned i = 0; i < SHARDS; i++) {
		struct shard *shard = &cache->shards[i];

		/* tidy: allow mutex_init: bodies are read on all threads */
		mutex_init(&shard->lock);
		list_init(&shard->by_use);
	}
	return cache;
}

void body_cache_free(struct body_cache **cachep)
{
	struct body_cache *cache = *cachep;

	*cachep = NULL;
	for (unsigned i = 0; i < SHARDS; i++) {
		shard_trim(&cache->shards[i], 0);
		mutex_fini(&cache->shards[i].lock);
	}
	mem_free(cache);
}

bool body_cache_get(struct body_cache *cache, const struct body_cache_key *key,
		    size_t offset, uint8_t *out, size_t len)
{
	struct shard *shard = shard_lock(cache, key_hash(key));
	struct entry *entry = *shard_find(shard, key);
	bool found = entry && offset + len <= entry->len;

	if (found) {
		memcpy(out, entry->bytes + offset, len);
		list_remove(&entry->link);
		list_append(&shard->by_use, &entry->link);
	}
	mutex_unlock(&shard->lock);
	return found;
}

static void shard_add(struct shard *shard, const struct body_cache_key *key,
		      struct slice frame)
{
	struct entry **end = shard_find(shard, key);
	struct entry *entry;

	if (*end)
		return; /* another thread was faster */
	entry = *end = mem_alloc(sizeof(*entry) + frame.len);
	*entry = (struct entry){ .key = *key, .len = frame.len };
	memcpy(entry->bytes, frame.data, frame.len);
	list_init(&entry->link);
	list_append(&shard->by_use, &entry->link);
	shard->bytes += sizeof(*entry) + frame.len;
}

/* If it was not, this offer replaces the oldest of its set. */
static bool was_offered(struct shard *shard, uint64_t hash)
{
	uint32_t *set = shard->offers[hash / SHARDS % OFFER_SETS];
	uint32_t fingerprint = (uint32_t)(hash >> 32);

	for (unsigned i = 0; i < OFFER_WAYS; i++)
		if (set[i] == fingerprint)
			return true;
	memmove(set + 1, set, (OFFER_WAYS - 1) * sizeof(*set));
	set[0] = fingerprint;
	return false;
}

void body_cache_offer(struct body_cache *cache,
		      const struct body_cache_key *key, struct slice frame,
		      bool at_once)
{
	uint64_t hash = key_hash(key);
	struct shard *shard = shard_lock(cache, hash);

	if (at_once || was_offered(shard, hash)) {
		shard_add(shard, key, frame);
		shard_trim(shard, cache->shard_max);
	}
	mutex_unlock(&shard->lock);
}
