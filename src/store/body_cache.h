/*
 * A bounded cache of decompressed frames, shared by all threads.
 *
 * A frame is known by its position. Segments never change and a process never
 * reuses their numbers, so nothing in the cache becomes wrong.
 */
#ifndef STORE_BODY_CACHE_H
#define STORE_BODY_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

#define BODY_CACHE_MAX (32u * 1024 * 1024) /* bytes */

struct body_cache;

struct body_cache_key {
	uint64_t segment;
	uint64_t record; /* its offset in the segment */
	uint64_t frame;  /* its offset in the body */
};

/* An empty cache that evicts frames to stay within `bytes_max`. */
struct body_cache *body_cache_new(size_t bytes_max);
void body_cache_free(struct body_cache **cachep);

/* Copies a range of the frame. False: the frame is not cached. */
bool body_cache_get(struct body_cache *cache, const struct body_cache_key *key,
		    size_t offset, uint8_t *out, size_t len);

/*
 * Offers a frame that was just decompressed. It is kept if it was offered a
 * short time before, or `at_once`; a scan thus evicts nothing.
 */
void body_cache_offer(struct body_cache *cache,
		      const struct body_cache_key *key, struct slice frame,
		      bool at_once);

#endif
