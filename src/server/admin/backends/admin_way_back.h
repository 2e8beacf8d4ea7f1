/*
 * What `user set --local` does for a user whom `migrate back` has handed over.
 * Both functions need call->txn and call->user, and then go on at `next`.
 */
#ifndef SERVER_ADMIN_WAY_BACK_H
#define SERVER_ADMIN_WAY_BACK_H

#include "server/admin/admin_call.h"

/* Before the user is local again: the mailboxes take changes. */
void admin_way_back_thaw(struct admin_call *call, admin_step *next);

/* Afterwards: forgets an unfinished switch. */
void admin_way_back_forget(struct admin_call *call, admin_step *next);

#endif
