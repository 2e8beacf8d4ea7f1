/*
 * The cache of compiled scripts (script_cache.h).
 *
 * Each script has one slot. A thread takes the entry out of its slot while it
 * looks at it, so there is no lock. Another thread that finds the slot empty
 * in that moment compiles the script once more.
 */
#include "server/mail/sieve/script_cache.h"

#include <stdatomic.h>

#include "base/fault.h"
#include "base/mem.h"

struct entry {
	struct sha256 text;
	uint64_t name;
	struct sieve_script *script;
	size_t bytes;
};

struct script_cache {
	struct entry *_Atomic slots[SCRIPT_CACHE_SLOTS];
	atomic_size_t bytes;
	atomic_uint hand; /* the next slot to empty */
};

/* Stores `entry`, which may be NULL, and frees the slot's old entry. */
static void replace(struct script_cache *cache, size_t slot,
		    struct entry *entry)
{
	struct entry *old = atomic_exchange(&cache->slots[slot], entry);

	if (!old)
		return;
	atomic_fetch_sub(&cache->bytes, old->bytes);
	sieve_script_unref(&old->script);
	mem_free(old);
}

static void add(struct script_cache *cache, size_t slot, struct entry *entry)
{
	atomic_fetch_add(&cache->bytes, entry->bytes);
	for (size_t i = 0; i < SCRIPT_CACHE_SLOTS &&
			   atomic_load(&cache->bytes) > SCRIPT_CACHE_BYTES;
	     i++)
		replace(cache,
			atomic_fetch_add(&cache->hand, 1) % SCRIPT_CACHE_SLOTS,
			NULL);
	replace(cache, slot, entry);
}

static size_t slot_of(const struct script *stored)
{
	if (MUTANT("stale_script"))
		return xxh3(stored->name) % SCRIPT_CACHE_SLOTS;
	return (xxh3(sha256_slice(&stored->hash)) ^ xxh3(stored->name)) %
	       SCRIPT_CACHE_SLOTS;
}

static struct sieve_script *script_cache_find(struct script_cache *cache,
					      const struct script *stored)
{
	size_t slot = slot_of(stored);
	struct entry *entry = atomic_exchange(&cache->slots[slot], NULL);
	struct sieve_script *script = NULL;

	if (!entry)
		return NULL;
	if (entry->name == xxh3(stored->name) &&
	    (sha256_eq(&entry->text, &stored->hash) || MUTANT("stale_script")))
		script = sieve_script_ref(entry->script);
	replace(cache, slot, entry);
	return script;
}

enum err script_cache_get(struct script_cache *cache,
			  const struct script *stored,
			  struct sieve_script **script_r,
			  struct sieve_error *error_r)
{
	struct entry *entry;
	enum err err;

	*script_r = script_cache_find(cache, stored);
	if (*script_r)
		return ERR_NONE;
	err = sieve_compile_tolerant(stored->name, stored->text, script_r,
				     error_r);
	if (err)
		return err;
	entry = mem_alloc(sizeof(*entry));
	*entry = (struct entry){ stored->hash, xxh3(stored->name),
				 sieve_script_ref(*script_r),
				 sieve_script_memory(*script_r) };
	add(cache, slot_of(stored), entry);
	return ERR_NONE;
}

struct script_cache *script_cache_new(void)
{
	return mem_zalloc(1, sizeof(struct script_cache));
}

void script_cache_free(struct script_cache **cachep)
{
	for (size_t slot = 0; slot < SCRIPT_CACHE_SLOTS; slot++)
		replace(*cachep, slot, NULL);
	mem_free(*cachep);
	*cachep = NULL;
}
