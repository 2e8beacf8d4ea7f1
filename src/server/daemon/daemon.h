/*
 * Starts and ends a node. In between, the caller runs the main loop, which
 * node_stop (node.h) ends.
 */
#ifndef SERVER_DAEMON_H
#define SERVER_DAEMON_H

#include "node/core/node.h"

/*
 * Before node_start, and blocking: if the data directory has been moved or
 * copied, looks for its original. ERR_EXISTS: that runs; `why` says what to do.
 */
must_use enum err node_check_original(const struct settings *settings,
				      struct buf *why);

/*
 * Locks the data directory, opens what is there and starts to serve; a node
 * that was never initialised only answers murderctl. ERR_LOCKED, ERR_CORRUPT
 * and the like: `why` says what to do; nothing runs any more.
 */
must_use enum err node_start(struct node *node, const struct settings *settings,
			     struct io_loop *main_loop, struct buf *why);

/*
 * Gives this node the events of the process's log, for its history and traces.
 * Call it after node_start, and with NULL before node_fini.
 */
void node_tap_events(struct node *node);

/* After the main loop has ended. */
void node_fini(struct node *node);

#endif
