/*
 * user add, passwd, list, remove.
 *
 * A password becomes SCRAM keys on a worker, then a command of the directory;
 * it is wiped with the request.
 */
#include "base/text/units.h"
#include "cluster/access/actor.h"
#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/quota.h"
#include "cluster/directory/accounts/roster.h"
#include "cluster/directory/mailboxes/rights.h"
#include "node/settings/new_folders.h"
#include "node/core/node_read.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/admin/accounts/admin_bind.h"
#include "server/admin/accounts/admin_profile.h"
#include "server/admin/admin_call.h"
#include "server/admin/accounts/admin_password.h"
#include "server/admin/accounts/admin_quota.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/accounts/user_rows.h"
#include "server/admin/admin_preview.h"
#include "server/sources/standings.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/login/login_request.h"

static void user_fini(struct admin_call *call)
{
	admin_password_fini(call->state);
}

static void make_keys(struct admin_call *call)
{
	admin_password_make(call->state, call->node, false);
}

/* The password or hash of the request; false: the call has failed. */
static bool user_begin(struct admin_call *call)
{
	struct admin_password *password =
		admin_new_state(call, sizeof(*password), user_fini);

	if (admin_filled(call, "external"))
		return true;
	password->is_hash = admin_filled(call, "hash");
	password->scheme = admin_text_or_none(call, "scheme");
	return admin_text(call, password->is_hash ? "hash" : "password",
			  &password->text);
}

/* After make_keys; false: the call has failed. */
static bool take_keys(struct admin_call *call, struct directory_keys *keys_r)
{
	struct admin_password *password = call->state;

	*keys_r = admin_password_keys(password);
	return !password->err ||
	       admin_fail(call, password->err, "%s", buf_cstr(&password->why));
}

/* ---- add ---- */

static bool has_default_backend(const struct node *node)
{
	struct directory_backend backend;
	struct store_txn *txn;
	bool found;

	if (!node_read_begin(node, 0, &txn))
		return false;
	found = directory_backend_default(txn, &backend);
	store_end(&txn);
	return found;
}

static bool is_guarded(const struct admin_call *call)
{
	struct store_txn *txn;
	bool guarded;

	if (admin_is(call, "mailbox", "no") ||
	    !node_read_begin(call->node, 0, &txn))
		return false;
	guarded = move_guard_kind(call->node, txn) != SETTINGS_OLD_NONE;
	store_end(&txn);
	return guarded;
}

static void report_added(struct admin_call *call)
{
	admin_ok(call, FIELDS("group", call->user.group));
}

static void bind_added(struct admin_call *call)
{
	admin_bind_changed(call, report_added);
}

/* False: the call has failed. */
static bool take_added(struct admin_call *call)
{
	struct directory_user_add_result result;
	const char *warning =
		admin_user_name_warning(call->node, admin_name(call));

	if (has_default_backend(call->node))
		warning = "the user lives in this cluster, and no longer sees "
			  "any mail under this name on the default backend; to "
			  "change that, use `user set --backend`";
	if (is_guarded(call))
		warning =
			"logins and mail are deferred until the cutover has "
			"found the user on the old server; see `murderctl "
			"cutover`, or for a new user, run `murderctl user set "
			"USER --local`";
	if (acl_is_word(admin_name(call)))
		warning = "mailboxes cannot be shared with this user: in an "
			  "access list the name means the owner of the mailbox";
	if (directory_user_add_result(buf_slice(&call->proposal.result),
				      &result)) {
		admin_fail(call, ERR_CORRUPT,
			   "the command's result cannot be decoded");
		return false;
	}
	call->user.group = result.group;
	if (warning)
		admin_warn(call, "%s", warning);
	return true;
}

static void added(struct admin_call *call)
{
	if (take_added(call))
		bind_added(call);
}

static void added_without_profile(struct admin_call *call)
{
	if (take_added(call))
		admin_profile_set(
			call,
			"the user was added, but the full name and protocols "
			"are not set for",
			bind_added);
}

static uint16_t kind_of_add(const struct admin_call *call)
{
	return admin_filled(call, "mailbox") ? DIRECTORY_LOGIN_ADD
					     : DIRECTORY_USER_ADD;
}

static void add(struct admin_call *call)
{
	struct directory_user_add command = {
		.name = admin_name(call),
		.enabled = true,
		.folders = node_new_folders(call->node),
		.has_profile = admin_profile_is_given(call) &&
			       node_has(call->node, FEATURE_ADD_WITH_PROFILE),
		.full_name = admin_text_or_none(call, "full_name"),
	};
	struct directory_profile_edit edit = { .action = PROFILE_SET };
	enum err err;

	if (!admin_protocols(call, PROTOCOLS_ALL, &edit))
		return;
	command.disabled = edit.disable;
	if (!take_keys(call, &command.keys))
		return;
	if (!admin_quota_options(call, &command.quota_octets,
				 &command.quota_messages))
		return;
	err = directory_user_add_encode(&command, admin_body(call));
	admin_propose(call, 0, kind_of_add(call), err, "user add",
		      command.has_profile ? added : added_without_profile);
}

static void add_named(struct admin_call *call)
{
	admin_on_pool(call, make_keys, add);
}

void admin_user_add(struct admin_call *call)
{
	if (user_begin(call) && admin_profile_check(call))
		admin_user_name_new(call, add_named);
}

/* ---- passwd ---- */

static void done(struct admin_call *call)
{
	struct store_txn *txn;

	if (node_read_begin(call->node, 0, &txn)) {
		json_t *others = admin_app_passwords_json(txn, call->user.id);

		if (json_array_size(others) > 0)
			admin_warn(call,
				   "the user's application passwords still "
				   "work; see `murderctl app-password list`");
		json_decref(others);
		store_end(&txn);
	}
	admin_done(call);
}

static void bind_changed(struct admin_call *call)
{
	admin_bind_changed(call, done);
}

static void left_sources(struct admin_call *call)
{
	login_follower_check(call->node, admin_name(call));
	admin_done(call);
}

static void revoked(struct admin_call *call)
{
	if (call->warning.len > 0)
		left_sources(call);
	else
		bind_changed(call);
}

/* Only now can the old password no longer make a new one. */
static void revoke_app_passwords(struct admin_call *call)
{
	struct directory_profile_edit edit = {
		.owner = { .name = call->user.name, .id = call->user.id },
		.action = PROFILE_REVOKE_ALL,
	};

	if (!admin_filled(call, "revoke_app_passwords")) {
		revoked(call);
		return;
	}
	ADMIN_PROPOSE(call, PROFILE_EDIT, profile_edit, &edit,
		      "the password is set, but revoking the application "
		      "passwords failed:",
		      revoked);
}

static void set(struct admin_call *call)
{
	struct directory_user_set command = {
		.name = admin_name(call),
		.fields = DIRECTORY_USER_KEYS,
	};

	if (!take_keys(call, &command.keys))
		return;
	ADMIN_PROPOSE(call, USER_SET, user_set, &command, "user passwd",
		      revoke_app_passwords);
}

/* A user who leaves the account sources gets this warning, and no binding. */
static void set_named(struct admin_call *call)
{
	if (!admin_given(call, "external") &&
	    login_settings_are_external(call->node->settings) &&
	    !directory_has_own_password(call->txn, &call->user))
		admin_warn(call, "account sources no longer control this user, "
				 "whose application passwords are suspended; "
				 "--external hands the account back");
	admin_on_pool(call, make_keys, set);
}

void admin_user_passwd(struct admin_call *call)
{
	if (user_begin(call))
		admin_user_name_find(call, set_named);
}

/* ---- remove ---- */

static void removed(struct admin_call *call)
{
	struct directory_user_remove_result result;

	if (directory_user_remove_result(buf_slice(&call->proposal.result),
					 &result))
		admin_fail(call, ERR_CORRUPT,
			   "the command's result cannot be decoded");
	else
		admin_ok(call, FIELDS("mailboxes", result.mailboxes));
}

static bool is_only_member(struct store_txn *txn,
			   const struct roster_entry *membership)
{
	struct directory_walk walk;
	struct roster_entry entry;
	bool is_alone = true;

	roster_walk_members(&walk, txn, membership->kind, membership->name);
	while (is_alone && roster_next(&walk, &entry))
		is_alone = slice_eq(entry.user, membership->user);
	directory_walk_end(&walk);
	return is_alone;
}

static void describe_ending(struct admin_call *call, enum roster_kind kind,
			    const char *text)
{
	struct directory_walk walk;
	struct roster_entry entry;

	roster_walk_user(&walk, call->txn, kind, call->user.name);
	while (roster_next(&walk, &entry))
		if (is_only_member(call->txn, &entry))
			admin_preview_name(call, entry.name, text);
	directory_walk_end(&walk);
}

/* A removed account is kept with its INBOX, and only there. */
static void describe_removal(struct admin_call *call)
{
	struct buf *name = admin_buf(call);
	struct directory_mailbox inbox;

	describe_ending(call, ROSTER_ALIAS, "an alias that ends");
	describe_ending(call, ROSTER_GROUP, "a group that ends");
	names_add_inbox(call->user.name, name);
	if (directory_mailbox_find(call->txn, buf_slice(name), &inbox) &&
	    inbox.group != 0) {
		admin_would_delete(call, "remove user %.*s",
				   SLICE_FMT(call->user.name));
		return;
	}
	admin_would(call, ADMIN_FINAL, "remove user %.*s",
		    SLICE_FMT(call->user.name));
	admin_preview_note(call, "an account without an INBOX in this cluster "
				 "is not kept");
}

static void remove_found(struct admin_call *call)
{
	struct directory_user_remove command = {
		.name = call->user.name,
		.keep_ms = call->node->settings->keep_deleted_ms,
		.in_steps = true,
	};

	if (legal_hold_is_on(call->txn, call->user.id)) {
		admin_fail(call, ERR_HELD,
			   "user %.*s is on hold, and cannot be removed; "
			   "`murderctl user set --disable` closes the account",
			   SLICE_FMT(call->user.name));
		return;
	}
	if (admin_is_preview(call)) {
		describe_removal(call);
		admin_user_show(call);
		return;
	}
	ADMIN_PROPOSE(call, USER_REMOVE, user_remove, &command, "user remove",
		      removed);
}

void admin_user_remove(struct admin_call *call)
{
	admin_user_name_find_account(call, remove_found);
}

/* ---- list ---- */

/* "quota" is the user's own limit; 0 if there is none. */
static json_t *user_json(const struct directory_user *user)
{
	uint64_t quota =
		user->quota_octets <= QUOTA_MAX ? user->quota_octets : 0;

	return FIELDS("name", user->name, "group", user->group, "enabled",
		      user->enabled, "mailboxes", user->mailboxes, "quota",
		      quota, "no_login", user->no_login ? json_true() : NULL);
}

/* These keys appear only where they are set. */
static json_t *with_account(json_t *item, struct store_txn *txn,
			    const struct directory_user *user)
{
	struct directory_account account;
	struct profile profile;

	if (profile_find(txn, user->id, &profile) && profile.full_name.len > 0)
		field_set(item, "full_name", profile.full_name);
	directory_account_get(txn, user->name, &account);
	if (account.backend.len > 0)
		field_set(item, "backend", account.backend);
	field_mark(item, "on_hold", legal_hold_is_on(txn, user->id));
	field_mark(item, "proxy", account.proxy);
	field_mark(item, "admin", account.admin);
	field_mark(item, "locked", user->locked);
	field_mark(item, "dormant", account_is_dormant(txn, user));
	standings_add_user(item, txn, user->id);
	return item;
}

static bool has_wanted_state(const struct admin_call *call,
			     struct store_txn *txn, uint64_t user_id)
{
	bool gone = admin_is(call, "gone", "yes");
	bool held = admin_is(call, "held", "yes");
	struct standing standing;
	enum standing_state state;

	if (admin_is(call, "on-hold", "yes") && !legal_hold_is_on(txn, user_id))
		return false;
	if (!gone && !held)
		return true;
	(void)standing_find(txn, user_id, &standing);
	state = standing_state(txn, &standing);
	return state == STANDING_GONE ? gone
				      : held && state != STANDING_PRESENT;
}

static uint64_t last_login_s(struct store_txn *txn, uint64_t user_id)
{
	struct directory_history history;

	directory_history_get(txn, user_id, &history);
	return history.login_s;
}

static bool is_selected(const struct admin_call *call, struct store_txn *txn,
			const struct directory_user *user)
{
	if (json_object_get(call->args, "unused_since_ms") &&
	    last_login_s(txn, user->id) * 1000 >=
		    field_number(call->args, "unused_since_ms"))
		return false;
	return has_wanted_state(call, txn, user->id);
}

static bool wants_sizes(const struct admin_call *call)
{
	return admin_given(call, "sizes") || admin_given(call, "larger") ||
	       admin_is(call, "sort", "size");
}

/* The size of mail on a foreign backend is null. */
static void add_size(json_t *item, struct store_txn *txn,
		     const struct user_row *row)
{
	struct directory_backend backend;
	bool is_known = row->usage &&
			(row->user.mailboxes > 0 ||
			 directory_user_home(txn, row->user.name, &backend) ==
				 DIRECTORY_HOME_LOCAL);

	field_set(item, "bytes",
		  is_known ? field_of_number(row->usage->octets) : json_null());
	field_set(item, "messages",
		  is_known ? field_of_number(row->usage->messages)
			   : json_null());
}

/* --larger keeps users whose usage is unknown. */
static json_t *user_item(const struct admin_call *call, struct store_txn *txn,
			 const struct user_row *row)
{
	uint64_t login_s = last_login_s(txn, row->user.id);
	json_t *item;

	if (row->usage && row->usage->octets < row->least)
		return NULL;
	item = with_account(user_json(&row->user), txn, &row->user);
	field_set(item, "last_login",
		  login_s > 0 ? field_of_number(login_s) : json_null());
	if (wants_sizes(call))
		add_size(item, txn, row);
	return item;
}

void admin_user_list(struct admin_call *call)
{
	struct slice larger = admin_text_or_none(call, "larger");
	struct user_rows rows = {
		.selects = is_selected,
		.item = user_item,
		.has_usage = wants_sizes(call),
		.drops_items = larger.data != NULL,
	};

	if (larger.data &&
	    (units_size(larger, &rows.least) || rows.least++ == UINT64_MAX))
		admin_fail(call, ERR_INVALID,
			   "--larger takes a size such as 500M or 5G");
	else
		user_rows_list(call, &rows);
}
