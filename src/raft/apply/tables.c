/*
 * The names of a replica's tables (tables.h).
 */
#include "raft/apply/tables.h"

#include "base/mem.h"
#include "raft/apply/fsm.h"

#define READERS_MAX 4 /* of a replica that is out of service */

const char **tables_list(const char *const *names, unsigned count)
{
	const char **all =
		mem_zalloc(REPLICA_TABLE_COUNT + count, sizeof(*all));

	all[REPLICA_TABLE_META] = "meta";
	all[REPLICA_TABLE_PROPOSER] = "proposer";
	all[REPLICA_TABLE_SLOT] = "slot";
	all[REPLICA_TABLE_MISSING] = "missing";
	for (unsigned i = 0; i < count; i++)
		all[REPLICA_TABLE_COUNT + i] = names[i];
	return all;
}

enum err tables_open_read_only(const char *path, const char *const *names,
			       unsigned count, struct store_env **env_r)
{
	const char **all = tables_list(names, count);
	const struct store_env_options options = {
		.path = path,
		.max_readers = READERS_MAX,
		.tables = all,
		.table_count = REPLICA_TABLE_COUNT + count,
	};
	enum err err = store_env_open_read_only(&options, env_r);

	mem_free(all);
	return err;
}
