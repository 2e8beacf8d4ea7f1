/*
 * user rename. With "alias", a second command makes the old name an alias,
 * and a third marks it as a kept address (kept_address.h).
 */
#include "cluster/access/kept_address.h"
#include "cluster/access/roster_name.h"
#include "cluster/access/user_rename.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/accounts/foreign/route.h"
#include "server/accounts/login/login_bind.h"
#include "server/accounts/login/login_follower.h"
#include "server/accounts/login/login_owner.h"
#include "server/mail/mailbox/ops/rename_trees.h"

struct job {
	struct directory_user_rename command;
	struct buf *body;
	struct buf *kept; /* the user's kept addresses: a list of people.h */
	bool unshares;    /* a mailbox that "anyone" has rights in */
	enum err err;
};

static bool keeps_address(const struct admin_call *call)
{
	return user_names_are_alike(
		admin_name(call), admin_text_or_none(call, "to"),
		user_names_default_domain(call->node->settings));
}

/* What else the two names reach now; or NULL. */
static const char *side_effect(const struct admin_call *call)
{
	struct slice alias = admin_text_or_none(call, "alias");
	struct directory_backend backend;
	struct directory_user user;
	bool has_default;
	const char *warning = NULL;
	struct store_txn *txn;

	if (keeps_address(call) || !node_read_begin(call->node, 0, &txn))
		return NULL;
	has_default = directory_backend_default(txn, &backend);
	if (has_default &&
	    foreign_route_migrated(call->node->settings, txn, backend.name,
				   admin_name(call), &user))
		warning = "the new name hides any user of that name on the "
			  "default backend; mail to the old name no longer "
			  "reaches the user, unless it is an alias";
	else if (has_default)
		warning = "the new name hides any user of that name on the "
			  "default backend, which now checks logins for the "
			  "old name, and gets its mail unless it is an alias";
	else if (alias.len > 0 && slice_find(alias, '@') == alias.len &&
		 directory_has_domains(txn))
		warning = "the old name is now an alias in every domain, also "
			  "in those that were added; see `murderctl alias`";
	store_end(&txn);
	return warning;
}

static void done(struct admin_call *call)
{
	const char *warning = admin_user_name_warning(
		call->node, admin_text_or_none(call, "to"));

	if (((const struct job *)call->state)->unshares)
		warning = "the user's folders and calendars are no longer "
			  "shared with anyone, as that would mean more users "
			  "under the new name";
	if (!warning)
		warning = side_effect(call);
	if (!warning && !admin_filled(call, "alias") && !keeps_address(call))
		warning = "mail to the old name no longer reaches the user, "
			  "and meetings that have it are no longer updated; "
			  "see `murderctl alias add`";
	admin_ok(call,
		 FIELDS("name", json_incref(json_object_get(call->args, "to")),
			"warning", warning));
}

static void bound(void *owner, enum err err unused_arg,
		  enum binding binding unused_arg)
{
	struct admin_call *call = owner;

	login_follower_check(call->node, admin_text_or_none(call, "to"));
	done(call);
}

/* After a failure, the account is bound when its source is back. */
static void bind_renamed(struct admin_call *call)
{
	login_bind(call->node, admin_text_or_none(call, "to"), false, bound,
		   call);
}

static void mark_kept(struct admin_call *call)
{
	const struct job *job = call->state;
	const struct directory_roster_sync command = {
		.kind = ROSTER_ALIAS,
		.user = admin_text_or_none(call, "to"),
		.names = buf_slice(job->kept),
	};

	call->explain = NULL;
	if (command.names.len == 0)
		bind_renamed(call);
	else
		ADMIN_PROPOSE(call, ROSTER_SYNC, roster_sync, &command,
			      "the user was renamed, but the alias failed:",
			      bind_renamed);
}

static void renamed(struct admin_call *call)
{
	struct directory_roster_edit command = {
		.kind = ROSTER_ALIAS,
		.name = admin_text_or_none(call, "alias"),
		.add = true,
	};
	struct job *job = call->state;
	struct buf *users = admin_buf(call);
	enum err err;

	if (!admin_filled(call, "alias") || keeps_address(call)) {
		mark_kept(call);
		return;
	}
	people_list_add(job->kept, command.name);
	people_list_add(users, admin_text_or_none(call, "to"));
	command.users = buf_slice(users);
	err = directory_roster_edit_encode(&command, admin_body(call));
	call->explain = NULL;
	admin_propose(call, 0, DIRECTORY_ROSTER_EDIT, err,
		      "the user was renamed, but the alias failed:", mark_kept);
}

/* Gives the arguments "to" and "alias" their stored forms, or appends why not.
 */
static enum err prepare_names(struct admin_call *call, struct buf *why)
{
	struct buf stored = { 0 };
	enum err err;

	buf_add_str(why, "the new name ");
	err = admin_user_name_prepare(
		call, call->txn, admin_text_or_none(call, "to"), &stored, why);
	if (!err)
		field_set(call->args, "to", buf_slice(&stored));
	if (!err && admin_filled(call, "alias")) {
		buf_clear(&stored);
		buf_clear(why);
		buf_add_str(why, "the old name cannot be an alias: it ");
		err = roster_name_prepare(ROSTER_ALIAS, admin_name(call),
					  &stored, why);
		field_set(call->args, "alias", buf_slice(&stored));
	}
	buf_fini(&stored);
	return err;
}

static void propose(struct admin_call *call)
{
	const struct job *job = call->state;

	call->explain = user_rename_refusal;
	admin_propose(call, 0, DIRECTORY_USER_RENAME, job->err, "user rename",
		      renamed);
}

static bool is_shared_with_anyone(struct slice acl)
{
	struct acl_entry entry;

	while (acl_next(&acl, &entry))
		if (!entry.negative && (entry.rights & ~(uint32_t)RIGHT_POST) &&
		    slice_eq(entry.identifier, SLICE_LIT("anyone")))
			return true;
	return false;
}

static bool shares_with_anyone(const struct node *node, struct slice user)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct store_txn *txn;
	struct buf name = { 0 };
	bool shares;

	if (!node_read_begin(node, 0, &txn))
		return false;
	names_add_inbox(user, &name);
	shares = directory_mailbox_find(txn, buf_slice(&name), &mailbox) &&
		 is_shared_with_anyone(mailbox.acl);
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, txn, buf_slice(&name), SLICE_NONE);
	while (!shares && directory_mailbox_next(&walk, &mailbox))
		shares = is_shared_with_anyone(mailbox.acl);
	directory_walk_end(&walk);
	store_end(&txn);
	buf_fini(&name);
	return shares;
}

/* On a worker. */
static void encode(struct admin_call *call)
{
	struct job *job = call->state;

	job->unshares = job->command.no_anyone &&
			shares_with_anyone(call->node, job->command.from);
	job->err = user_rename_encode(
		replica_env(node_directory(call->node)), &job->command,
		user_names_default_domain(call->node->settings), job->body);
}

static void rename_found(struct admin_call *call)
{
	struct job *job = admin_new_state(call, sizeof(*job), NULL);
	struct buf *why = admin_buf(call);
	enum err err = prepare_names(call, why);

	if (err) {
		admin_fail(call, err, "%s", buf_cstr(why));
		return;
	}
	if (!admin_user_name_may_take(call, admin_text_or_none(call, "to"),
				      call->user.name))
		return;
	job->command.id = call->user.id;
	job->command.from = call->user.name;
	job->command.to = admin_text_or_none(call, "to");
	job->command.no_anyone =
		rename_trees_user_widens(call->node, call->txn, &job->command);
	job->body = admin_body(call);
	job->kept = admin_buf(call);
	kept_addresses_of(call->txn, job->command.from,
			  user_names_default_domain(call->node->settings),
			  job->kept);
	admin_on_pool(call, encode, propose);
}

/* The cluster may follow a source's rename before the panel's script runs. */
static bool has_followed(struct admin_call *call)
{
	const struct settings *settings = call->node->settings;
	struct directory_history history;
	struct directory_user user;

	if (json_object_get(call->args, "user_id") ||
	    user_names_resolve(settings, call->txn, admin_name(call), &user) ||
	    !user_names_resolve(settings, call->txn,
				admin_text_or_none(call, "to"), &user) ||
	    !login_is_judged_by_source(call->node, call->txn, &user))
		return false;
	directory_history_get(call->txn, user.id, &history);
	if (!user_names_are_alike(history.former_name, admin_name(call),
				  user_names_default_domain(settings)))
		return false;
	field_set(call->args, "name", history.former_name);
	field_set(call->args, "to", user.name);
	return true;
}

void admin_user_rename(struct admin_call *call)
{
	struct buf *why = admin_buf(call);
	struct job *job;
	enum err err;

	if (!has_followed(call)) {
		admin_user_name_find_account(call, rename_found);
		return;
	}
	job = admin_new_state(call, sizeof(*job), NULL);
	job->kept = admin_buf(call);
	kept_addresses_of(call->txn, admin_text_or_none(call, "to"),
			  user_names_default_domain(call->node->settings),
			  job->kept);
	err = prepare_names(call, why);
	if (err)
		admin_fail(call, err, "%s", buf_cstr(why));
	else if (admin_read_end(call))
		renamed(call);
}
