/*
 * A leader whose process has ended is replaced at once (replica_elect.c).
 */
#include <criterion/criterion.h>

#include "../replica_cluster.h"

#define LIVES 20

static struct rc *cluster_of(uint64_t seed, unsigned nodes)
{
	const struct rc_options options = { seed, nodes, nodes, 1 };
	struct rc *rc = rc_new(&options);

	cr_assert_geq(rc_leader(rc, 0, 5000), 0);
	rc_run(rc, 1000);
	return rc;
}

static uint64_t now(struct rc *rc)
{
	return clock_mono_ms(&rc->clock.clock);
}

/* How long the others are without a leader; with writes under way or not. */
static uint64_t pause_of(uint64_t seed, unsigned nodes, bool writes)
{
	struct rc *rc = cluster_of(seed, nodes);
	unsigned first = (unsigned)rc_leader(rc, 0, 0);
	struct rc_op ops[10];
	uint64_t begun;

	for (unsigned i = 0; writes && i < 10; i++) {
		rc_write(&ops[i], rc, (first + 1) % nodes, 0, 0, NULL);
		rc_run(rc, 1);
	}
	rc_node_crash(&rc->nodes[first], DISK_SIM_DROP);
	begun = now(rc);
	rc_tell_gone(rc, first);
	cr_assert_geq(rc_leader(rc, 0, 5000), 0);
	begun = now(rc) - begun;
	for (unsigned i = 0; writes && i < 10; i++) {
		rc_wait(rc, &ops[i], 5000);
		cr_expect_eq(ops[i].answers, 1);
		rc_op_fini(&ops[i]);
	}
	rc_free(rc);
	return begun;
}

static void expect_short_pauses(unsigned nodes, bool writes)
{
	unsigned quick = 0;

	for (uint64_t seed = 1; seed <= LIVES; seed++)
		quick +=
			pause_of(seed, nodes, writes) < REPLICA_ELECTION_MS / 2;
	cr_expect_geq(quick, LIVES * 9 / 10, "%u of %d", quick, LIVES);
}

Test(elect, nobody_waits_for_a_leader_that_is_gone)
{
	expect_short_pauses(3, false);
	expect_short_pauses(5, false);
}

Test(elect, nor_with_writes_under_way)
{
	expect_short_pauses(3, true);
	expect_short_pauses(5, true);
}

/* The leader lives, and only one of its followers is told otherwise. */
Test(elect, who_is_mistaken_disturbs_nobody)
{
	struct rc *rc = cluster_of(1, 3);
	unsigned leader = (unsigned)rc_leader(rc, 0, 0);
	unsigned other = (leader + 1) % 3;
	struct replica_status before;
	struct replica_status after;

	replica_get_status(rc->nodes[leader].members[0].replica, &before);
	rc_cut(rc, leader, other, true);
	rc_cut(rc, other, leader, true);
	replica_node_gone(rc->nodes[other].members[0].replica,
			  (uint32_t)(rc_raft_id(leader) >> 32));
	rc_run(rc, REPLICA_ELECTION_MS - 50);
	rc_heal(rc);
	rc_run(rc, 2000);
	replica_get_status(rc->nodes[leader].members[0].replica, &after);
	cr_expect(after.leader);
	cr_expect_eq(after.term, before.term);
	rc_free(rc);
}
