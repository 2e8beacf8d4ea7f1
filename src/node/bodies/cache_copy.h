/*
 * Makes a body of the cache (body_fallback.h) a copy in the body store.
 */
#ifndef NODE_CACHE_COPY_H
#define NODE_CACHE_COPY_H

#include "node/bodies/courier.h"

struct cache_copy;

typedef void cache_copy_done(struct cache_copy *copy);

struct cache_copy {
	/* set by the caller; the rest is zero */
	const struct courier_config *config;
	struct sha256 hash;
	uint64_t length;

	/* Of body_write_finish; ERR_UNAVAILABLE: the cache has dropped it. */
	enum err err;

	/* own */
	cache_copy_done *done;
	struct body_write write;
	uint64_t offset; /* of the next read */
	struct buf bytes;
	size_t written;  /* of `bytes` */
	bool is_waiting; /* for room */
	struct task task;
};

/* On the courier's loop, as `done`, which runs once and later. */
void cache_copy_start(struct cache_copy *copy, cache_copy_done *done);

#endif
