/*
 * The rules of feature levels (docs/design/versions.md), checked at each
 * command that any replica applies. The linker sends the applier's calls here.
 */
#include "../fail.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/directory_row.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "judge.h"
#include "raft/apply/slots.h"

typedef void apply_command(struct store_txn *txn, struct replica_fsm *fsm,
			   const struct command *command,
			   const struct command_at *at,
			   struct slots_answer *answer_r);

apply_command real_apply __asm__("__real_slots_apply");
apply_command judged_apply __asm__("__wrap_slots_apply");

static struct world *judged; /* NULL: this seed does not judge levels */
static uint32_t highest;     /* that any replica of the directory has had */

static const uint32_t mail_levels[MAILGROUP_COMMAND_END] = {
#define X(kind, number, level, ...) [number] = (level),
	MAILGROUP_COMMAND_LIST(X, X)
#undef X
};

void judge_levels(struct world *world)
{
	judged = world;
	highest = world->level;
}

static bool is_of_directory(const struct command *command)
{
	return command->kind >= COMMAND_FSM_FIRST &&
	       command->kind < MAILGROUP_APPEND;
}

/* The cluster's for a command of the directory, else the group's. */
static uint32_t level_for(struct store_txn *txn, const struct command *command)
{
	struct directory_counters counters;

	if (!is_of_directory(command))
		return slots_feature_level(txn);
	directory_counters_get(txn, &counters);
	return counters.feature_level;
}

/* The first replica that raises the level has the present list of members. */
static void check_members(struct store_txn *txn, uint32_t level)
{
	struct directory_member member;
	struct directory_walk walk;

	directory_member_walk(&walk, txn);
	while (directory_member_next(&walk, &member)) {
		const struct world_node *own =
			world_member(judged, member.node);

		if (own && member.state != DIRECTORY_MEMBER_REMOVED &&
		    own->process->level < level)
			fail("the level rises to %u while n%u supports %u",
			     level, own->number, own->process->level);
	}
	directory_walk_end(&walk);
}

static void check_command(const struct command *command, uint32_t before)
{
	uint32_t level = is_of_directory(command) ? before : highest;
	uint32_t needed;

	if (command->kind < COMMAND_FSM_FIRST)
		return;
	needed = is_of_directory(command)
			 ? directory_command_level(command->kind)
			 : mail_levels[command->kind];
	if (needed > level)
		fail("command %u of level %u is applied at level %u",
		     command->kind, needed, level);
}

void judged_apply(struct store_txn *txn, struct replica_fsm *fsm,
		  const struct command *command, const struct command_at *at,
		  struct slots_answer *answer_r)
{
	uint32_t before = judged ? level_for(txn, command) : 0;
	uint32_t after;

	real_apply(txn, fsm, command, at, answer_r);
	if (!judged)
		return;
	after = level_for(txn, command);
	if (store_txn_error(txn))
		return; /* a disk has failed, and the levels mean nothing */
	check_command(command, before);
	if (after < before)
		fail("the level falls from %u to %u", before, after);
	if (after <= highest)
		return;
	if (!is_of_directory(command))
		fail("a group has level %u, and the cluster %u", after,
		     highest);
	check_members(txn, after);
	highest = after;
}
