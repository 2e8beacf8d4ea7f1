/*
 * Links of a running node: they know who it is, who the others are by the
 * directory's member rows, and where frames go.
 */
#ifndef SERVER_NODE_PEERS_H
#define SERVER_NODE_PEERS_H

#include "base/buf.h"
#include "base/err.h"
#include "io/net/listener.h"
#include "node/core/node.h"

/*
 * Before the groups open. A node that is no member yet (joining) has links
 * that can only ask; node_peers_raised makes it one.
 */
must_use enum err node_peers_open(struct node *node, struct buf *why);

/* When the groups are open and before they start. On the main loop. */
void node_peers_start(struct node *node);

/* Links come up within this time, also if only the other node can dial. */
#define NODE_LINKS_MS (PEERS_DIAL_MAX_MS + 1000)
#define NODE_LINKS_RETRY_MS 20 /* between the tries of a request that waits */

/*
 * This node has just started, or a member changes its key: a node without a
 * link may have one in a moment, so requests wait for it. Any thread.
 */
bool node_peers_are_awaited(const struct node *node);

/* Starts that wait, before the caller does something that cuts the links. */
void node_peers_await(struct node *node);

/* On the main loop: the start count, or the whole identity, is another. */
void node_peers_raised(struct node *node);

/* What one node tells another, outside of all groups. */
enum told_kind {
	TOLD_REPORT = 1,           /* report.h */
	TOLD_ORDER = 2,            /* order.h */
	TOLD_CLAIM = 3,            /* claims.h; nothing follows */
	TOLD_KEY_ASKED = 4,        /* roster.h; the hash of a key follows */
	TOLD_KEY_KNOWN = 5,        /* the answer, likewise */
	TOLD_TROUBLES = 16,        /* trouble.h */
	TOLD_SWEEP = 17,           /* mail has left the node; nothing follows */
	TOLD_SEND_NOW = 18,        /* sender_try_now; nothing follows */
	TOLD_LINKS = 20,           /* wiring.h */
	TOLD_LINK_REPORT = 21,     /* link_report.h */
	TOLD_CHECKS = 22,          /* check_list.h */
	TOLD_GATE_ASKED = 24,      /* gate_drain.c */
	TOLD_GATE_ANSWER = 25,     /* likewise */
	TOLD_SESSIONS_ASKED = 32,  /* sessions.h */
	TOLD_SESSIONS_ANSWER = 33, /* likewise */
	TOLD_TRACE_ASKED = 34,     /* admin_trace.c; answered as the above */
	TOLD_LOGBOOK_ASKED = 35,   /* admin_log_search.c; likewise */
	TOLD_TICKET_KEYS = 40,     /* ticket_keys.h */
	TOLD_FRONTEND = 41,        /* frontends.h */
	TOLD_VERSION = 42,         /* reports.h */
	TOLD_CERTIFICATE = 44,     /* certificate/exchange.c */
	TOLD_LOGINS = 45,          /* login_guard.h */
	TOLD_ACCOUNT_WANTED = 46,  /* second_opinion.h */
	TOLD_DISK = 48,            /* disk_score.h */
	TOLD_LAST_COPY_ASKED = 49, /* last_copy.h */
	TOLD_LAST_COPY_READ = 50,  /* likewise */
	TOLD_FRONTIERS_ASKED = 51, /* peer_frontiers.h */
	TOLD_FRONTIERS = 52,       /* likewise */
	TOLD_CLOCK = 56,          /* cluster_clock.h; handled on the log loop */
	TOLD_PLACEMENT = 60,      /* placement_report.h */
	TOLD_OFFSITE = 68,        /* offsite.h */
	TOLD_ROLL_CALL = 72,      /* clones.h */
	TOLD_OBJECTS_ORDER = 76,  /* admin/objects/mover.h */
	TOLD_OBJECTS_ANSWER = 77, /* likewise */
	TOLD_OBJECTS_REACH = 78,  /* admin/objects/bucket_watch.h */
	TOLD_HEARTBEAT = 80,      /* heartbeat.h; handled on the log loop */
};

/*
 * To node `to`, or to all others (0); `octets` are copied, and are fewer than
 * PEER_NODE_MAX. Lost where there is no link, and passed over by a release that
 * does not know the kind. Any thread.
 */
void node_peers_tell(struct node *node, uint32_t to, enum told_kind kind,
		     struct slice octets);

/* The same for a routine message: it may wait for the next heartbeat. */
void node_peers_tell_later(struct node *node, uint32_t to, enum told_kind kind,
			   struct slice octets);

/* A heartbeat_send; `arg` is the node. */
void node_peers_send_heartbeat(void *arg, uint32_t to, struct slice items);

/* Rows of members have changed. Any thread. */
void node_peers_wake(struct node *node);

/*
 * Of a node that has joined and has no rows yet: the members as it was told.
 */
struct welcome;
void node_peers_welcome(struct node *node, const struct welcome *welcome);

/*
 * Cuts all links; `stopped` runs on the log loop. From the main loop, before
 * the groups stop; of a node whose links were
 * started.
 */
typedef void node_peers_stopped(struct node *node);
void node_peers_stop(struct node *node, node_peers_stopped *stopped);

/* After the loops have ended; the links need not have been opened. */
void node_peers_free(struct node *node);

/* Of a listener for other nodes; `arg` is the node. */
void node_peers_accept(void *arg, struct io_loop *loop,
		       struct io_accepted *accepted);

#endif
