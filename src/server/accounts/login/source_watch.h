/*
 * Ends the sessions of users whom their account source has disabled or removed,
 * or whose hash it has changed. Each login is asked again, without its
 * password, every sources.recheck. Sessions stay while the source is down.
 */
#ifndef SERVER_SOURCE_WATCH_H
#define SERVER_SOURCE_WATCH_H

#include "server/accounts/external/external.h"

struct client;
struct login;
struct settings;
struct store_txn;

/* What the sources may know about a login's client. */
struct external_origin source_origin_of(const struct login *login);

/* Watches a connection that is bound after this answer. On its loop. */
void source_watch_add(const struct login *login,
		      const struct external_ask *ask);

/* After that, also for a proxy's user. */
void source_watch_add_target(const struct login *login,
			     const struct external_ask *ask);

/*
 * The same for a user whom a foreign backend has let in. The sources have a say
 * once one of them has found the user.
 */
void source_watch_add_foreign(const struct login *login, struct slice user);

/* login_source_state at a login by a credential or to the account page. */
uint64_t source_watch_state(const struct client *client);

/* The login has ended. */
void source_watch_remove(struct client *client);

#endif
