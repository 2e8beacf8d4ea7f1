/*
 * A cut on request leaves no record with an earlier entry (replica_cut.c).
 * A wipe also needs abandoned operations to be resolved (abandoned.h).
 */
#include <criterion/criterion.h>

#include "../replica_cluster.h"
#include "raft/replica/replica_cut.h"
#include "raft/replica/replica_impl.h"
#include "raft/replica/requests/abandoned.h"
#include "raft/wal/wal_group.h"

#define NODES 3
#define STEPS_MAX 100

static struct replica *replica_at(struct rc *rc, unsigned node)
{
	return rc->nodes[node].members[0].replica;
}

static void write_some(struct rc *rc, unsigned node, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		struct rc_op op;

		rc_write(&op, rc, node, 0, 0, NULL);
		rc_wait(rc, &op, 5000);
		cr_assert_eq(op.err, ERR_NONE);
		rc_op_fini(&op);
	}
}

static struct rc *cluster_of(uint64_t seed, unsigned *leader_r)
{
	const struct rc_options options = { seed, NODES, NODES, 1 };
	struct rc *rc = rc_new(&options);
	int leader = rc_leader(rc, 0, 5000);

	cr_assert_geq(leader, 0);
	*leader_r = (unsigned)leader;
	write_some(rc, *leader_r, 10);
	return rc;
}

static void cut_log(struct rc *rc, unsigned node)
{
	struct replica *replica = replica_at(rc, node);
	const struct wal_group *log = replica->io.log;
	uint64_t last = log->state.last;
	struct replica_cut cut = { 0 };

	for (unsigned i = 0; cut.state != REPLICA_CUT_DONE; i++) {
		cr_assert_lt(i, STEPS_MAX);
		cr_assert_eq(replica_cut_step(replica, &cut), ERR_NONE);
		if (cut.state == REPLICA_CUT_NEEDS_ENTRY)
			write_some(rc, node, 1);
		rc_run(rc, 50);
	}
	cr_assert_gt(log->run_count, 0);
	cr_expect_gt(log->runs[0].index, last);
	cr_expect_geq(replica->published.checkpoint_index, last);
}

Test(cut, each_replica_cuts_its_own_log_and_loses_nothing)
{
	unsigned leader;
	struct rc *rc = cluster_of(1, &leader);

	for (unsigned node = 0; node < NODES; node++) {
		cr_expect_eq(replica_at(rc, node)->io.log->state.first, 1);
		cut_log(rc, node);
	}
	for (unsigned node = 0; node < NODES; node++)
		rc_node_crash(&rc->nodes[node], DISK_SIM_DROP);
	for (unsigned node = 0; node < NODES; node++)
		rc_node_start(&rc->nodes[node]);
	cr_assert_geq(rc_leader(rc, 0, 10000), 0);
	write_some(rc, leader, 1);
	rc_run(rc, 2000);
	for (unsigned node = 1; node < NODES; node++)
		cr_expect_eq(rc_state_hash(&rc->nodes[node].members[0]),
			     rc_state_hash(&rc->nodes[0].members[0]));
	rc_free(rc);
}

/* A follower that catches up gets many entries in one record. */
Test(cut, no_record_spans_it)
{
	unsigned leader;
	struct rc *rc = cluster_of(2, &leader);
	unsigned late = (leader + 1) % NODES;
	const struct wal_group *log = replica_at(rc, late)->io.log;

	rc_isolate(rc, late);
	write_some(rc, leader, 10);
	rc_heal(rc);
	for (unsigned i = 0; log->runs[log->run_count - 1].count < 5; i++) {
		cr_assert_lt(i, 100000);
		rc_step(rc);
	}
	cr_assert_lt(replica_applied(replica_at(rc, late)), log->state.last);
	cut_log(rc, late);
	rc_free(rc);
}

Test(cut, a_leader_waits_for_a_follower_until_it_is_silent)
{
	unsigned leader;
	struct rc *rc = cluster_of(3, &leader);
	struct replica *replica = replica_at(rc, leader);
	struct replica_cut cut = { 0 };

	rc_run(rc, 1000);
	rc_isolate(rc, (leader + 1) % NODES);
	write_some(rc, leader, 1);
	cr_assert_eq(replica_cut_step(replica, &cut), ERR_NONE);
	cr_expect_eq(cut.state, REPLICA_CUT_WAITS);
	rc_run(rc, REPLICA_CUT_FOLLOWERS_MS / 2);
	cr_assert_eq(replica_cut_step(replica, &cut), ERR_NONE);
	cr_expect_eq(cut.state, REPLICA_CUT_NEEDS_ENTRY);
	rc_free(rc);
}

static void ignore(struct proposal *proposal unused_arg)
{
}

static bool is_resolved(struct replica *replica, const struct op_id *op)
{
	struct store_txn *txn;
	bool resolved;

	cr_assert_eq(store_read_begin(replica_env(replica), &txn), ERR_NONE);
	resolved = replica_op_resolved(replica, txn, op);
	store_end(&txn);
	return resolved;
}

Test(cut, only_abandoned_operations_are_cancelled)
{
	unsigned leader;
	struct rc *rc = cluster_of(4, &leader);
	struct replica *replica = replica_at(rc, leader);
	struct proposal uploads[3];
	struct proposal cancel;

	for (size_t i = 0; i < ARRAY_LEN(uploads); i++) {
		proposal_init(&uploads[i], replica->options.log_loop, NULL);
		proposer_reserve(replica->proposer, &uploads[i], ignore);
	}
	rc_run(rc, 100);
	proposer_release(replica->proposer, &uploads[2]);
	proposal_init(&cancel, replica->options.log_loop, NULL);
	proposer_cancel_abandoned(replica->proposer, &cancel, ignore);
	rc_run(rc, 1000);
	cr_expect_eq(cancel.err, ERR_CANCELLED);
	cr_expect(is_resolved(replica, &uploads[2].op));
	proposer_cancel_abandoned(replica->proposer, &cancel, ignore);
	rc_run(rc, 1000);
	cr_expect_eq(cancel.err, ERR_END);
	for (size_t i = 0; i < 2; i++) {
		cr_expect(!is_resolved(replica, &uploads[i].op));
		proposer_release(replica->proposer, &uploads[i]);
	}
	write_some(rc, leader, 1); /* in an abandoned slot */
	proposal_fini(&cancel);
	rc_free(rc);
}
