/*
 * A node asks to join, and this one, a member, answers (architecture.md 10).
 *
 * The directory takes the token and makes the node a member. Its own group gets
 * a replica there. The answer has the cluster, node id, replica and members.
 *
 * Whatever is lost on the way: who asks again with the same key and token gets
 * the same answer.
 */
#ifndef SERVER_ADMIT_H
#define SERVER_ADMIT_H

#include "node/mesh/peers.h"

struct node;
struct welcome_ask;

/* The hook `ask` of peers.h: on the bulk loop. */
void admit_ask(struct node *node, struct peers_asked *asked);

/* On the main loop of a member: the same for a request that it has made up. */
void admit_join(struct node *node, struct peers_asked *asked,
		const struct welcome_ask *ask);

/* Likewise, for a node whose JOIN has made it the member `joiner` before. */
void admit_again(struct node *node, struct peers_asked *asked, uint32_t joiner);

#endif
