/*
 * A group's last standby goes only after the sole voter has read all its
 * bodies. Damage that nothing has found yet would otherwise become a loss.
 *
 * The planner asks the voter in each round, naming the group and the epoch of
 * its record. The voter replies once its check has ended without damage. All
 * calls are made on the main loop.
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

/* False: the step has to wait, and the voter has been asked. */
bool last_copy_allows(struct node *node,
		      const struct last_copy_replies *replies,
		      const struct plan_cluster *cluster,
		      const struct plan_step *step);

void last_copy_take_reply(struct last_copy_replies *replies,
			  struct slice payload);
void last_copy_forget(struct last_copy_replies *replies);

/* The handler of TOLD_LAST_COPY_ASKED. */
void last_copy_on_request(struct node *node, uint32_t from,
			  struct slice payload);

#endif
