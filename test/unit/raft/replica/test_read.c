/*
 * Read indexes in a group of three: one round trip to one voter, and the cases
 * in which that voter's reply is not enough.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "raft/replica/requests/read_pair.h"
#include "raft/replica/replica_impl.h"
#include "../replica_cluster.h"

struct trio {
	struct rc *rc;
	unsigned leader;
	unsigned reader; /* a follower */
	unsigned other;  /* the other one */
	unsigned frames[FRAME_LOG_END + 1];
};

static struct replica *replica_at(struct trio *trio, unsigned node)
{
	return trio->rc->nodes[node].members[0].replica;
}

static bool count_frame(struct rc *rc, const struct rc_frame *frame)
{
	struct trio *trio = rc->extras.owner;
	struct slice fields;
	enum frame_kind kind;

	cr_assert_eq(frame_open(frame->octets, &kind, &fields), ERR_NONE);
	if (kind <= FRAME_LOG_END)
		trio->frames[kind]++;
	return false;
}

static unsigned read_frames(const struct trio *trio)
{
	const unsigned *n = trio->frames;

	return n[FRAME_READ_ASK] + n[FRAME_READ_INDEX] + n[FRAME_PING] +
	       n[FRAME_PONG] + n[FRAME_READ_VOTER] + n[FRAME_LOG_END];
}

static void trio_init(struct trio *trio, unsigned groups, rc_tailor *tailor)
{
	const struct rc_options options = { 40, 3, 3, groups };
	const struct rc_extras extras = { .tailor = tailor, .owner = trio };

	*trio = (struct trio){ .rc = rc_new_with(&options, &extras) };
	cr_assert_geq(rc_leader(trio->rc, 0, 5000), 0);
	rc_run(trio->rc, 1500);
	trio->leader = (unsigned)rc_leader(trio->rc, 0, 5000);
	trio->reader = (trio->leader + 1) % 3;
	trio->other = (trio->leader + 2) % 3;
	trio->rc->delay_min_ms = 1;
	trio->rc->delay_max_ms = 1;
	trio->rc->watch = count_frame;
}

static void write_at(struct trio *trio, unsigned node)
{
	struct rc_op op;

	rc_write(&op, trio->rc, node, 0, 0, NULL);
	rc_wait(trio->rc, &op, 30000);
	cr_assert_eq(op.err, ERR_NONE);
	rc_op_fini(&op);
}

/* The version that a read sees; -1: it has failed. */
static int read_at(struct trio *trio, unsigned node)
{
	struct rc_op op;

	rc_read(&op, trio->rc, node, 0, 0, NULL);
	rc_wait(trio->rc, &op, 30000);
	cr_assert_eq(op.answers, 1);
	return op.err == ERR_NONE ? (int)op.version : -1;
}

/* The node's next read goes to this peer only. */
static void prefer(struct trio *trio, unsigned node, unsigned peer)
{
	cr_assert_geq(read_at(trio, node), 0);
	rc_run(trio->rc, 10);
	read_peers_won(&trio->rc->nodes[node].read_peers, rc_raft_id(peer));
	memset(trio->frames, 0, sizeof(trio->frames));
}

static void cut_both(struct trio *trio, unsigned a, unsigned b)
{
	rc_cut(trio->rc, a, b, true);
	rc_cut(trio->rc, b, a, true);
}

Test(read, takes_one_round_trip_to_either_peer_at_any_node)
{
	struct trio trio;

	trio_init(&trio, 1, NULL);
	write_at(&trio, trio.leader);
	rc_run(trio.rc, 2 * REPLICA_HEARTBEAT_MS); /* all know of the commit */
	for (unsigned i = 0; i < 6; i++) {
		unsigned node = i / 2;

		prefer(&trio, node, (node + 1 + i % 2) % 3);
		cr_expect_eq(read_at(&trio, node), 1);
		cr_expect_eq(read_frames(&trio), 2);
	}
	rc_free(trio.rc);
}

Test(read, asks_the_other_peer_when_the_preferred_one_is_silent)
{
	for (unsigned i = 0; i < 2; i++) {
		struct trio trio;
		unsigned node;
		uint64_t begun;

		trio_init(&trio, 1, NULL);
		node = i == 0 ? trio.leader : trio.reader;
		prefer(&trio, node, trio.other);
		rc_isolate(trio.rc, trio.other);
		begun = trio.rc->clock.mono;
		cr_expect_eq(read_at(&trio, node), 0);
		cr_expect_lt(trio.rc->clock.mono - begun, 20);
		memset(trio.frames, 0, sizeof(trio.frames));
		cr_expect_eq(read_at(&trio, node), 0);
		cr_expect_eq(read_frames(&trio), 2, "it prefers that one now");
		rc_free(trio.rc);
	}
}

Test(read, goes_to_the_leader_if_either_log_may_have_lost_entries)
{
	for (unsigned i = 0; i < 2; i++) {
		struct trio trio;
		unsigned damaged;

		trio_init(&trio, 1, NULL);
		damaged = i == 0 ? trio.reader : trio.other;
		prefer(&trio, trio.reader, trio.other);
		rc_cut(trio.rc, trio.leader, damaged, true);
		loss_begin(&replica_at(&trio, damaged)->loss,
			   (struct loss_position){ 0 }, UINT64_MAX);
		rc_cut(trio.rc, trio.reader, trio.leader, true);
		rc_cut(trio.rc, trio.other, trio.leader, true);
		cr_expect_eq(read_at(&trio, trio.reader), -1);
		rc_free(trio.rc);
	}
}

static void pair_done(struct read_pair *pair)
{
	(*(unsigned *)pair->owner)++;
}

Test(read, a_pair_is_done_once_after_one_round_trip)
{
	struct read_pair pair;
	struct rc_node *node;
	unsigned done = 0;
	struct trio trio;

	trio_init(&trio, 2, NULL);
	node = &trio.rc->nodes[trio.reader];
	read_pair_begin(&pair, node->members[0].replica,
			node->members[1].replica, &node->queue.executor, &done,
			pair_done);
	rc_run(trio.rc, 3);
	cr_expect_eq(done, 1);
	rc_run(trio.rc, 100);
	cr_expect_eq(done, 1);
	for (unsigned i = 0; i < 2; i++) {
		cr_expect_eq(pair.reads[i].err, ERR_NONE);
		cr_expect_eq(pair.reads[i].index,
			     replica_applied(node->members[i].replica));
	}
	rc_free(trio.rc);
}

/* ---- histories in which a careless read is stale ---- */

/* The leader and the other follower commit a write without the reader. */
static bool misses_the_others_entry(void)
{
	struct trio trio;
	int version;

	trio_init(&trio, 1, NULL);
	prefer(&trio, trio.reader, trio.other);
	cut_both(&trio, trio.leader, trio.reader);
	write_at(&trio, trio.leader);
	version = read_at(&trio, trio.reader);
	rc_free(trio.rc);
	return version == 0;
}

/* The reader stores a write, but does not hear that it is committed. */
static bool misses_its_own_entry(void)
{
	struct replica_status before, now;
	struct trio trio;
	struct rc_op op;
	int version;

	trio_init(&trio, 1, NULL);
	prefer(&trio, trio.reader, trio.other);
	cut_both(&trio, trio.leader, trio.other);
	replica_get_status(replica_at(&trio, trio.reader), &before);
	rc_write(&op, trio.rc, trio.leader, 0, 0, NULL);
	do {
		rc_step(trio.rc);
		replica_get_status(replica_at(&trio, trio.reader), &now);
	} while (now.last_index == before.last_index);
	rc_cut(trio.rc, trio.leader, trio.reader, true);
	rc_wait(trio.rc, &op, 100);
	cr_assert(op.answers == 1 && op.err == ERR_NONE);
	rc_op_fini(&op);
	version = read_at(&trio, trio.reader);
	rc_free(trio.rc);
	return version == 0;
}

/* The reader's applier is behind, and a deposed leader replies first. */
static bool believes_a_deposed_leader(void)
{
	struct rc_node *old;
	struct trio trio;
	unsigned leader;
	struct rc_op op;
	bool stale;

	trio_init(&trio, 1, NULL);
	old = &trio.rc->nodes[trio.leader];
	old->paused = true;
	old->members[0].leads = false;
	rc_isolate(trio.rc, trio.leader);
	leader = (unsigned)rc_leader(trio.rc, 0, 5000);
	trio.reader = 3 - trio.leader - leader;
	rc_run(trio.rc, 100);
	prefer(&trio, trio.reader, trio.leader);
	trio.rc->nodes[trio.reader].applier_stalls = true;
	write_at(&trio, leader);
	rc_run(trio.rc, 20);
	rc_cut(trio.rc, trio.leader, trio.reader, false);
	rc_cut(trio.rc, trio.reader, trio.leader, false);
	old->paused = false;
	rc_read(&op, trio.rc, trio.reader, 0, 0, NULL);
	rc_wait(trio.rc, &op, 50);
	trio.rc->nodes[trio.reader].applier_stalls = false;
	rc_wait(trio.rc, &op, 5000);
	stale = op.err == ERR_NONE && op.version == 0;
	rc_free(trio.rc);
	return stale;
}

Test(read, is_never_stale)
{
	cr_expect_not(misses_the_others_entry());
	cr_expect_not(misses_its_own_entry());
	cr_expect_not(believes_a_deposed_leader());
}

#ifdef ENABLE_FAULTS
Test(read_mutants, M70_a_follower_of_another_term_is_caught)
{
	fault_set_mutant("M70");
	cr_expect(believes_a_deposed_leader());
}

Test(read_mutants, M71_ignoring_the_own_log_end_is_caught)
{
	fault_set_mutant("M71");
	cr_expect(misses_its_own_entry());
}

Test(read_mutants, M72_ignoring_the_other_log_end_is_caught)
{
	fault_set_mutant("M72");
	cr_expect(misses_the_others_entry());
}
#endif
