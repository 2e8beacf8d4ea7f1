/*
 * `murderctl enforce-roles strict|on|off` (cluster/directory/members/roles.h).
 */
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/roles.h"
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
	struct slice state = admin_text_or_none(call, "state");
	bool strict = slice_eq(state, SLICE_LIT("strict"));
	struct store_txn *txn;
	enum err err;

	if (!admin_has(call, strict ? FEATURE_TRUST_BY_ROLE : FEATURE_ROLES) ||
	    !admin_read(call, 0, &txn))
		return;
	strict |= roles_are_strict(txn); /* "on" never widens access */
	if (!admin_read_end(call, &txn))
		return;
	if (!slice_eq(state, SLICE_LIT("off")))
		command.value = slice_str(strict ? ROLES_SETTING_STRICT
						 : ROLES_SETTING_ON);
	err = directory_setting_put_encode(&command, admin_body(call));
	admin_propose(call, 0, DIRECTORY_SETTING_PUT, err, "enforce-roles",
		      stored);
}

void admin_enforce_roles(struct admin_call *call)
{
	struct slice state;

	if (!admin_text(call, "state", &state))
		return;
	if (slice_eq(state, SLICE_LIT("strict")) ||
	    slice_eq(state, SLICE_LIT("on")) ||
	    slice_eq(state, SLICE_LIT("off")))
		admin_read_index(call, 0, store);
	else
		admin_fail(call, ERR_INVALID,
			   "enforce-roles needs strict, on or off");
}
