/*
 * Lists the bodies and keywords that a mailbox holds, for an import that adds
 * only what is missing. The list includes everything acknowledged before it
 * began. It is read from this node's replica, or over a channel from another's.
 */
#ifndef SERVER_INVENTORY_H
#define SERVER_INVENTORY_H

#include <stdint.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/uidset.h"

struct node;

/* All on the main loop; slices are borrowed for the call. */
struct inventory_ops {
	/* SHA-256 hashes, one after another: one for each of `uids`. */
	void (*hashes)(void *owner, struct slice hashes,
		       const struct uidset *uids);
	/* A keyword in use; it may be reported more than once. */
	void (*keyword)(void *owner, struct slice name);
	/*
	 * The last call, never inside inventory_start. ERR_UNAVAILABLE: no
	 * current replica answers. ERR_DENIED: this node has no replica, and a
	 * channel needs a user with the right to read the mailbox. ERR_MOVED:
	 * its owner is changing groups.
	 */
	void (*done)(void *owner, enum err err);
};

/* On the main loop. It frees itself, and cannot be cancelled. */
void inventory_start(struct node *node, uint32_t group, uint64_t mailbox,
		     const struct inventory_ops *ops, void *owner);

#endif
