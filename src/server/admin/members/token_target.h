/*
 * What `murderctl token create` looks up among the members.
 */
#ifndef SERVER_TOKEN_TARGET_H
#define SERVER_TOKEN_TARGET_H

#include <stdbool.h>

#include "base/attr.h"
#include "cluster/plan/welcome.h"
#include "server/admin/admin_call.h"

/*
 * Fills the address and key hash of `token_r` with those of the member that the
 * new node will ask: this node, or a master if a node with these roles does not
 * connect to this one.
 *
 * A running member's name is refused. `*name_taken_r` is set for that of a dead
 * or leaving member: the token works once that member is gone.
 *
 * False: the call has failed.
 */
must_use bool token_target_find(struct admin_call *call,
				const struct directory_token *wanted,
				struct welcome_token *token_r,
				bool *name_taken_r);

#endif
