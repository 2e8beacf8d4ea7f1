/*
 * Finishes a USER_REMOVE that has `in_steps`.
 */
#ifndef NODE_FLOW_USER_REMOVAL_H
#define NODE_FLOW_USER_REMOVAL_H

#include "node/flow/flow.h"

/* Was the flow's last command such a one, and has it left folders? */
bool user_removal_has_more(const struct flow *flow);

/*
 * Proposes the next step. Some folders are deleted by now, so if the flow fails
 * later, its outcome is unknown.
 */
must_use struct flow_next user_removal_continue(struct flow *flow,
						unsigned next);

#endif
