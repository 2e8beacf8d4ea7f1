/*
 * The options --quota and --quota-messages of the commands on users.
 */
#ifndef SERVER_ADMIN_QUOTA_H
#define SERVER_ADMIN_QUOTA_H

#include "cluster/directory/accounts/quota.h"
#include "cluster/mailgroup/mailgroup.h"
#include "server/admin/admin_call.h"

/* Whether the request has either option. */
bool admin_quota_is_given(const struct admin_call *call);

/*
 * Replaces each value whose option is given by the value to store (quota.h).
 * False: the call has failed.
 */
must_use bool admin_quota_options(struct admin_call *call, uint64_t *bytes,
				  uint64_t *messages);

/*
 * Sets the limits of the user "name", then continues at `next`. If the user is
 * above them, the call gets a warning. It uses call->state until then.
 */
void admin_quota_set(struct admin_call *call, admin_step *next);

struct usage_read;

/* Reads the usage of call->user. The call is the owner of `read`. */
void admin_read_usage(struct admin_call *call, struct usage_read *read,
		      struct mailgroup_usage *usage_r,
		      void (*done)(struct usage_read *read));

/* A row like those of `quota list`. `usage` is NULL if it is unknown. */
json_t *admin_quota_row(struct slice name, struct quota_limits limits,
			const struct mailgroup_usage *usage);

#endif
