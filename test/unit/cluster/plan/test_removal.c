/*
 * What would be lost with a node.
 */
#include <criterion/criterion.h>

#include "cluster/plan/removal.h"

#define NODES 3
#define END 100 /* of the group's log */

struct trio {
	struct plan_member members[NODES];
	struct plan_replica replicas[NODES];
	struct plan_group group;
	struct plan_cluster cluster;
};

/* Three voters; the first is dead, the second leads. */
static void trio_init(struct trio *trio)
{
	*trio = (struct trio){
		.group = {
			.group = 7,
			.recorded = true,
			.replicas = trio->replicas,
			.replica_count = NODES,
			.leader = directory_raft_id(2, 1),
		},
		.cluster = {
			.members = trio->members,
			.member_count = NODES,
			.groups = &trio->group,
			.group_count = 1,
		},
	};
	for (uint32_t i = 0; i < NODES; i++) {
		trio->members[i].node = i + 1;
		trio->replicas[i] = (struct plan_replica){
			.node = i + 1,
			.raft_id = directory_raft_id(i + 1, 1),
			.recorded = true,
			.role = DIRECTORY_REPLICA_VOTER,
			.state = DIRECTORY_REPLICA_SERVING,
			.vote = PLAN_VOTE_VOTER,
			.open = true,
			.applied_index = END,
			.frontier = END,
		};
	}
	plan_limits_init(&trio->cluster.limits);
	trio->members[0].silent_ms = PLAN_NEVER;
}

static enum removal_risk risk(const struct trio *trio, uint32_t node)
{
	return removal_risk_of(&trio->cluster, &trio->group, node, END);
}

Test(removal, nothing_goes_that_somebody_else_has)
{
	struct trio trio;

	trio_init(&trio);
	cr_assert_eq(risk(&trio, 1), REMOVAL_NONE);
	trio.replicas[1].missing_bodies = 3;
	cr_assert_eq(risk(&trio, 1), REMOVAL_NONE);
	trio.replicas[2].missing_bodies = 1;
	cr_assert_eq(risk(&trio, 1), REMOVAL_BODIES);
}

Test(removal, a_copy_that_is_not_whole_does_not_count)
{
	struct trio trio;

	trio_init(&trio);
	trio.replicas[1].missing_bodies = 3;
	trio.replicas[2].importing = true;
	cr_assert_eq(risk(&trio, 1), REMOVAL_BODIES);
	trio.replicas[2].importing = false;
	trio.replicas[2].state = DIRECTORY_REPLICA_JOINING;
	cr_assert_eq(risk(&trio, 1), REMOVAL_BODIES);
}

/* It replays its log, perhaps, and does not know yet what it will lack. */
Test(removal, who_is_behind_may_have_all_or_not)
{
	struct trio trio;

	trio_init(&trio);
	trio.replicas[1].missing_bodies = 3;
	trio.replicas[2].applied_index = END - 1;
	cr_assert_eq(risk(&trio, 1), REMOVAL_UNCLEAR);
	cr_assert(!removal_can_tell(&trio.cluster, &trio.replicas[2], END));
	trio.replicas[1].missing_bodies = 0;
	cr_assert_eq(risk(&trio, 1), REMOVAL_NONE);
	trio.replicas[1].applied_index = END - 1;
	cr_assert_eq(risk(&trio, 1), REMOVAL_UNCLEAR);
}

Test(removal, without_a_leader_nothing_is_known)
{
	struct trio trio;

	trio_init(&trio);
	trio.group.leader = 0;
	cr_assert_eq(risk(&trio, 1), REMOVAL_UNCLEAR);
}

Test(removal, the_directory_has_no_bodies)
{
	struct trio trio;

	trio_init(&trio);
	trio.group.group = 0;
	trio.replicas[1].applied_index = END - 1;
	trio.replicas[2].applied_index = END - 1;
	cr_assert_eq(risk(&trio, 1), REMOVAL_NONE);
	trio.members[1].silent_ms = PLAN_NEVER;
	cr_assert_eq(risk(&trio, 1), REMOVAL_STOPS);
}

Test(removal, two_of_three_may_not_go)
{
	struct trio trio;

	trio_init(&trio);
	trio.members[2].silent_ms = PLAN_NEVER;
	cr_assert_eq(risk(&trio, 1), REMOVAL_STOPS);
	/* Then nobody leads, and the record says who votes. */
	trio.group.leader = 0;
	for (unsigned i = 0; i < NODES; i++)
		trio.replicas[i].vote = PLAN_VOTE_NONE;
	cr_assert_eq(risk(&trio, 1), REMOVAL_STOPS);
}

Test(removal, the_only_voter_leaves_a_copy_behind)
{
	struct trio trio;

	trio_init(&trio);
	trio.group.replica_count = 2;
	trio.replicas[1].role = DIRECTORY_REPLICA_STANDBY;
	trio.replicas[1].vote = PLAN_VOTE_STANDBY;
	cr_assert_eq(risk(&trio, 1), REMOVAL_STOPS);
	trio.members[0].silent_ms = 0;
	cr_assert_eq(risk(&trio, 2), REMOVAL_NONE);
}

Test(removal, the_only_copy_is_all_there_is)
{
	struct trio trio;

	trio_init(&trio);
	trio.group.replica_count = 1;
	cr_assert_eq(risk(&trio, 1), REMOVAL_ALL);
	cr_assert_eq(risk(&trio, 2), REMOVAL_NONE);
	/* Nobody lives yet in a group that nobody serves. */
	trio.replicas[0].state = DIRECTORY_REPLICA_JOINING;
	trio.replicas[0].vote = PLAN_VOTE_NONE;
	cr_assert_eq(risk(&trio, 1), REMOVAL_NONE);
}
