/*
 * A cluster forms itself from the section `bootstrap`
 * (docs/design/bootstrap.md). Functions run on the main loop unless they say
 * otherwise.
 *
 *   seeker.c   a blank node surveys the list, and creates or joins the cluster
 *   greeter.c  any node answers the surveys, and a master admits and replaces
 *   secret.c   the file of the secret
 */
#ifndef SERVER_DAEMON_BOOTSTRAP_H
#define SERVER_DAEMON_BOOTSTRAP_H

#include "node/core/node.h"

struct seeker;

/* Any thread; it blocks. `why` names the file and what is wrong with it. */
must_use enum err bootstrap_secret_read(const char *path, struct buf *why,
					struct sha256 *key_r);

/*
 * At the start of a blank node, before its loops run: checks the secret, makes
 * a new key, and listens for other nodes.
 */
must_use enum err seeker_prepare(struct node *node, struct buf *why);

/* Once the loops run. It works until the node is a member. */
struct seeker *seeker_new(struct node *node);

/* These take NULL, which is the seeker of a node that started as a member. */
unsigned seeker_position(const struct seeker *seeker); /* from 1; 0: none */
void seeker_stop(struct seeker *seeker);
bool seeker_is_busy(const struct seeker *seeker);
void seeker_free(struct seeker **seekerp);

/* On the bulk loop. False: it is another kind of request. */
bool greeter_take(struct node *node, struct peers_asked *asked);

#endif
