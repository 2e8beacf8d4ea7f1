/*
 * Quiet groups (replica_quiet.c). All times are virtual.
 */
#include <criterion/criterion.h>

#include "../replica_cluster.h"
#include "base/fault.h"
#include "raft/replica/replica_impl.h"

#define SETTLE_MS 3000
#define LIVES 40

static struct replica *replica_at(struct rc *rc, unsigned node)
{
	return rc->nodes[node].members[0].replica;
}

static unsigned quiet_count(struct rc *rc)
{
	unsigned count = 0;

	for (unsigned i = 0; i < rc->options.nodes; i++)
		count += rc->nodes[i].up && replica_is_quiet(replica_at(rc, i));
	return count;
}

static struct rc *idle_cluster(uint64_t seed, unsigned groups, bool quiet)
{
	const struct rc_options options = { seed, 3, 3, groups };
	struct rc *rc =
		rc_new_with(&options, &(struct rc_extras){ .quiet = quiet });

	cr_assert_geq(rc_leader(rc, 0, 5000), 0);
	rc_run(rc, SETTLE_MS + rc_draw(rc, 0, HEARTBEAT_MS));
	cr_assert_eq(quiet_count(rc), quiet ? 3 : 0);
	return rc;
}

static unsigned leader_of(struct rc *rc)
{
	int leader = rc_leader(rc, 0, 0);

	cr_assert_geq(leader, 0);
	return (unsigned)leader;
}

static uint64_t term_of(struct rc *rc)
{
	return replica_at(rc, leader_of(rc))->leader_term;
}

static bool count_frame(struct rc *rc, const struct rc_frame *frame unused_arg)
{
	rc->watched++;
	return false;
}

static bool lose_frame(struct rc *rc, const struct rc_frame *frame unused_arg)
{
	rc->watched++;
	return true;
}

static void write_at(struct rc *rc, unsigned node)
{
	struct rc_op op;

	rc_write(&op, rc, node, 0, 0, NULL);
	rc_wait(rc, &op, 5000);
	cr_assert(op.answers == 1 && op.err == ERR_NONE);
	rc_op_fini(&op);
}

Test(quiet, each_pair_has_one_heartbeat_for_all_groups)
{
	struct rc *rc = idle_cluster(1, RC_GROUPS_MAX, true);

	rc->watch = count_frame;
	rc->heartbeats = 0;
	rc_run(rc, 50ull * HEARTBEAT_MS);
	cr_expect_eq(rc->watched, 0);
	cr_expect_geq(rc->heartbeats, 49 * 4);
	cr_expect_leq(rc->heartbeats, 51 * 6);
	rc_free(rc);
}

Test(quiet, a_read_leaves_it_quiet_and_a_write_wakes_it)
{
	struct rc *rc = idle_cluster(1, 1, true);
	uint64_t term = term_of(rc);
	uint64_t floors[RC_KEYS] = { 0 };
	struct rc_op op;

	for (unsigned node = 0; node < 3; node++) {
		rc_read(&op, rc, node, 0, 0, floors);
		rc_wait(rc, &op, 5000);
		cr_expect(op.answers == 1 && op.err == ERR_NONE);
		rc_op_fini(&op);
		cr_expect_eq(quiet_count(rc), 3);
		write_at(rc, node);
		cr_expect_not(replica_is_quiet(replica_at(rc, leader_of(rc))));
		rc_run(rc, SETTLE_MS);
		cr_expect_eq(quiet_count(rc), 3);
	}
	cr_expect_eq(term_of(rc), term);
	rc_free(rc);
}

Test(quiet, a_leader_that_slept_through_its_end_confirms_no_read)
{
	struct rc *rc = idle_cluster(1, 1, true);
	unsigned old = leader_of(rc);
	uint64_t floors[RC_KEYS] = { 0 };
	struct rc_op op;

	rc->nodes[old].paused = true;
	rc_isolate(rc, old);
	write_at(rc, (old + 1) % 3);
	cr_assert(replica_is_quiet(replica_at(rc, old)));
	rc_read(&op, rc, old, 0, 0, floors);
	rc->nodes[old].paused = false;
	rc_wait(rc, &op, 5000);
	cr_expect(op.answers == 1 && op.err != ERR_NONE);
	rc_op_fini(&op);
	rc_free(rc);
}

enum failure {
	MUTE,
	DEAF,
	RESTART
};

static bool has_new_term(struct rc *rc, uint64_t term)
{
	for (unsigned i = 0; i < 3; i++)
		if (rc->nodes[i].members[0].leads &&
		    replica_at(rc, i)->leader_term > term)
			return true;
	return false;
}

static uint64_t failover_ms(uint64_t seed, enum failure failure, bool quiet)
{
	struct rc *rc = idle_cluster(seed, 1, quiet);
	unsigned old = leader_of(rc);
	uint64_t term = term_of(rc);
	uint64_t ms = 0;

	for (unsigned other = 0; other < 3 && failure != RESTART; other++)
		rc_cut(rc, failure == MUTE ? old : other,
		       failure == MUTE ? other : old, true);
	if (failure == RESTART) {
		rc_node_crash(&rc->nodes[old], DISK_SIM_DROP);
		rc_node_start(&rc->nodes[old]);
	}
	for (; ms < 5000 && !has_new_term(rc, term); ms += 10)
		rc_run(rc, 10);
	rc_free(rc);
	return ms;
}

/* The means of LIVES samples differ by chance, by about a beat. */
static void expect_same_failover(enum failure failure)
{
	uint64_t quiet_ms = 0;
	uint64_t awake_ms = 0;

	for (uint64_t seed = 1; seed <= LIVES; seed++) {
		quiet_ms += failover_ms(seed, failure, true);
		awake_ms += failover_ms(seed, failure, false);
	}
	cr_log_info("quiet: %llu ms, awake: %llu ms",
		    (unsigned long long)quiet_ms / LIVES,
		    (unsigned long long)awake_ms / LIVES);
	cr_expect_leq(quiet_ms / LIVES,
		      awake_ms / LIVES + REPLICA_HEARTBEAT_MS);
}

Test(quiet, a_mute_leader_is_replaced_as_soon_as_an_awake_one)
{
	expect_same_failover(MUTE);
}

Test(quiet, so_is_a_deaf_one)
{
	expect_same_failover(DEAF);
}

Test(quiet, and_one_that_restarts_at_once)
{
	expect_same_failover(RESTART);
}

/* Raft's own heartbeats allow an election timeout less one beat. */
Test(quiet, a_short_pause_of_any_node_causes_no_election)
{
	struct rc *rc = idle_cluster(1, 1, true);
	uint64_t term = term_of(rc);

	for (unsigned i = 0; i < 3 * LIVES; i++) {
		rc->nodes[i % 3].paused = true;
		rc_run(rc, REPLICA_ELECTION_MS - REPLICA_HEARTBEAT_MS - 20);
		rc->nodes[i % 3].paused = false;
		rc_run(rc, 1000 + rc_draw(rc, 0, HEARTBEAT_MS));
		cr_assert_eq(term_of(rc), term);
	}
	rc_free(rc);
}

Test(quiet, it_stays_awake_while_a_follower_is_away)
{
	struct rc *rc = idle_cluster(1, 1, true);
	unsigned away = (leader_of(rc) + 1) % 3;
	uint64_t term = term_of(rc);

	rc_node_crash(&rc->nodes[away], DISK_SIM_DROP);
	rc_run(rc, SETTLE_MS);
	cr_expect_eq(quiet_count(rc), 0);
	write_at(rc, leader_of(rc));
	rc_node_start(&rc->nodes[away]);
	rc_run(rc, SETTLE_MS);
	cr_expect_eq(quiet_count(rc), 3);
	cr_expect_eq(replica_applied(replica_at(rc, away)),
		     replica_applied(replica_at(rc, leader_of(rc))));
	cr_expect_eq(term_of(rc), term);
	rc_free(rc);
}

static bool restarted_follower_finds_leader(void)
{
	struct rc *rc = idle_cluster(1, 1, true);
	unsigned follower = (leader_of(rc) + 1) % 3;
	uint64_t term = term_of(rc);
	bool finds;

	rc_node_crash(&rc->nodes[follower], DISK_SIM_DROP);
	rc_node_start(&rc->nodes[follower]);
	rc_run(rc, REPLICA_ELECTION_MS);
	finds = replica_at(rc, follower)->leader == rc_raft_id(leader_of(rc));
	rc_run(rc, SETTLE_MS);
	finds &= quiet_count(rc) == 3 && term_of(rc) == term;
	rc_free(rc);
	return finds;
}

Test(quiet, a_follower_that_restarts_at_once_finds_its_leader)
{
	cr_expect(restarted_follower_finds_leader());
	fault_set_tune("quiet_after_ms=0");
	cr_expect(restarted_follower_finds_leader());
}

Test(quiet, a_sick_leader_gives_way)
{
	struct rc *rc = idle_cluster(1, 1, true);
	unsigned old = leader_of(rc);

	rc_run(rc, 10000); /* only heartbeats keep the reports fresh */
	cr_assert_neq(replica_heir(replica_at(rc, old)), 0);
	replica_set_sick(replica_at(rc, old), true);
	rc_run(rc, SETTLE_MS);
	cr_expect_neq(leader_of(rc), old);
	cr_expect_eq(quiet_count(rc), 3);
	rc_free(rc);
}

static bool learns_lost_report(void)
{
	struct rc *rc = idle_cluster(1, 1, true);
	unsigned follower = (leader_of(rc) + 1) % 3;
	bool learns;

	rc->watch = lose_frame;
	replica_set_sick(replica_at(rc, follower), true);
	for (unsigned ms = 0; ms < SETTLE_MS && rc->watched == 0; ms++)
		rc_run(rc, 1);
	rc->watch = NULL;
	rc_run(rc, SETTLE_MS);
	learns = replica_report_heard(replica_at(rc, leader_of(rc)),
				      rc_raft_id(follower))
			 ->report.stalls;
	rc_free(rc);
	return learns;
}

Test(quiet, a_lost_report_is_sent_again)
{
	cr_expect(learns_lost_report());
}

#ifdef ENABLE_FAULTS
Test(quiet, quiet_again_unasked__a_woken_leader_sends_heartbeats)
{
	fault_set_tune("quiet_after_ms=0");
	fault_set_mutant("quiet_again_unasked");
	cr_expect_not(restarted_follower_finds_leader());
}

Test(quiet, quiet_old_report__a_lost_report_is_sent_again)
{
	fault_set_mutant("quiet_old_report");
	cr_expect_not(learns_lost_report());
}
#endif

Test(quiet, a_damaged_heartbeat_is_refused)
{
	const struct heartbeat_item item = {
		.group = 300,
		.kind = HEARTBEAT_FOLLOWS,
		.from = rc_raft_id(0),
		.to = rc_raft_id(1),
		.term = 7,
		.index = UINT64_MAX,
		.report = 0xfeedbeef,
	};
	struct heartbeat_item found;
	struct buf out = { 0 };
	struct slice in;

	heartbeat_encode(&item, &out);
	for (size_t len = 1; len < out.len; len++) {
		in = slice_of(out.data, len);
		cr_expect_eq(heartbeat_next(&in, 1, 2, &found), ERR_SYNTAX);
	}
	in = buf_slice(&out);
	cr_assert_eq(heartbeat_next(&in, 1, 2, &found), ERR_NONE);
	cr_expect(found.group == item.group && found.from == item.from &&
		  found.to == item.to && found.term == item.term &&
		  found.index == item.index && found.report == item.report);
	cr_expect_eq(heartbeat_next(&in, 1, 2, &found), ERR_END);
	buf_fini(&out);
}
