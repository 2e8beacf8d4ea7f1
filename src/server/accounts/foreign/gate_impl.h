/*
 * The state of the gate, shared by gate.c and gate_drain.c.
 */
#ifndef SERVER_FOREIGN_GATE_IMPL_H
#define SERVER_FOREIGN_GATE_IMPL_H

#include <stdatomic.h>

#include "node/flow/flow.h"
#include "server/accounts/foreign/gate.h"

/* The part of one session loop. Only that loop touches it. */
struct gate_loop {
	struct gate *gate;
	struct list inside; /* struct gate_pass */
	struct flow probe;
	bool confirmed; /* a read index has succeeded since the start */
};

struct gate {
	struct node *node;
	struct gate_loop *loops;
	atomic_uint busy;   /* reads and counts under way */
	struct list drains; /* struct drain; the main loop's */
};

/* On `loop`: counts the passes of `user` that stay inside after `hurry`. */
unsigned gate_count_inside(struct server_loop *loop, struct slice user,
			   bool shared);

/* Appends the mailbox's owner, or else its root and returns true: shared. */
bool gate_add_tree(struct slice mailbox, struct buf *name);

#endif
