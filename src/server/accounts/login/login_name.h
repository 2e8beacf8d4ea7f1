/*
 * Asks the account sources whether a name is that of one of their users, who
 * may be locked and need not have an account yet.
 */
#ifndef SERVER_LOGIN_NAME_H
#define SERVER_LOGIN_NAME_H

#include "cluster/directory/mailboxes/names.h"
#include "node/flow/flow.h"
#include "server/accounts/external/external.h"

/* ERR_NONE: it is. ERR_NOTFOUND: it is not. ERR_UNAVAILABLE: unknown. */
typedef void login_name_done(void *owner, enum err err);

/*
 * On the main loop. An address or another login name of a user does not count.
 * `name` is borrowed until `done`, which runs once and never before this has
 * returned.
 */
void login_name_find(const struct node *node, struct slice name,
		     login_name_done *done, void *owner);

struct login_name_found {
	struct external_user user; /* only its name and id; else zeroed */
	uint8_t name[NAMES_USER_MAX];
	bool has_unique_id; /* no other user can have it */
	uint32_t stamp;     /* as in struct standing */
};

/* The same as a step's wait, on any loop. */
must_use struct flow_next login_name_await(struct flow *flow, struct slice name,
					   struct login_name_found *found_r,
					   unsigned next);

/* Also finds a user who may only send mail, and one who `is_inactive`. */
must_use struct flow_next login_name_await_any(struct flow *flow,
					       struct slice name,
					       struct login_name_found *found_r,
					       unsigned next);

/*
 * The same, but a user who may only send needs `any`. Without an id that is
 * unique, it asks for the stamp.
 */
must_use struct flow_next
login_name_await_stamp(struct flow *flow, struct slice name, bool any,
		       struct login_name_found *found_r, unsigned next);

#endif
