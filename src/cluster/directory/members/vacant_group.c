/*
 * Finding and dissolving vacant groups (vacant_group.h).
 */
#include "cluster/directory/members/vacant_group.h"

#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/migration/migration.h"

/* ---- what a group may hold ---- */

static bool has_user(struct store_txn *txn, uint32_t group)
{
	struct directory_walk walk;
	struct directory_user user;
	bool found = false;

	directory_user_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_user_next(&walk, &user))
		found = user.group == group;
	directory_walk_end(&walk);
	return found;
}

static bool has_mailbox(struct store_txn *txn, uint32_t group)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	bool found = false;

	directory_mailbox_walk(&walk, txn, SLICE_NONE, SLICE_NONE);
	while (!found && directory_mailbox_next(&walk, &mailbox))
		found = mailbox.group == group;
	directory_walk_end(&walk);
	return found;
}

static bool has_migration(struct store_txn *txn, uint32_t group)
{
	struct directory_migration migration;
	struct directory_walk walk;
	bool found = false;

	directory_migration_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_migration_next(&walk, &migration))
		found = migration.group == group;
	directory_walk_end(&walk);
	return found;
}

/* A user's move, or a deleted mailbox that can still be brought back. */
static bool has_intent(struct store_txn *txn, uint32_t group, uint64_t now_ms)
{
	struct directory_intent intent;
	struct directory_walk walk;
	struct directory_move move;
	bool found = false;

	directory_intent_walk(&walk, txn, 0);
	while (!found && directory_intent_next(&walk, &intent)) {
		if (intent.kind == DIRECTORY_INTENT_MOVE)
			found = !directory_move_find(txn, intent.id, &move) ||
				move.source == group || move.target == group;
		else
			found = intent.group == group &&
				directory_intent_keeps(&intent, now_ms);
	}
	directory_walk_end(&walk);
	return found;
}

/* `homes` alone is not enough: older levels left some shared folders out. */
bool group_is_vacant(struct store_txn *txn, const struct directory_group *group,
		     uint64_t now_ms)
{
	uint32_t number = group->group;

	return number != 0 && group->homes == 0 &&
	       !has_intent(txn, number, now_ms) &&
	       !has_migration(txn, number) && !has_user(txn, number) &&
	       !has_mailbox(txn, number) && !store_txn_error(txn);
}

/* ---- dissolving ---- */

bool group_was_dissolved(struct store_txn *txn, uint32_t group)
{
	struct buf name = { 0 };
	struct slice value;
	bool found;

	buf_printf(&name, DISSOLVED_GROUP_SETTING "%u", group);
	found = directory_setting_find(txn, buf_slice(&name), &value);
	buf_fini(&name);
	return found;
}

/* A group that has never served is created elsewhere under its number. */
static bool is_lost(struct store_txn *txn, const struct directory_group *group)
{
	struct directory_member member;

	for (unsigned i = 0; i < group->replica_count; i++)
		if (group->replicas[i].state == DIRECTORY_REPLICA_SERVING &&
		    directory_member_find(txn, group->replicas[i].node,
					  &member) &&
		    member.state != DIRECTORY_MEMBER_REMOVED)
			return false;
	return group_is_serving(group);
}

static bool next_intent_of(struct store_txn *txn, uint32_t group,
			   uint64_t after, struct directory_intent *intent_r)
{
	struct directory_walk walk;
	bool found = false;

	directory_intent_walk(&walk, txn, after);
	while (!found && directory_intent_next(&walk, intent_r))
		found = intent_r->group == group;
	directory_walk_end(&walk);
	return found;
}

static void dissolve(struct directory_apply *a, uint32_t group)
{
	struct store_key key = directory_node_key(group);
	struct directory_intent intent = { .id = 0 };
	struct buf name = { 0 };

	while (next_intent_of(a->txn, group, intent.id, &intent))
		directory_intent_end(a, &intent);
	store_del(a->txn, DIRECTORY_TABLE_GROUP, store_key_slice(&key));
	buf_printf(&name, DISSOLVED_GROUP_SETTING "%u", group);
	directory_setting_write(a, arena_slice(a->arena, buf_slice(&name)),
				SLICE_LIT("1"));
	buf_fini(&name);
	directory_event(a, DIRECTORY_EVENT_GROUP, group, SLICE_NONE);
}

void group_dissolve_if_lost(struct directory_apply *a, uint32_t number)
{
	struct directory_group group;

	if (level_has(a->counters.feature_level, FEATURE_VACANT_GROUPS) &&
	    directory_group_find(a->txn, number, &group) &&
	    is_lost(a->txn, &group) &&
	    group_is_vacant(a->txn, &group, a->command->proposed_at_ms))
		dissolve(a, number);
}

void groups_dissolve_lost(struct directory_apply *a)
{
	for (uint32_t number = 1; number < a->counters.next_group; number++)
		group_dissolve_if_lost(a, number);
}
