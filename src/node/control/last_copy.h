/*
 * Asks other replicas to read their bodies before a copy is given up
 * (plan_readers.h, read_check.h). The planner asks before it drops a replica,
 * and a new witness before it releases anything.
 *
 * A request names a group and a token, and is repeated until the reply comes.
 * A replica replies once it has read all bodies and none is missing or damaged.
 * All calls are made on the main loop.
 */
#ifndef NODE_CONTROL_LAST_COPY_H
#define NODE_CONTROL_LAST_COPY_H

#include "base/buf.h"
#include "cluster/plan/plan.h"

struct node;

/* The replies since the planner's last round. Zeroed: none. */
struct last_copy_replies {
	struct buf list;
};

/* False: the step has to wait, and its readers have been asked. */
bool last_copy_allows(struct node *node,
		      const struct last_copy_replies *replies,
		      const struct plan_cluster *cluster,
		      const struct plan_step *step);

void last_copy_take_reply(struct last_copy_replies *replies, uint32_t from,
			  struct slice payload);
void last_copy_forget(struct last_copy_replies *replies);

/* The handler of TOLD_LAST_COPY_ASKED. */
void last_copy_on_request(struct node *node, uint32_t from,
			  struct slice payload);

#endif
