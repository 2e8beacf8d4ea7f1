/*
 * The check of check.h.
 *
 * The tables are read without a lock, which would be a write. A running daemon
 * reuses none of their pages before its next checkpoint is durable. They lack
 * the changes since its last one.
 */
#include "upgrade/check/check.h"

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

static void check_member(struct harm_check *check,
			 const struct identity_file *identity)
{
	uint32_t created = identity->created_level;

	if (created == 0 && check->directory)
		created = upgrade_created_level(check->directory);
	check->may_connect = !identity->outbound_off;
	if (identity->served_level == 0)
		changes_find(check, created);
	if (check->directory)
		check_roles(check, identity->node);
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
