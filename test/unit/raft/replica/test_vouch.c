/*
 * A term goes on only while a majority follows it without a break (vouch.c).
 */
#include <criterion/criterion.h>

#include "../replica_cluster.h"
#include "raft/replica/frame.h"
#include "raft/replica/libraft/message.h"

#define SEEDS 10

static void commit(struct rc *rc, unsigned node, uint16_t kind)
{
	struct rc_op op;

	rc_propose(&op, rc, node, 0, kind);
	rc_wait(rc, &op, 10000);
	cr_assert_eq(op.answers, 1);
	cr_assert_eq(op.err, ERR_NONE, "%s", err_text(op.err));
	rc_op_fini(&op);
}

static uint64_t term_at(struct rc *rc, unsigned node)
{
	struct replica_status status;

	replica_get_status(rc->nodes[node].members[0].replica, &status);
	return status.term;
}

/* Does a follower that returns from a partition write in the old term? */
static bool term_goes_on(uint64_t seed, bool other_leaves)
{
	const struct rc_options options = { seed, 3, 3, 1 };
	struct rc *rc = rc_new(&options);
	unsigned leader = (unsigned)rc_leader(rc, 0, 5000);
	unsigned absent = (leader + 1) % 3;
	uint64_t term;
	bool goes_on;

	commit(rc, absent, COMMAND_FEATURE_LEVEL);
	term = term_at(rc, leader);
	rc_isolate(rc, absent);
	rc_run(rc, 3000);
	if (other_leaves) {
		rc_node_crash(&rc->nodes[(leader + 2) % 3], DISK_SIM_DROP);
		rc_run(rc, rc->delay_max_ms);
	}
	rc_heal(rc);
	commit(rc, leader, RC_WRITE);
	rc_run(rc, 1000);
	commit(rc, absent, RC_WRITE);
	goes_on = term_at(rc, absent) == term;
	rc_free(rc);
	return goes_on;
}

Test(vouch, a_returning_follower_causes_no_election)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		cr_expect(term_goes_on(seed, false));
}

/* This is all that a leader sees when it is resumed from a snapshot. */
Test(vouch, a_returning_follower_alone_does_not_continue_a_term)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		cr_expect_not(term_goes_on(seed, true));
}

Test(vouch, a_leader_ignores_a_second_leader_of_its_term)
{
	const struct rc_options options = { 1, 3, 3, 1 };
	struct rc *rc = rc_new(&options);
	unsigned leader = (unsigned)rc_leader(rc, 0, 5000);
	const struct raft_message message = {
		.type = RAFT_IO_APPEND_ENTRIES,
		.append_entries.term = term_at(rc, leader),
	};
	struct buf frame = { 0 };

	frame_begin(&frame, FRAME_RAFT);
	message_encode(&message, &frame);
	replica_receive(rc->nodes[leader].members[0].replica,
			rc_raft_id((leader + 1) % 3), buf_slice(&frame));
	commit(rc, leader, RC_WRITE);
	cr_expect_eq(term_at(rc, leader), message.append_entries.term);
	buf_fini(&frame);
	rc_free(rc);
}
