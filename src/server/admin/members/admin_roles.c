/*
 * `murderctl enforce-roles on|off` (cluster/directory/roles.h).
 */
#include "cluster/directory/directory_command.h"
#include "cluster/directory/roles.h"
#include "server/admin/admin_call.h"

static void stored(struct admin_call *call)
{
	admin_ok(call, NULL);
}

static void store(struct admin_call *call)
{
	struct directory_setting_put command = {
		.name = SLICE_LIT(ROLES_SETTING),
	};
	enum err err;

	if (!admin_has(call, FEATURE_ROLES))
		return;
	if (slice_eq(admin_text_or_none(call, "state"), SLICE_LIT("on")))
		command.value = SLICE_LIT(ROLES_SETTING_ON);
	err = directory_setting_put_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_SETTING_PUT, err, "enforce-roles",
		      stored);
}

void admin_enforce_roles(struct admin_call *call)
{
	struct slice state;

	if (!admin_text(call, "state", &state))
		return;
	if (slice_eq(state, SLICE_LIT("on")) ||
	    slice_eq(state, SLICE_LIT("off")))
		admin_read_index(call, 0, store);
	else
		admin_fail(call, ERR_INVALID, "enforce-roles needs on or off");
}
