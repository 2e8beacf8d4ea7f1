/*
 * Groups: added, and changed by one replica at a time.
 *
 * Failures are refusals, before anything is written. A new replica gets the
 * next incarnation of its node, whatever the group: so a raft id that was
 * thrown away never comes back.
 */
#include "base/fault.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/members/roles.h"
#include "cluster/directory/members/wipe_setting.h"

/* ---- looking ---- */

static bool same(const struct directory_replica *a,
		 const struct directory_replica *b)
{
	return a->raft_id == b->raft_id && a->role == b->role &&
	       a->state == b->state;
}

/* How many replicas differ. CANNOT: one has a raft id of its own choice. */
static enum err count_changes(struct directory_group *old,
			      struct directory_group *group, unsigned *count_r)
{
	unsigned count = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct directory_replica *replica = &group->replicas[i];
		const struct directory_replica *before =
			directory_group_replica(old, replica->raft_id);

		if (!before && replica->raft_id != 0)
			return ERR_CANNOT;
		if (!before || !same(before, replica))
			count++;
	}
	for (unsigned i = 0; i < old->replica_count; i++)
		if (!directory_group_replica(group, old->replicas[i].raft_id))
			count++;
	*count_r = count;
	return ERR_NONE;
}

static bool has_two_of_a_node(const struct directory_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++)
		for (unsigned j = 0; j < i; j++)
			if (group->replicas[i].node == group->replicas[j].node)
				return true;
	return false;
}

/* May it be on that node? Those of the record may stay on a removed one. */
static enum err look_at_new(struct directory_apply *a,
			    const struct directory_replica *replica)
{
	struct directory_member member;

	if (!directory_member_find(a->txn, replica->node, &member))
		return ERR_NOTFOUND;
	if (member.state == DIRECTORY_MEMBER_REMOVED)
		return ERR_CANNOT;
	if (replica->raft_id == 0 && member.replicas == UINT32_MAX)
		return ERR_LIMIT;
	return ERR_NONE;
}

static enum err look_at_replicas(struct directory_apply *a,
				 struct directory_group *old,
				 struct directory_group *group)
{
	unsigned count = 0;
	enum err err = ERR_NONE;

	if (has_two_of_a_node(group))
		return ERR_CANNOT;
	if (old)
		err = count_changes(old, group, &count);
	if (err == ERR_NONE && count > 1)
		err = ERR_CANNOT;
	for (unsigned i = 0; err == ERR_NONE && i < group->replica_count; i++)
		if (!old || group->replicas[i].raft_id == 0)
			err = look_at_new(a, &group->replicas[i]);
	return err;
}

static enum err group_put_look(struct directory_apply *a, bool add,
			       struct directory_group *group)
{
	struct directory_group old;
	bool found;

	if (add && a->counters.next_group > DIRECTORY_GROUPS_MAX)
		return ERR_LIMIT;
	found = !add && directory_group_find(a->txn, group->group, &old);
	if (!found && !add && group->group != 0)
		return ERR_NOTFOUND;
	group->homes = found ? old.homes : 0;
	if (!add && group->epoch != (found ? old.epoch : 0))
		return ERR_STALE;
	return look_at_replicas(a, found ? &old : NULL, group);
}

/* ---- writing ---- */

/*
 * Where MUPDATE says that our mailboxes are: at the first replica. If that is
 * another one, each name of the group has changed.
 */
static void look_at_first(struct directory_apply *a,
			  const struct directory_group *group)
{
	struct directory_group old;

	if (a->counters.feature_level < 2 || group->homes == 0 ||
	    !directory_group_find(a->txn, group->group, &old))
		return;
	if (roles_group_place(a->txn, &old) != roles_group_place(a->txn, group))
		directory_changes_missed(a);
}

/* The member's count covers it; a new one gets the next. */
static void give_raft_id(struct directory_apply *a,
			 struct directory_replica *replica)
{
	struct directory_member member;
	uint32_t incarnation = (uint32_t)replica->raft_id;

	if (!row_want(a->txn,
		      directory_member_find(a->txn, replica->node, &member)))
		return;
	if (replica->raft_id == 0) {
		incarnation = member.replicas + 1;
		replica->raft_id =
			directory_raft_id(replica->node, incarnation);
	}
	if (incarnation <= member.replicas || MUTANT("M20"))
		return;
	member.replicas = incarnation;
	directory_member_row_put(a->txn, a->scratch, &member);
}

void directory_group_put_fields(struct codec *codec,
				struct directory_group_put *command)
{
	codec_bool(shown_as(codec, "add"), &command->add);
	codec_var32(shown_as(codec, "of"), &command->group.group);
	directory_group_fields(codec, &command->group);
	codec_show_number(codec, "epoch", command->group.epoch);
}

enum err directory_apply_group_put(struct directory_apply *a,
				   struct directory_group_put *command)
{
	struct directory_group_put_result result = { .group = 0 };
	struct directory_group *group = &command->group;
	enum err err = group_put_look(a, command->add, group);

	if (err)
		return err;
	if (command->add)
		group->group = a->counters.next_group++;
	look_at_first(a, group);
	for (unsigned i = 0; i < group->replica_count; i++) {
		bool is_new = group->replicas[i].raft_id == 0;

		give_raft_id(a, &group->replicas[i]);
		if (is_new)
			result.raft_id = group->replicas[i].raft_id;
		if (is_new && !command->add)
			wipe_note_replica(a, group, &group->replicas[i]);
	}
	group->epoch = a->at->index;
	directory_group_row_put(a->txn, a->scratch, group);
	directory_event(a, DIRECTORY_EVENT_GROUP, group->group, SLICE_NONE);
	result.group = group->group;
	result.epoch = group->epoch;
	directory_group_put_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}
