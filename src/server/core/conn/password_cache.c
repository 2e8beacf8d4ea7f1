/*
 * One table of verified passwords under a lock.
 */
#include "server/core/conn/password_cache.h"

#include "auth/remember.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "node/core/node.h"
#include "server/core/conn/loop.h"
#include "server/core/conn/server.h"

struct password_cache {
	pthread_mutex_t lock;
	struct remember *table;
};

struct password_cache *password_cache_new(const struct node *node)
{
	struct password_cache *cache = mem_zalloc(1, sizeof(*cache));

	/* tidy: allow mutex_init: held for one HMAC */
	mutex_init(&cache->lock);
	cache->table =
		remember_new(node->random, node->settings->login_remember_ms);
	return cache;
}

void password_cache_free(struct password_cache **cachep)
{
	struct password_cache *cache = *cachep;

	*cachep = NULL;
	remember_free(&cache->table);
	mutex_fini(&cache->lock);
	mem_free(cache);
}

static struct remember *lock(const struct node *node)
{
	struct password_cache *cache = node->server->passwords;

	mutex_lock(&cache->lock);
	return cache->table;
}

static void unlock(const struct node *node)
{
	mutex_unlock(&node->server->passwords->lock);
}

void password_cache_reload(const struct node *node)
{
	remember_set_keep(node->server->passwords->table,
			  node->settings->login_remember_ms);
}

bool password_cache_has(const struct server_loop *loop, struct slice user,
			uint64_t key_version, struct slice password)
{
	uint64_t now_ms = clock_mono_ms(io_loop_clock(loop->io));
	bool has = remember_has(lock(loop->node), now_ms, user, key_version,
				password);

	unlock(loop->node);
	return has;
}

void password_cache_add(const struct server_loop *loop, struct slice user,
			uint64_t key_version, struct slice password)
{
	uint64_t now_ms = clock_mono_ms(io_loop_clock(loop->io));

	remember_add(lock(loop->node), now_ms, user, key_version, password);
	unlock(loop->node);
}
