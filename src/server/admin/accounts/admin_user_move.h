/*
 * Users that are moving between mail groups, for `status`.
 */
#ifndef SERVER_ADMIN_USER_MOVE_H
#define SERVER_ADMIN_USER_MOVE_H

#include "server/admin/admin_call.h"

/* Adds "user_moves" to `result`, and continues with admin_cluster. */
void admin_status_user_moves(struct admin_call *call, json_t *result);

#endif
