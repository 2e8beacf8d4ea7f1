/*
 * Results of schedule_look_up within one transaction. Each recipient's copy of
 * an event lists all attendees, so a batch meets the same addresses many times.
 */
#ifndef SERVER_DAV_PARTY_CACHE_H
#define SERVER_DAV_PARTY_CACHE_H

#include "server/protocols/dav/schedule_address.h"

struct party_cache;

/* It lives in `arena`, and is valid for one transaction. */
struct party_cache *party_cache_new(struct arena *arena);

struct itip_party party_cache_look_up(struct party_cache *cache,
				      struct schedule_scope *scope,
				      struct slice address, uint64_t only);

#endif
