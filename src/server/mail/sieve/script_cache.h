/*
 * Users' compiled scripts, by name and text, so an entry is never outdated.
 * Any thread may use the cache, and none waits for another.
 */
#ifndef SERVER_SIEVE_SCRIPT_CACHE_H
#define SERVER_SIEVE_SCRIPT_CACHE_H

#include "cluster/directory/accounts/scripts.h"
#include "sieve/sieve.h"

#define SCRIPT_CACHE_SLOTS 8192
#define SCRIPT_CACHE_BYTES (64u * 1024 * 1024)

struct script_cache;

struct script_cache *script_cache_new(void);
void script_cache_free(struct script_cache **cachep);

/*
 * A reference to the compiled script. One that is not cached takes
 * milliseconds. Errors are those of sieve_compile_tolerant.
 */
must_use enum err script_cache_get(struct script_cache *cache,
				   const struct script *stored,
				   struct sieve_script **script_r,
				   struct sieve_error *error_r);

#endif
