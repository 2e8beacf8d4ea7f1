/*
 * The check of roles_check.h. The converter waits for what it can see; it
 * cannot see an operator's scripts.
 */
#include "upgrade/roles/roles_check.h"

#include "cluster/directory/directory_row.h"
#include "cluster/directory/members/roles.h"
#include "io/disk.h"
#include "node/core/identity.h"
#include "raft/apply/tables.h"
#include "upgrade/roles/roles_upgrade.h"

/* NULL: it loses nothing. */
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

void upgrade_check_roles(const struct settings *settings, settings_fault *warn,
			 void *arg)
{
	struct identity_file identity;
	struct store_env *env;
	struct store_txn *txn;
	struct buf path = { 0 };
	struct buf why = { 0 };

	buf_printf(&path, "%s/directory", settings->data);
	if (!identity_read(io_disk(), settings->data, &identity, &why) &&
	    !tables_open_read_only(buf_cstr(&path), directory_table_names,
				   DIRECTORY_TABLES, &env)) {
		if (!store_read_begin(env, &txn)) {
			const char *loss = find_loss(txn, identity.node);

			if (loss && !store_txn_error(txn))
				warn(arg, "roles", loss);
			store_end(&txn);
		}
		store_env_close(&env);
	}
	identity_fini(&identity);
	buf_fini(&path);
	buf_fini(&why);
}
