/*
 * A hash table that never grows: what finds no slot is looked up each time
 * (party_cache.h).
 */
#include "server/protocols/dav/schedule/party_cache.h"

#include "base/digest.h"
#include "base/text/letter_case.h"

#define SLOTS 1024
#define PROBES_MAX 8

/*
 * Of the scope's user, only the domain affects the result. The exception is the
 * user's own address, which is not cached.
 */
struct entry {
	struct slice domain;
	struct slice address;
	struct itip_party party;
};

struct party_cache {
	struct arena *arena;
	struct entry *slots[SLOTS];
};

struct party_cache *party_cache_new(struct arena *arena)
{
	struct party_cache *cache = ARENA_NEW(arena, struct party_cache);

	cache->arena = arena;
	return cache;
}

struct itip_party party_cache_look_up(struct party_cache *cache,
				      struct schedule_scope *scope,
				      struct slice address, uint64_t only)
{
	uint64_t hash = xxh3(address);
	struct slice domain;
	struct slice local;

	if (letter_case_eq(address, scope->user))
		return schedule_look_up(scope, address);
	names_split_user(scope->user, &local, &domain);
	for (unsigned probe = 0; probe < PROBES_MAX; probe++) {
		struct entry **slot = &cache->slots[(hash + probe) % SLOTS];

		if (!*slot) {
			*slot = ARENA_NEW(cache->arena, struct entry);
			(*slot)->domain = arena_slice(cache->arena, domain);
			(*slot)->address = arena_slice(cache->arena, address);
			(*slot)->party = schedule_look_up_team(
				scope, address, only, cache->arena);
		}
		if (slice_eq((*slot)->address, address) &&
		    slice_eq((*slot)->domain, domain))
			return (*slot)->party;
	}
	return schedule_look_up_team(scope, address, only, cache->arena);
}
