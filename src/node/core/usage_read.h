/*
 * Reads how much mail users have, on any node and from any loop.
 *
 * A node with a replica of the group reads it after a read index; without a
 * majority the numbers may be stale. Any other node proposes USAGE, which costs
 * a log entry: use that for administration, not for every message.
 */
#ifndef NODE_USAGE_READ_H
#define NODE_USAGE_READ_H

#include "cluster/mailgroup/mailgroup_usage.h"
#include "node/core/node.h"

struct usage_read;

typedef void usage_read_done(struct usage_read *read);

/* The caller's storage, as are the arrays, until `done` has run. */
struct usage_read {
	/* set by the caller */
	struct node *node;
	struct executor *home;
	void *owner;
	uint32_t group;        /* directory_user.group */
	const uint64_t *roots; /* directory_user.id */
	struct mailgroup_usage *usages;
	size_t count; /* of both; at most MAILGROUP_USAGE_ROOTS_MAX */
	bool stale;   /* reads the local replica as it is, or fails at once */

	/* the result: ERR_NONE and `usages`, or ERR_UNAVAILABLE */
	enum err err;

	/* private */
	usage_read_done *done;
	struct read_index read;
	struct proposal proposal;
	struct task task;
};

/* `done` runs once on `home`, never inside this call. */
void usage_read_start(struct usage_read *read, usage_read_done *done);

#endif
