/*
 * Asks the account sources whether a name is that of one of their users, who
 * may be locked and need not have an account yet. Main loop only.
 */
#ifndef SERVER_LOGIN_NAME_H
#define SERVER_LOGIN_NAME_H

#include "base/err.h"
#include "base/slice.h"

struct node;

/* ERR_NONE: it is. ERR_NOTFOUND: it is not. ERR_UNAVAILABLE: unknown. */
typedef void login_name_done(void *owner, enum err err);

/*
 * An address or another login name of a user does not count. `name` is borrowed
 * until `done`, which runs once and never before this has returned.
 */
void login_name_find(const struct node *node, struct slice name,
		     login_name_done *done, void *owner);

#endif
