/*
 * The callbacks that connect one group's replica to its node.
 */
#ifndef NODE_GROUP_HOOKS_H
#define NODE_GROUP_HOOKS_H

#include "node/core/node_groups.h"

struct replica_hooks group_hooks_of(struct node_group *group);

/* Sets up the state machine of the directory or of a mail group. */
struct replica_fsm *group_hooks_fsm_init(struct node_group *group);

#endif
