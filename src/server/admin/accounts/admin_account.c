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
#include "server/accounts/login/login_request.h"
#include "server/admin/accounts/admin_bind.h"
#include "server/admin/accounts/admin_profile.h"
#include "server/admin/admin_call.h"
#include "server/admin/accounts/admin_quota.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/admin_preview.h"

/* What the directory says before the change. */
struct before {
	bool is_judged_elsewhere;   /* by the backend that MUPDATE names */
	struct directory_user user; /* id 0: unknown; no valid slices */
	bool assigned;
	bool migrating; /* and the request would change the backend */
	bool backend_exists;
};

static bool is_given(const struct admin_call *call, const char *key)
{
	return admin_text_or_none(call, key).data != NULL;
}

static bool is_yes(const struct admin_call *call, const char *key)
{
	return slice_eq(admin_text_or_none(call, key), SLICE_LIT("yes"));
}

static bool read_before(struct admin_call *call, struct before *before_r)
{
	struct directory_account account = { 0 };
	struct directory_backend backend;
	struct directory_user user;
	struct store_txn *txn;

	*before_r = (struct before){ 0 };
	if (!admin_read(call, 0, &txn))
		return false;
	if (user_names_resolve(call->node->settings, txn,
			       admin_text_or_none(call, "name"), &user)) {
		before_r->user = user;
		directory_account_get(txn, user.name, &account);
		before_r->is_judged_elsewhere =
			directory_user_home(txn, user.name, &backend) ==
				DIRECTORY_HOME_LOCATED &&
			!login_has_own_password(txn, &user);
		before_r->migrating =
			directory_user_is_migrating(txn, user.name) &&
			(is_given(call, "backend") ||
			 is_given(call, "local")) &&
			!slice_eq_nocase(account.backend,
					 admin_text_or_none(call, "backend"));
	}
	before_r->assigned = account.backend.len > 0;
	before_r->backend_exists = directory_backend_find(
		txn, admin_text_or_none(call, "backend"), &backend);
	if (!admin_read_end(call, &txn))
		return false;
	return true;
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

/* The warning travels in the request, which lives as long as the call. */
static void warn(struct admin_call *call, const char *text)
{
	json_object_set_new(call->args, "warning", json_string(text));
}

/* Whether the user's local mailboxes may be hidden; else the call fails. */
static bool may_hide(struct admin_call *call, const struct directory_user *user)
{
	uint64_t count = 0;
	bool counted = count_messages(call->node, user, &count);

	if (count > 0 && !is_yes(call, "yes")) {
		admin_fail(call, ERR_INUSE,
			   "user \"%.*s\" has %" PRIu64
			   " message%s in this cluster and would no longer see "
			   "them; add --yes to hide them (`user set --local` "
			   "shows them again)",
			   SLICE_FMT(admin_text_or_none(call, "name")), count,
			   count == 1 ? "" : "s");
		return false;
	}
	if (count > 0 || !counted)
		warn(call, "the user no longer sees any mail that is stored in "
			   "this cluster; `user set --local` shows it again");
	return true;
}

static void report(struct admin_call *call)
{
	if (admin_bind_warning(call) && !is_given(call, "warning"))
		warn(call, admin_bind_warning(call));
	admin_ok(call, json_pack("{s:O*}", "warning",
				 json_object_get(call->args, "warning")));
}

static void bind_changed(struct admin_call *call)
{
	if (is_given(call, "reset_identity") || is_given(call, "local"))
		admin_bind_changed(call, report);
	else
		report(call);
}

static void done(struct admin_call *call)
{
	admin_profile_set(call, "user set", bind_changed);
}

static void propose(struct admin_call *call)
{
	struct directory_account_set command = {
		.account = { .user = admin_text_or_none(call, "name"),
			     .backend = admin_text_or_none(call, "backend"),
			     .proxy = is_yes(call, "proxy"),
			     .admin = is_yes(call, "admin") },
	};
	struct before before;

	if (!read_before(call, &before))
		return;
	if (before.migrating) {
		admin_fail(
			call, ERR_INUSE,
			"user \"%.*s\" is being migrated; finish that, or end "
			"it with `murderctl migrate abort`",
			SLICE_FMT(command.account.user));
		return;
	}
	if (is_given(call, "backend") && !before.assigned &&
	    before.user.mailboxes > 0) {
		if (!may_hide(call, &before.user))
			return;
		command.fields |= DIRECTORY_ACCOUNT_HIDE;
	}
	if (is_given(call, "local") && before.assigned)
		warn(call, "the user's mail stays on the backend; `migrate "
			   "user` would have copied it");
	if ((command.account.admin || command.account.proxy) &&
	    before.is_judged_elsewhere && !is_given(call, "backend"))
		warn(call,
		     "a foreign backend has registered this user's INBOX, "
		     "and may decide on the password; see `user show`");
	if (is_given(call, "local"))
		command.folders = node_new_folders(call->node);
	if (is_given(call, "backend") || is_given(call, "local"))
		command.fields |= DIRECTORY_ACCOUNT_BACKEND;
	if (is_given(call, "proxy"))
		command.fields |= DIRECTORY_ACCOUNT_PROXY;
	if (is_given(call, "admin"))
		command.fields |= DIRECTORY_ACCOUNT_ADMIN;
	admin_propose(call, 0, DIRECTORY_ACCOUNT_SET,
		      directory_account_set_encode(&command, admin_body(call)),
		      "user set", done);
}

/* The count of messages should be current; without a majority, any will do. */
static void await_group(struct admin_call *call)
{
	struct before before;

	if (!read_before(call, &before))
		return;
	if (before.user.mailboxes > 0)
		admin_try_read_index(call, before.user.group, propose);
	else
		propose(call);
}

/* A user who exists only on the backend gets a record here. */
static void assign(struct admin_call *call)
{
	struct before before;

	if (!read_before(call, &before))
		return;
	if (!before.backend_exists)
		admin_fail(call, ERR_NOTFOUND,
			   "backend \"%.*s\" does not exist; see `murderctl "
			   "backend list`",
			   SLICE_FMT(admin_text_or_none(call, "backend")));
	else if (before.user.id == 0)
		admin_user_name_new(call, propose);
	else
		admin_user_name_find(call, await_group);
}

static bool changes_account(const struct admin_call *call)
{
	return is_given(call, "backend") || is_given(call, "local") ||
	       is_given(call, "proxy") || is_given(call, "admin");
}

static void set_account(struct admin_call *call)
{
	if (is_given(call, "backend"))
		admin_read_index(call, 0, assign);
	else if (changes_account(call))
		admin_user_name_find(call, propose);
	else if (admin_profile_is_given(call))
		admin_user_name_find(call, done);
	else
		done(call);
}

static bool changes_enabled(const struct admin_call *call)
{
	return is_given(call, "disable") || is_given(call, "enable");
}

static bool changes_state(const struct admin_call *call)
{
	return changes_enabled(call) || is_given(call, "login");
}

static void set_enabled(struct admin_call *call)
{
	const struct directory_user_set command = {
		.name = admin_text_or_none(call, "name"),
		.fields = (uint8_t)((changes_enabled(call)
					     ? DIRECTORY_USER_ENABLED
					     : 0) |
				    (is_given(call, "login")
					     ? DIRECTORY_USER_NO_LOGIN
					     : 0)),
		.no_login = is_given(call, "login") && !is_yes(call, "login"),
		.enabled = is_given(call, "enable"),
	};

	admin_propose(call, 0, DIRECTORY_USER_SET,
		      directory_user_set_encode(&command, admin_body(call)),
		      "user set", set_account);
}

static void set_all_but_quota(struct admin_call *call)
{
	if (admin_quota_is_given(call) &&
	    source_settings_find_users(call->node->settings) &&
	    !is_given(call, "warning"))
		warn(call, "if an account source has a quota field for this "
			   "user, that replaces these limits");
	if (changes_state(call))
		admin_user_name_find(call, set_enabled);
	else
		set_account(call);
}

static void preview(struct admin_call *call)
{
	if (!is_yes(call, "reset_identity")) {
		admin_fail(call, ERR_INVALID,
			   "--dry-run is for --reset-identity; the other "
			   "settings can be changed back");
		return;
	}
	admin_would(call, ADMIN_FINAL,
		    "give whoever has the name in the account source the "
		    "account %.*s",
		    SLICE_FMT(admin_text_or_none(call, "name")));
	admin_user_show(call);
}

void admin_user_set(struct admin_call *call)
{
	struct slice name;

	if (!admin_all_know(call, DIRECTORY_ACCOUNT_SET) ||
	    !admin_text(call, "name", &name) || !admin_profile_check(call))
		return;
	if (admin_is_preview(call))
		preview(call);
	else if (is_given(call, "backend") && is_given(call, "local"))
		admin_fail(call, ERR_INVALID,
			   "give either --backend or --local, not both");
	else if (is_given(call, "disable") && is_given(call, "enable"))
		admin_fail(call, ERR_INVALID,
			   "give either --disable or --enable, not both");
	else if (is_given(call, "login") &&
		 !node_has(call->node, FEATURE_NO_LOGIN))
		admin_fail(call, ERR_UNAVAILABLE, "%s",
			   feature_refusal(FEATURE_NO_LOGIN));
	else if (admin_quota_is_given(call))
		admin_quota_set(call, set_all_but_quota);
	else if (changes_state(call) || changes_account(call) ||
		 admin_profile_is_given(call))
		set_all_but_quota(call);
	else
		admin_fail(call, ERR_INVALID,
			   "nothing to change: give --disable, --enable, "
			   "--login, --no-login, --full-name, --protocols, "
			   "--reset-identity, "
			   "--quota, --quota-messages, --backend, --local, "
			   "--proxy, --no-proxy, --admin or --no-admin");
}
