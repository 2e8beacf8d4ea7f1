/*
 * An account is dormant by its user's row, by its standing, or by both
 * (admin_wake.h).
 */
#include "server/admin/accounts/admin_wake.h"

#include "cluster/directory/accounts/profile.h"
#include "server/accounts/login/login_name.h"
#include "server/accounts/login/login_owner.h"

/* The account, if its user has left the source. */
static bool find_left(struct admin_call *call, struct directory_user *user_r,
		      struct standing *standing_r)
{
	return directory_user_find(call->txn, admin_name(call), user_r) &&
	       standing_find(call->txn, user_r->id, standing_r) &&
	       standing_has_left(standing_r);
}

static void wake_row(struct admin_call *call)
{
	const struct directory_user_set command = {
		.name = admin_name(call),
		.fields = DIRECTORY_USER_DORMANT,
	};
	struct directory_user user;

	if (directory_user_find(call->txn, command.name, &user) && user.dormant)
		ADMIN_PROPOSE(call, USER_SET, user_set, &command, "user set",
			      call->work);
	else if (admin_read_end(call))
		call->work(call);
}

static void source_answered(void *owner, enum err err)
{
	struct admin_call *call = owner;

	if (err == ERR_NOTFOUND) {
		admin_fail(call, ERR_CANNOT,
			   "cannot wake \"%.*s\": no account source has this "
			   "user; add the user there, set a password with "
			   "`murderctl user passwd`, or add --no-login",
			   SLICE_FMT(admin_name(call)));
	} else if (err) {
		admin_fail(call, err,
			   "cannot wake \"%.*s\": an account source gave no "
			   "answer; see `murderctl user test`",
			   SLICE_FMT(admin_name(call)));
	} else {
		field_set(call->args, "reset_identity", "yes");
		admin_read(call, wake_row);
	}
}

/* Otherwise the account would be open to the next holder of the name. */
static void ask_source(struct admin_call *call)
{
	struct directory_user user;
	struct standing standing;

	if (!find_left(call, &user, &standing) || user.no_login ||
	    !login_is_judged_by_source(call->node, call->txn, &user))
		wake_row(call);
	else if (admin_read_end(call))
		login_name_find(call->node, admin_name(call), source_answered,
				call);
}

void admin_wake_user(struct admin_call *call, admin_step *next)
{
	call->work = next;
	admin_read(call, ask_source);
}

static void clear_standing(struct admin_call *call)
{
	struct directory_profile_edit edit = { .action = PROFILE_STANDING };
	struct directory_user user;
	struct standing old;

	if (!find_left(call, &user, &old)) {
		if (admin_read_end(call))
			call->work(call);
		return;
	}
	edit.owner = (struct script_owner){ user.name, user.id };
	edit.standing.identity = old.identity;
	edit.standing.peers = old.peers;
	ADMIN_PROPOSE(call, PROFILE_EDIT, profile_edit, &edit, "user set",
		      call->work);
}

void admin_wake_standing(struct admin_call *call, admin_step *next)
{
	call->work = next;
	admin_read(call, clear_standing);
}
