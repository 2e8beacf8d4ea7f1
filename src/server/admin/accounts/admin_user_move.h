/*
 * Users that are moving between mail groups, for `status` and `rebalance`.
 */
#ifndef SERVER_ADMIN_USER_MOVE_H
#define SERVER_ADMIN_USER_MOVE_H

#include "server/admin/admin_call.h"

/* The "user_moves" of `status`. On the status thread. */
json_t *admin_user_moves_json(const struct node *node);

struct directory_move_user;

/* A step's flow_propose of MOVE_USER; it may refuse the call instead. */
must_use struct flow_next
admin_propose_user_move(struct flow *flow,
			const struct directory_move_user *command,
			unsigned next);

#endif
