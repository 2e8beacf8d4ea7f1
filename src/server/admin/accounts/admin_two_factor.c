/*
 * two-factor reset.
 */
#include "cluster/directory/accounts/profile.h"
#include "server/admin/admin_preview.h"

static const char *explain_refusal(enum err err)
{
	if (err == ERR_NONEXISTENT_PARENT)
		return "the user was just removed or renamed";
	return err == ERR_NOTFOUND ? "it was just turned off" : NULL;
}

void admin_two_factor_reset(struct admin_call *call)
{
	const struct directory_profile_edit edit = {
		.owner = { .name = call->user.name, .id = call->user.id },
		.action = PROFILE_FACTOR_RESET,
	};

	if (!two_factor_is_on(call->txn, call->user.id)) {
		admin_fail(call, ERR_CANNOT,
			   "two-factor login is not on for user \"%.*s\"",
			   SLICE_FMT(call->user.name));
		return;
	}
	admin_would(call, ADMIN_FINAL, "turn off the two-factor login of %.*s",
		    SLICE_FMT(call->user.name));
	admin_preview_note(call,
			   "the password alone then opens the account, and "
			   "application passwords stay valid; revoke those "
			   "of a lost device");
	call->explain = explain_refusal;
	ADMIN_PROPOSE(call, PROFILE_EDIT, profile_edit, &edit,
		      "two-factor reset", admin_done);
}
