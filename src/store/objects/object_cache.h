/*
 * A bounded cache on disk for bodies that were read from objects. Any thread
 * that may block.
 *
 * It is never a replica's copy: it is not synced, does not survive the process,
 * and may drop a body at any time. Bodies are appended to slabs, which are
 * files without a name. The slab that was read least recently goes first.
 */
#ifndef STORE_OBJECT_CACHE_H
#define STORE_OBJECT_CACHE_H

#include "store/bodies/body_fallback.h"

#define OBJECT_CACHE_SLABS 32 /* of the usual size, in a full cache */

/* A body counts for at least so many bytes, which bounds the memory. */
#define OBJECT_CACHE_WEIGHT_MIN 8192

/*
 * Bodies above a quarter of the cache that it has at once. Each counts for a
 * quarter, so that the readers of large messages do not evict each other's.
 */
#define OBJECT_CACHE_OVERSIZED_MAX 3

/* Bytes that are written between two looks at the disk's free space. */
#define OBJECT_CACHE_UNCHECKED_MAX (4u << 20)

struct object_cache;
struct cached_body;

struct object_cache_options {
	struct disk *disk;
	const char *directory; /* copied */
	uint64_t bytes_max;    /* but see OBJECT_CACHE_OVERSIZED_MAX */
	uint64_t min_free;     /* it shrinks to leave the disk so many bytes */
	uint64_t reserve;      /* no write takes the disk below so many */

	/* A marked body is being read. It takes the mark; on that thread. */
	void (*reached)(void *arg, void *mark);
	void *arg;
};

/* Touches no file yet. */
struct object_cache *
object_cache_new(const struct object_cache_options *options);
void object_cache_free(struct object_cache **cachep);

/* For body_store_set_fallback. */
struct body_fallback *object_cache_fallback(struct object_cache *cache);

bool object_cache_has(struct object_cache *cache, const struct sha256 *hash);

/* Bytes on the disk. */
uint64_t object_cache_size(struct object_cache *cache);

/*
 * Adding a body: begin, add each BODY_CHUNK bytes, then commit or abort. The
 * errors are the disk's; ERR_FULL also if the body does not fit now.
 */
must_use enum err object_cache_begin(struct object_cache *cache,
				     const struct sha256 *hash, uint64_t length,
				     struct cached_body **body_r);
must_use enum err object_cache_add(struct object_cache *cache,
				   struct cached_body *body,
				   struct slice bytes);

/* The caller has checked the hash. Takes `mark`: from mem_alloc, or NULL. */
void object_cache_commit(struct object_cache *cache, struct cached_body **bodyp,
			 void *mark);

/* *bodyp may be NULL. */
void object_cache_abort(struct object_cache *cache, struct cached_body **bodyp);

#endif
