/*
 * The setting that closes a mail group to new users (closed_group.h).
 */
#include "cluster/directory/members/closed_group.h"

#include "base/feature/feature.h"

void closed_group_add_setting(uint32_t group, struct buf *out)
{
	buf_add_str(out, CLOSED_GROUP_SETTING);
	buf_add_u64(out, group);
}

void halted_group_add_setting(uint32_t group, struct buf *out)
{
	closed_group_add_setting(group, out);
	buf_add_str(out, ".halted");
}

static uint64_t named_replica(struct store_txn *txn,
			      const struct directory_group *group,
			      void (*add_setting)(uint32_t, struct buf *))
{
	struct buf name = { 0 };
	struct slice value;
	uint64_t raft_id = 0;
	bool found;

	add_setting(group->group, &name);
	found = directory_setting_find(txn, buf_slice(&name), &value) &&
		slice_to_u64(value, UINT64_MAX, &raft_id);
	buf_fini(&name);
	for (unsigned i = 0; found && i < group->replica_count; i++)
		if (group->replicas[i].raft_id == raft_id)
			return raft_id;
	return 0;
}

uint64_t closed_group_by(struct store_txn *txn,
			 const struct directory_group *group)
{
	uint64_t raft_id = named_replica(txn, group, closed_group_add_setting);

	return raft_id ? raft_id
		       : named_replica(txn, group, halted_group_add_setting);
}

bool group_is_halted(struct store_txn *txn, const struct directory_group *group)
{
	return named_replica(txn, group, halted_group_add_setting) != 0;
}

bool group_is_serving(const struct directory_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		if (group->replicas[i].state == DIRECTORY_REPLICA_SERVING)
			return true;
	return false;
}

/*
 * A voter is recorded before it votes, and the next one only afterwards. So a
 * record with two voters may belong to a group that still has one.
 */
enum group_redundancy group_redundancy_of(const struct directory_group *group,
					  uint32_t level)
{
	unsigned enough = level_has(level, FEATURE_FORMED_GROUPS) ? 3 : 2;
	unsigned serving = 0;
	unsigned voters = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		if (group->replicas[i].state != DIRECTORY_REPLICA_SERVING)
			continue;
		serving++;
		voters += group->replicas[i].role == DIRECTORY_REPLICA_VOTER;
	}
	if (voters >= enough)
		return GROUP_REPLICATED;
	return serving > 1 ? GROUP_RECOVERABLE : GROUP_SINGLE;
}

bool group_is_less_safe(struct store_txn *txn, uint32_t target, uint32_t source)
{
	struct directory_group from;
	struct directory_group to;

	return directory_group_find(txn, source, &from) &&
	       directory_group_find(txn, target, &to) && to.wanted != 1 &&
	       group_redundancy_of(&to, DIRECTORY_FEATURE_LEVEL) <
		       group_redundancy_of(&from, DIRECTORY_FEATURE_LEVEL);
}
