/*
 * `murderctl node enforce-roles strict|on|off`
 * (cluster/directory/members/roles.h).
 */
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/roles.h"
#include "server/admin/admin_call.h"

static void store(struct admin_call *call)
{
	/* "on" never widens access. */
	bool strict = admin_is(call, "state", "strict") ||
		      roles_are_strict(call->txn);
	struct slice value = SLICE_NONE;

	if (!admin_is(call, "state", "off"))
		value = slice_str(strict ? ROLES_SETTING_STRICT
					 : ROLES_SETTING_ON);
	admin_put_setting(call, ROLES_SETTING, value, "node enforce-roles",
			  admin_done);
}

static void read_state(struct admin_call *call)
{
	admin_read_directory(call, store);
}

/* The choice is recorded first, so that no upgrade overrides it. */
void admin_enforce_roles(struct admin_call *call)
{
	admin_put_setting(call, ROLES_SETTING_CHOSEN,
			  SLICE_LIT(ROLES_SETTING_ON), "node enforce-roles",
			  read_state);
}
