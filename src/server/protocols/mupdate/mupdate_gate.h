/*
 * The MUPDATE listeners accept connections only while this node can serve them.
 *
 * Cyrus tries the next address of its master if a connection is refused, and
 * only then. If a node accepts the connection and then cannot check the login,
 * the user's CREATE fails although other nodes could have served it.
 *
 * On the main loop.
 */
#ifndef SERVER_MUPDATE_GATE_H
#define SERVER_MUPDATE_GATE_H

#include <stdbool.h>

#include "base/timer.h"
#include "node/flow/flow.h"

struct io_listener;
struct node;

/* Zeroed before mupdate_gate_begin. */
struct mupdate_gate {
	struct node *node;
	struct io_listener **listeners;
	unsigned listener_count;
	struct timer timer; /* for the next check */
	bool closed;        /* the listeners refuse connections */
	bool stopped;
	struct flow probe;
	bool starting; /* it began closed, and no probe has ended yet */
};

/*
 * Are the listeners to refuse connections from the moment they are bound? They
 * are in a cluster: after a crash the directory is back at its last checkpoint,
 * perhaps without the Cyrus user, until a leader says what is committed.
 */
bool mupdate_gate_starts_closed(const struct node *node);

/* The listeners are bound. The array stays valid until the node ends. */
void mupdate_gate_begin(struct node *node, struct io_listener **listeners,
			unsigned count, bool closed);

/* Before the listeners are closed. */
void mupdate_gate_stop(struct node *node);

#endif
