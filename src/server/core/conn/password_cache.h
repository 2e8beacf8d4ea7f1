/*
 * The verified passwords of a node (auth/remember.h). All session loops share
 * them, because a user's next connection goes to any loop.
 */
#ifndef SERVER_PASSWORD_CACHE_H
#define SERVER_PASSWORD_CACHE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/slice.h"

struct node;
struct password_cache;
struct server_loop;

struct password_cache *password_cache_new(const struct node *node);
void password_cache_free(struct password_cache **cachep);

/* Applies a changed login.remember. */
void password_cache_reload(const struct node *node);

/* These two run on `loop`. */
bool password_cache_has(const struct server_loop *loop, struct slice user,
			uint64_t key_version, struct slice password);
void password_cache_add(const struct server_loop *loop, struct slice user,
			uint64_t key_version, struct slice password);

#endif
