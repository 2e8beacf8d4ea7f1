/*
 * user set: a user's backend, and the right to log in for other users.
 */
#include <inttypes.h>

#include "cluster/directory/directory_command.h"
#include "cluster/mailgroup/mailgroup.h"
#include "node/settings/new_folders.h"
#include "node/core/node_read.h"
#include "node/settings/source_settings.h"
#include "node/settings/user_names.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/recipient/sending_limit.h"
#include "server/admin/accounts/admin_bind.h"
#include "server/admin/accounts/admin_password.h"
#include "server/admin/accounts/admin_profile.h"
#include "server/admin/accounts/admin_wake.h"
#include "server/admin/admin_call.h"
#include "server/admin/accounts/admin_quota.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"
#include "server/admin/backends/admin_cutover.h"
#include "server/admin/backends/admin_way_back.h"

/* Would the request change the backend of a user who is being migrated? */
static bool disturbs_migration(const struct admin_call *call,
			       struct slice backend)
{
	return directory_user_is_migrating(call->txn, admin_name(call)) &&
	       (admin_given(call, "backend") || admin_given(call, "local")) &&
	       !slice_eq_nocase(backend, admin_text_or_none(call, "backend"));
}

/* False if this node has no replica of the user's group. */
static bool count_messages(struct node *node, const struct directory_user *user,
			   uint64_t *count_r)
{
	struct mailgroup_usage usage;
	struct store_txn *txn;
	bool known;

	if (!node_read_begin(node, user->group, &txn))
		return false;
	mailgroup_usage_get(txn, user->id, &usage);
	known = store_txn_error(txn) == ERR_NONE;
	store_end(&txn);
	*count_r = usage.messages;
	return known;
}

/* Whether the user's local mailboxes may be hidden; else the call fails. */
static bool may_hide(struct admin_call *call, const struct directory_user *user)
{
	uint64_t count = 0;
	bool counted = count_messages(call->node, user, &count);

	if (count > 0 && !admin_is(call, "yes", "yes"))
		return admin_fail(
			call, ERR_INUSE,
			"user \"%.*s\" has %" PRIu64
			" message%s in this cluster and would no longer see "
			"them; add --yes to hide them (`user set --local` "
			"shows them again)",
			SLICE_FMT(admin_name(call)), count,
			count == 1 ? "" : "s");
	if (count > 0 || !counted || call->flow.err)
		admin_warn(call,
			   "the user no longer sees any mail that is stored in "
			   "this cluster; `user set --local` shows it again");
	return true;
}

static void settle(struct admin_call *call)
{
	admin_cutover_settle_user(call, admin_done);
}

static void bind_changed(struct admin_call *call)
{
	if (admin_given(call, "local"))
		admin_bind_changed(call, settle);
	else if (admin_given(call, "reset_identity"))
		admin_bind_changed(call, admin_done);
	else
		admin_done(call);
}

static void profile_is_set(struct admin_call *call)
{
	if (admin_is(call, "wake", "yes") ||
	    admin_is(call, "reset_identity", "yes"))
		admin_wake_standing(call, bind_changed);
	else
		bind_changed(call);
}

static void done(struct admin_call *call)
{
	admin_profile_set(call, "user set", profile_is_set);
}

static void forget_switch(struct admin_call *call)
{
	admin_way_back_forget(call, done);
}

static void made_local(struct admin_call *call)
{
	admin_read(call, forget_switch);
}

static void propose(struct admin_call *call)
{
	struct directory_account_set command = {
		.account = { .user = admin_name(call),
			     .backend = admin_text_or_none(call, "backend"),
			     .proxy = admin_is(call, "proxy", "yes"),
			     .admin = admin_is(call, "admin", "yes") },
	};
	struct directory_user user;
	struct directory_account before = { 0 };
	bool exists = directory_user_find(call->txn, admin_name(call), &user);

	if (exists)
		directory_account_get(call->txn, user.name, &before);
	if (exists && disturbs_migration(call, before.backend)) {
		admin_fail(
			call, ERR_INUSE,
			"user \"%.*s\" is being migrated; finish that, or end "
			"it with `murderctl migrate abort`",
			SLICE_FMT(command.account.user));
		return;
	}
	if (admin_given(call, "backend") && before.backend.len == 0 && exists &&
	    user.mailboxes > 0) {
		if (!may_hide(call, &user))
			return;
		command.fields |= DIRECTORY_ACCOUNT_HIDE;
	}
	if (admin_given(call, "local") && before.backend.len > 0)
		admin_warn(call,
			   "the user's mail stays on the backend; `migrate "
			   "user` would have copied it");
	if ((command.account.admin || command.account.proxy) && exists &&
	    !admin_given(call, "backend"))
		admin_password_warn(call, &user);
	if (admin_given(call, "local"))
		command.folders = node_new_folders(call->node);
	if (admin_given(call, "backend") || admin_given(call, "local"))
		command.fields |= DIRECTORY_ACCOUNT_BACKEND;
	if (admin_given(call, "proxy"))
		command.fields |= DIRECTORY_ACCOUNT_PROXY;
	if (admin_given(call, "admin"))
		command.fields |= DIRECTORY_ACCOUNT_ADMIN;
	ADMIN_PROPOSE(call, ACCOUNT_SET, account_set, &command, "user set",
		      admin_given(call, "local") ? made_local : done);
}

static void read_and_propose(struct admin_call *call)
{
	admin_read(call, propose);
}

static void find_and_propose(struct admin_call *call)
{
	admin_user_name_find(call, propose);
}

static void make_local(struct admin_call *call)
{
	admin_way_back_thaw(call, find_and_propose);
}

/* The count of messages should be current; without a majority, any will do. */
static void await_group(struct admin_call *call)
{
	if (call->user.mailboxes > 0)
		admin_try_read_index(call, call->user.group, read_and_propose);
	else
		propose(call);
}

/*
 * A user who exists only on the backend gets a record here. With "only-unknown"
 * other users stay where they are.
 */
static void assign(struct admin_call *call)
{
	struct slice name = admin_text_or_none(call, "backend");
	struct directory_backend backend;
	struct directory_user user;

	if (!directory_backend_find(call->txn, name, &backend))
		admin_fail(call, ERR_NOTFOUND,
			   "backend \"%.*s\" does not exist; see `murderctl "
			   "backend list`",
			   SLICE_FMT(name));
	else if (!user_names_resolve(call->node->settings, call->txn,
				     admin_name(call), &user))
		admin_user_name_new(call, propose);
	else if (admin_given(call, "only-unknown"))
		admin_done(call);
	else
		admin_user_name_find(call, await_group);
}

static bool changes_account(const struct admin_call *call)
{
	return admin_given(call, "backend") || admin_given(call, "local") ||
	       admin_given(call, "proxy") || admin_given(call, "admin");
}

static void set_account(struct admin_call *call)
{
	if (admin_given(call, "backend"))
		admin_read_directory(call, assign);
	else if (admin_given(call, "local"))
		admin_user_name_find(call, make_local);
	else if (changes_account(call))
		find_and_propose(call);
	else if (admin_profile_is_given(call))
		admin_user_name_find(call, done);
	else
		done(call);
}

static bool changes_enabled(const struct admin_call *call)
{
	return admin_given(call, "disable") || admin_given(call, "enable");
}

static bool changes_state(const struct admin_call *call)
{
	return changes_enabled(call) || admin_given(call, "login");
}

/* --no-login keeps the account of a user who is gone. */
static void state_is_set(struct admin_call *call)
{
	if (admin_is(call, "wake", "yes")) {
		admin_wake_user(call, set_account);
		return;
	}
	login_follower_check(call->node, admin_name(call));
	set_account(call);
}

static void set_enabled(struct admin_call *call)
{
	const struct directory_user_set command = {
		.name = admin_name(call),
		.fields = (uint8_t)((changes_enabled(call)
					     ? DIRECTORY_USER_ENABLED
					     : 0) |
				    (admin_given(call, "login")
					     ? DIRECTORY_USER_NO_LOGIN
					     : 0)),
		.no_login = admin_given(call, "login") &&
			    !admin_is(call, "login", "yes"),
		.enabled = admin_given(call, "enable"),
	};

	ADMIN_PROPOSE(call, USER_SET, user_set, &command, "user set",
		      state_is_set);
}

static void set_all_but_quota(struct admin_call *call)
{
	if (admin_quota_is_given(call) &&
	    source_settings_find_users(call->node->settings) &&
	    call->warning.len == 0)
		admin_warn(call,
			   "if an account source has a quota field for this "
			   "user, that replaces these limits");
	if (changes_state(call))
		admin_user_name_find(call, set_enabled);
	else if (admin_is(call, "wake", "yes"))
		admin_user_name_find(call, state_is_set);
	else
		set_account(call);
}

static void set_all_but_send_limit(struct admin_call *call)
{
	if (admin_quota_is_given(call))
		admin_quota_set(call, set_all_but_quota);
	else
		set_all_but_quota(call);
}

static bool read_send_limit(const struct admin_call *call, uint32_t *limit_r)
{
	uint64_t number = 0;

	if (admin_is(call, "send_limit", "none"))
		number = SENDING_UNLIMITED;
	else if (!admin_is(call, "send_limit", "default") &&
		 (!slice_to_u64(admin_text_or_none(call, "send_limit"),
				SENDING_UNLIMITED - 1, &number) ||
		  number == 0))
		return false;
	*limit_r = (uint32_t)number;
	return true;
}

/* It is the first change, so that a refusal leaves nothing half done. */
static void set_send_limit(struct admin_call *call)
{
	struct directory_profile_edit edit = {
		.owner = { call->user.name, call->user.id },
		.action = PROFILE_SEND_LIMIT,
	};

	if (!read_send_limit(call, &edit.send_limit))
		admin_fail(
			call, ERR_INVALID,
			"the sending limit must be a number from 1, `none` or "
			"`default`");
	else if (!node_has(call->node, FEATURE_SENDING_LIMIT))
		admin_fail(call, ERR_CANNOT,
			   "the sending limit needs feature level %u; see "
			   "`murderctl status`",
			   feature_level(FEATURE_SENDING_LIMIT));
	else if (sending_limit_meant(edit.send_limit) >
			 sending_limit_of(call->txn, call->user.name) &&
		 !permit_allows(&call->caller.permit, ACTION_RAISE_SEND_LIMIT))
		admin_fail(
			call, ERR_DENIED,
			"raising the sending limit needs an administrator of "
			"the whole cluster");
	else
		ADMIN_PROPOSE(call, PROFILE_EDIT, profile_edit, &edit,
			      "user set", set_all_but_send_limit);
}

static void preview(struct admin_call *call)
{
	if (!admin_is(call, "reset_identity", "yes")) {
		admin_fail(call, ERR_INVALID,
			   "--dry-run is for --reset-identity; the other "
			   "settings can be changed back");
		return;
	}
	admin_would(call, ADMIN_FINAL,
		    "give whoever has the name in the account source the "
		    "account %.*s",
		    SLICE_FMT(admin_name(call)));
	admin_user_name_find(call, admin_user_show);
}

void admin_user_set(struct admin_call *call)
{
	if (!admin_profile_check(call))
		return;
	if (admin_is_preview(call))
		preview(call);
	else if (admin_given(call, "backend") && admin_given(call, "local"))
		admin_fail(call, ERR_INVALID,
			   "give either --backend or --local, not both");
	else if (admin_given(call, "disable") && admin_given(call, "enable"))
		admin_fail(call, ERR_INVALID,
			   "give either --disable or --enable, not both");
	else if (admin_given(call, "send_limit"))
		admin_user_name_find(call, set_send_limit);
	else if (admin_quota_is_given(call))
		admin_quota_set(call, set_all_but_quota);
	else if (changes_state(call) || changes_account(call) ||
		 admin_profile_is_given(call) || admin_is(call, "wake", "yes"))
		set_all_but_quota(call);
	else
		admin_fail(call, ERR_INVALID,
			   "nothing to change: give --disable, --enable, "
			   "--login, --no-login, --full-name, --protocols, "
			   "--reset-identity, --wake, --send-limit, "
			   "--quota, --quota-messages, --backend, --local, "
			   "--proxy, --no-proxy, --admin or --no-admin");
}
