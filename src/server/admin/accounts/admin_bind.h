/*
 * login_bind.h for admin commands, after a read index. `name` is copied.
 */
#ifndef SERVER_ADMIN_ACCOUNTS_ADMIN_BIND_H
#define SERVER_ADMIN_ACCOUNTS_ADMIN_BIND_H

#include "server/admin/admin_call.h"

/*
 * After a command has created or changed the account of the argument "name".
 * Always goes on at `next`. What went wrong becomes the call's warning, unless
 * it has one.
 */
void admin_bind_changed(struct admin_call *call, admin_step *next);

/* Before data is stored in an account. The call fails if a source is down. */
void admin_bind_before_data(struct admin_call *call, struct slice name,
			    admin_step *next);

#endif
