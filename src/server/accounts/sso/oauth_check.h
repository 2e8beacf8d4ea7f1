/*
 * Checks an OAuth token: by its signature, or by asking the provider.
 */
#ifndef SERVER_SSO_OAUTH_CHECK_H
#define SERVER_SSO_OAUTH_CHECK_H

#include "base/err.h"
#include "base/slice.h"
#include "base/task.h"

struct node;

/*
 * `text` is the user's name, or after an error its reason; it is borrowed for
 * the call. ERR_AUTH: the token is refused. ERR_UNAVAILABLE: nothing is known.
 * ERR_STALE: oauth.keys_file lacks the key that the token names, or the node's
 * secret may be why it is "not active"; a forger can cause that too.
 */
typedef void oauth_done(void *owner, enum err err, const char *text);

/* From any loop. `token` is borrowed until `done` runs, later, on `home`. */
void oauth_check(struct node *node, uint64_t client, struct slice token,
		 struct executor *home, oauth_done *done, void *owner);

/*
 * Finds out whether tokens can be checked. `header` is the first part of a
 * token that got ERR_STALE, or empty. On the main loop.
 */
void oauth_probe(struct node *node, struct slice header, oauth_done *done,
		 void *owner);

#endif
