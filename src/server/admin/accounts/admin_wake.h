/*
 * user set --wake (docs/design/reconciling.md). Each step goes on with `next`,
 * or fails the call.
 */
#ifndef SERVER_ADMIN_WAKE_H
#define SERVER_ADMIN_WAKE_H

#include "server/admin/admin_call.h"

/*
 * Ends the dormancy of the account "name". If the source has the name again, it
 * also sets "reset_identity".
 */
void admin_wake_user(struct admin_call *call, admin_step *next);

/* Forgets that the account's user has left the source. */
void admin_wake_standing(struct admin_call *call, admin_step *next);

#endif
