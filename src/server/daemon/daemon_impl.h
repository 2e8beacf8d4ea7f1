/*
 * What the files of server/daemon share.
 */
#ifndef SERVER_DAEMON_IMPL_H
#define SERVER_DAEMON_IMPL_H

#include "node/core/node.h"
#include "server/core/conn/server.h"

struct daemon {
	struct server server;
	int lock;               /* file descriptor of <data>/lock */
	bool running;           /* the threads of the loops were started */
	bool has_services;      /* they were started and are not freed yet */
	bool deaf;              /* the listeners are closed */
	bool join_failed;       /* halfway: the node must be restarted */
	struct node_stop *stop; /* NULL: not stopping */

	bool listens_for_nodes;
	struct entrance *entrances; /* one for each of server.listeners */
	struct seeker *seeker;      /* of a node that started blank; or NULL */
	uint64_t greeter_quiet_until_ms; /* no refusal is logged before */

	/* Services that only events and the table in services.def reach */
	struct object_reads *object_reads;
	struct second_opinions *second_opinions;
	struct imports *imports; /* catch-up of local replicas */
	struct exports *exports; /* catch-up of other nodes' replicas */

	struct cluster_clock *clock; /* node->clock, once it runs */
};

static inline struct daemon *daemon_of(const struct node *node)
{
	return container_of(node->server, struct daemon, server);
}

/* What the node calls back (hooks.c). */
extern const struct node_hooks daemon_hooks;

/* The hooks behind node_init, node_join and node_stop. */
void daemon_init(struct node *node, struct slice name, node_done *done,
		 void *arg);
void daemon_join(struct node *node, struct slice address, struct slice token,
		 node_done *done, void *arg);
void daemon_stop(struct node *node);

/* daemon_init for the node that `bootstrap` has chosen. */
void daemon_create(struct node *node, struct slice name, node_done *done,
		   void *arg);

/* A request to join that proves the bootstrap secret, in place of a token. */
struct sealed_join {
	struct slice name;   /* of this node */
	const char *address; /* of the member */
	const struct sha256 *key;
	struct slice request;
};

/* daemon_join with such a request, which is copied. */
void daemon_join_sealed(struct node *node, const struct sealed_join *join,
			node_done *done, void *arg);

/* Must a stop wait for the join that is under way, if there is one? */
bool daemon_join_holds_stop(const struct node *node);

/* Opens the links to other nodes, and accepts channels on them. */
must_use enum err daemon_open_links(struct node *node, struct buf *why);

/* On the main loop, when the groups are open and before they start. */
void services_start(struct node *node);

/* Starts those that had to wait for the upgrade, and ends that wait. */
void services_start_rest(struct node *node);

/* On the main loop. These three do nothing before services_start. */
void services_stop(struct node *node);
bool services_are_busy(const struct node *node);
void services_free(struct node *node); /* after the loops have ended */

/* Answers other nodes' queries from now on. Before the links are up. */
void daemon_serve_queries(struct node *node);

#endif
