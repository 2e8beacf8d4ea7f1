/*
 * Whether a load balancer should send new clients to this node.
 *
 * All calls are made on the main loop.
 */
#ifndef SERVER_READINESS_H
#define SERVER_READINESS_H

#include <stdbool.h>

struct node;

struct unready {
	const char *reason; /* one word, for programs */
	const char *text;
	bool last_resort; /* it still serves users if no node is ready */
};

/*
 * NULL: the node is ready. It must have one of `roles` (enum directory_role).
 * Allowed at any time, also before its job has started.
 */
const struct unready *readiness_check(const struct node *node, unsigned roles);

/*
 * Of a ready node: it cannot serve every user, and no other node serves more.
 * It keeps its clients, or one stopped group would lock all users out.
 */
bool readiness_is_partial(const struct node *node, unsigned roles);

/* Of a ready node: a trouble that no other node is free of; or NULL. */
const struct unready *readiness_trouble(const struct node *node);

/* The node can still serve, and no other frontend is in a better state. */
bool readiness_is_last_resort(const struct node *node,
			      const struct unready *unready);

/*
 * Has the node been without a majority for some seconds? It must be serving.
 * This needs no probe, so it also works without listen.monitor.
 */
bool readiness_lacks_majority(const struct node *node);

#endif
