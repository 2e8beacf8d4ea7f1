/*
 * A bounded cache of decompressed frames, shared by all threads.
 *
 * A frame is known by the hash of its body, so a hit needs no index lookup.
 * After damage was found, readers use a new epoch: frames of the bad copy must
 * not be taken for those of its replacement.
 */
#ifndef STORE_BODY_CACHE_H
#define STORE_BODY_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/digest.h"
#include "base/slice.h"

#define BODY_CACHE_MAX (32u * 1024 * 1024) /* bytes */

struct body_cache;

struct body_cache_key {
	struct sha256 body;
	uint64_t epoch;
	uint64_t frame; /* its offset in the body */
};

/* An empty cache that evicts frames to stay within `bytes_max`. */
struct body_cache *body_cache_new(size_t bytes_max);
void body_cache_free(struct body_cache **cachep);

/* Copies a range of the frame. False: it is not cached, or is shorter. */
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
