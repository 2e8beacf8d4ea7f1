/*
 * The check of check.h.
 *
 * The tables are read without a lock, which would be a write. A running daemon
 * reuses none of their pages before its next checkpoint is durable. They lack
 * the changes since its last one.
 */
#include "upgrade/check/check.h"

#include "cluster/access/access.h"
#include "cluster/directory/directory_row.h"
#include "cluster/directory/members/roles.h"
#include "io/disk.h"
#include "node/core/identity.h"
#include "raft/apply/tables.h"
#include "upgrade/check/changes.h"
#include "upgrade/defaults/created.h"
#include "upgrade/roles/roles_upgrade.h"

/* The converter of roles cannot see an operator's scripts. NULL: no loss. */
static const char *find_loss(struct store_txn *txn, uint32_t node)
{
	struct directory_member member;

	if (!directory_member_find(txn, node, &member) ||
	    !roles_upgrade_is_due(txn))
		return NULL;
	if (member.roles == ROLES_WITNESS)
		return "the upgrade makes them strict, and this witness then "
		       "neither administers the cluster, nor makes backups, "
		       "nor serves proxies or the MTA; move those to a master";
	if (!(member.roles & DIRECTORY_ROLE_MASTER))
		return "the upgrade makes them strict, and this node then "
		       "cannot change members, tokens or administrators; move "
		       "scripts and API clients that do so to a master";
	return NULL;
}

static void check_roles(const struct harm_check *check, uint32_t node)
{
	const char *loss = find_loss(check->directory, node);

	if (loss && !store_txn_error(check->directory))
		check->warn(check->arg, "roles", loss);
}

/* The release of this level lets the right k count beside INBOX. */
#define DEPUTIES_LEVEL 27

static void check_deputies(const struct harm_check *check)
{
	struct directory_counters counters;
	struct directory_mailbox inbox;
	struct directory_walk walk;
	struct directory_user user;
	struct buf name = { 0 };
	bool found = false;

	directory_counters_get(check->directory, &counters);
	if (counters.feature_level >= DEPUTIES_LEVEL ||
	    check->settings->inherit_from_inbox)
		return;
	directory_user_walk(&walk, check->directory, SLICE_NONE);
	while (!found && directory_user_next(&walk, &user)) {
		buf_clear(&name);
		names_add_inbox(user.name, &name);
		found = directory_mailbox_find(check->directory,
					       buf_slice(&name), &inbox) &&
			access_lets_others_create(&inbox);
	}
	directory_walk_end(&walk);
	if (found) {
		buf_add_str(&name, " is the first INBOX in which other users "
				   "have the right k; after the upgrade they "
				   "can also create folders beside it");
		check->warn(check->arg, "acl.inherit_from_inbox",
			    buf_cstr(&name));
	}
	buf_fini(&name);
}

static void check_member(struct harm_check *check,
			 const struct identity_file *identity)
{
	uint32_t created = identity->created_level;

	if (created == 0 && check->directory)
		created = upgrade_created_level(check->directory);
	check->may_connect = !identity->outbound_off;
	if (identity->served_level == 0)
		changes_find(check, created);
	if (identity->served_level == 0 && check->settings->policy.count > 0)
		check->warn(
			check->arg, "listen.policy",
			"the upgrade limits each user to 500 recipients an "
			"hour; afterwards, raise that for bulk senders with "
			"`murderctl user set --send-limit`");
	if (!check->directory)
		return;
	check_roles(check, identity->node);
	check_deputies(check);
}

void upgrade_check_node(const struct settings *file, settings_fault *fault,
			settings_fault *warn, void *arg)
{
	struct harm_check check = {
		.settings = file, .fault = fault, .warn = warn, .arg = arg
	};
	struct identity_file identity;
	struct store_env *env;
	struct buf path = { 0 };
	struct buf why = { 0 };

	buf_printf(&path, "%s/directory", file->data);
	if (!identity_read(io_disk(), file->data, &identity, &why)) {
		if (tables_open_read_only(buf_cstr(&path),
					  directory_table_names,
					  DIRECTORY_TABLES, &env))
			env = NULL;
		if (env && store_read_begin(env, &check.directory))
			check.directory = NULL;
		check_member(&check, &identity);
		if (check.directory)
			store_end(&check.directory);
		if (env)
			store_env_close(&env);
	}
	identity_fini(&identity);
	buf_fini(&path);
	buf_fini(&why);
}
