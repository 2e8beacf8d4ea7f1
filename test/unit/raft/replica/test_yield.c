/*
 * A leader whose disk is full or does not answer gives way (replica_yield.c).
 */
#include <criterion/criterion.h>

#include "raft/replica/replica_impl.h"
#include "../replica_cluster.h"

static struct rc *cluster_of(uint64_t seed, unsigned nodes)
{
	const struct rc_options options = { seed, nodes, nodes, 1 };
	struct rc *rc = rc_new(&options);

	cr_assert_geq(rc_leader(rc, 0, 5000), 0);
	rc_run(rc, 1000); /* all have registered, and reported */
	return rc;
}

static struct replica_status status_at(struct rc *rc, unsigned node)
{
	struct replica_status status;

	replica_get_status(rc->nodes[node].members[0].replica, &status);
	return status;
}

static enum err write_at(struct rc *rc, unsigned node, uint64_t ms)
{
	struct rc_op op;
	enum err err;

	rc_write(&op, rc, node, 0, 0, NULL);
	rc_wait(rc, &op, ms);
	cr_assert_eq(op.answers, 1, "the group does not go on");
	err = op.err;
	rc_op_fini(&op);
	return err;
}

/* A sync that never returns is no error: nobody notices but who waits. */
Test(yield, a_leader_whose_disk_does_not_answer_is_replaced)
{
	struct rc *rc = cluster_of(1, 3);
	unsigned first = (unsigned)rc_leader(rc, 0, 0);
	unsigned other = (first + 1) % 3;

	rc->nodes[first].writer_stalls = true;
	cr_expect_eq(write_at(rc, other, 3 * REPLICA_DISK_MS), ERR_NONE);
	/* 0.22 commits what a majority has, be the leader one of it or not. */
	rc_run(rc, 2 * REPLICA_DISK_MS);
	cr_expect_neq(rc_leader(rc, 0, 1000), (int)first);
	cr_expect(status_at(rc, first).stalls);
	cr_expect_eq(write_at(rc, other, 1000), ERR_NONE);

	rc->nodes[first].writer_stalls = false;
	rc_run(rc, 3000);
	cr_expect_not(status_at(rc, first).stalls);
	cr_expect_eq(write_at(rc, first, 1000), ERR_NONE);
	rc_free(rc);
}

/* Its own entry of the term is not stored: it cannot hand over. */
Test(yield, nor_can_one_stay_that_was_just_elected)
{
	struct rc *rc = cluster_of(2, 3);
	unsigned first = (unsigned)rc_leader(rc, 0, 0);
	int next;

	rc_isolate(rc, first);
	for (unsigned i = 0; i < 3; i++)
		if (i != first)
			rc->nodes[i].writer_stalls = true;
	rc_run(rc, 3000);
	cr_expect_eq(rc_leader(rc, 0, 0), -1);
	for (unsigned i = 0; i < 3; i++)
		rc->nodes[i].writer_stalls = false;
	rc_heal(rc);
	next = rc_leader(rc, 0, 5000);
	cr_assert_geq(next, 0);
	cr_expect_eq(write_at(rc, (unsigned)next, 5000), ERR_NONE);
	rc_free(rc);
}

Test(yield, who_follows_with_such_a_disk_is_reported)
{
	struct rc *rc = cluster_of(3, 3);
	unsigned leader = (unsigned)rc_leader(rc, 0, 0);
	unsigned follower = (leader + 1) % 3;
	struct replica_health health[3];
	bool told = false;

	rc->nodes[follower].writer_stalls = true;
	cr_expect_eq(write_at(rc, leader, 1000), ERR_NONE);
	rc_run(rc, 2 * REPLICA_DISK_MS);
	cr_assert_eq(replica_get_health(rc->nodes[leader].members[0].replica,
					health, 3),
		     3);
	for (unsigned i = 0; i < 3; i++)
		told |= health[i].raft_id == rc_raft_id(follower) &&
			health[i].report.stalls;
	cr_expect(told);
	cr_expect_eq(rc_leader(rc, 0, 0), (int)leader);
	rc_free(rc);
}

/* With two of three such disks there is nobody to take over. */
Test(yield, it_stays_if_the_others_are_no_majority)
{
	struct rc *rc = cluster_of(4, 3);
	unsigned leader = (unsigned)rc_leader(rc, 0, 0);
	struct rc_op op;

	rc->nodes[leader].writer_stalls = true;
	rc->nodes[(leader + 1) % 3].writer_stalls = true;
	rc_write(&op, rc, leader, 0, 0, NULL);
	rc_wait(rc, &op, 3 * REPLICA_DISK_MS);
	cr_expect_eq(op.answers, 0);
	rc->nodes[leader].writer_stalls = false;
	rc->nodes[(leader + 1) % 3].writer_stalls = false;
	rc_wait(rc, &op, 10000);
	cr_expect_eq(op.answers, 1);
	cr_expect_eq(op.err, ERR_NONE);
	rc_op_fini(&op);
	rc_free(rc);
}

static void set_room(struct rc *rc, unsigned node, uint64_t octets)
{
	disk_sim_set_space(rc->nodes[node].disk, octets);
	rc_run(rc, 20000);
}

Test(yield, a_leader_whose_disk_is_full_hands_over_to_one_with_room)
{
	struct rc *rc = cluster_of(5, 3);
	unsigned first = (unsigned)rc_leader(rc, 0, 0);

	set_room(rc, first, 1);
	cr_expect_neq(rc_leader(rc, 0, 1000), (int)first);
	cr_expect(status_at(rc, first).full);
	for (unsigned i = 0; i < 3; i++)
		cr_expect_eq(write_at(rc, i, 2000), ERR_NONE);
	rc_free(rc);
}

Test(yield, no_write_is_refused_while_a_full_leader_hands_over)
{
	struct rc *rc = cluster_of(5, 3);
	unsigned first = (unsigned)rc_leader(rc, 0, 0);

	rc_run(rc, 2000);
	disk_sim_set_space(rc->nodes[first].disk, 1);
	for (unsigned i = 0; status_at(rc, first).leader; i++) {
		cr_assert_lt(i, 1000);
		cr_assert_eq(write_at(rc, (first + 1) % 3, 2000), ERR_NONE);
		rc_run(rc, 10);
	}
	rc_free(rc);
}

Test(yield, of_three_full_disks_none_is_better)
{
	struct rc *rc = cluster_of(6, 3);
	unsigned leader;

	for (unsigned i = 0; i < 3; i++)
		set_room(rc, i, 1);
	leader = (unsigned)rc_leader(rc, 0, 1000);
	rc_run(rc, 10000);
	cr_expect_eq(rc_leader(rc, 0, 0), (int)leader);
	cr_expect_eq(write_at(rc, leader, 2000), ERR_FULL);
	rc_free(rc);
}

static struct replica *lead_at(struct rc *rc, unsigned node)
{
	struct replica *leader =
		rc->nodes[rc_leader(rc, 0, 1000)].members[0].replica;

	if (!status_at(rc, node).leader)
		cr_assert_eq(replica_transfer(leader, rc_raft_id(node)),
			     ERR_NONE);
	rc_run(rc, REPLICA_REPORT_MS + 200);
	cr_assert(status_at(rc, node).leader);
	return rc->nodes[node].members[0].replica;
}

/* Each has led a moment ago, and has a report that the other has room. */
Test(yield, two_full_disks_do_not_pass_leadership_to_and_fro)
{
	struct rc *rc = cluster_of(7, 3);
	struct replica *former = lead_at(rc, 2);
	struct replica *present = lead_at(rc, 1);
	uint64_t term = status_at(rc, 1).term;

	atomic_store(&present->applier.is_full, true);
	while (!status_at(rc, 2).leader)
		rc_step(rc);
	atomic_store(&former->applier.is_full, true);
	rc_run(rc, 3000);
	cr_expect_eq(rc_leader(rc, 0, 0), 0);
	cr_expect_leq(status_at(rc, 0).term - term, 6);
	rc_free(rc);
}
