/*
 * The groups of a node beat together, and more slowly when they are many.
 */
#include <criterion/criterion.h>

#include "base/attr.h"
#include "raft/replica/frame.h"
#include "raft/replica/libraft/message.h"
#include "raft/replica/pace.h"
#include "raft/replica/replica_impl.h"
#include "../replica_cluster.h"

/* ---- the number of groups ---- */

/* Groups that do nothing but count. */
struct crowd {
	struct replica_beat beats[REPLICA_GROUPS_MANY + 1];
	unsigned count;
};

static unsigned ticks;
static unsigned changes;

static void count_tick(struct replica_beat *beat)
{
	(void)beat;
	ticks++;
}

static void count_change(struct replica_beat *beat)
{
	(void)beat;
	changes++;
}

static void crowd_come(struct crowd *crowd, struct replica_pace *pace,
		       unsigned count)
{
	while (crowd->count < count) {
		struct replica_beat *beat = &crowd->beats[crowd->count++];

		replica_beat_init(beat, count_tick, count_change);
		replica_pace_join(pace, beat);
	}
}

static void crowd_leave(struct crowd *crowd, struct replica_pace *pace,
			unsigned count)
{
	while (crowd->count > count)
		replica_pace_leave(pace, &crowd->beats[--crowd->count]);
}

/* Until the next beat, and that. */
static void next_beat(struct clock_manual *clock, struct timers *timers)
{
	clock_manual_advance(clock, timers_next(timers) - clock->mono);
	cr_assert_eq(timers_run(timers), 1, "one timer for all");
}

Test(pace, many_groups_are_slower_until_they_are_few)
{
	struct crowd crowd = { 0 };
	struct clock_manual clock;
	struct replica_pace pace;
	struct timers timers;

	clock_manual_init(&clock, 1000, 0);
	timers_init(&timers, &clock.clock);
	replica_pace_init(&pace, &timers);
	crowd_come(&crowd, &pace, REPLICA_GROUPS_MANY);
	next_beat(&clock, &timers);
	cr_expect_eq(ticks, REPLICA_GROUPS_MANY);
	cr_expect_eq(changes, 0);

	crowd_come(&crowd, &pace, REPLICA_GROUPS_MANY + 1);
	next_beat(&clock, &timers);
	cr_expect_eq(changes, REPLICA_GROUPS_MANY + 1, "all are told");
	cr_expect_eq(pace.election_ms, REPLICA_ELECTION_MANY_MS);
	cr_expect_eq(timers_next(&timers),
		     clock.mono + REPLICA_HEARTBEAT_MANY_MS);

	crowd_leave(&crowd, &pace, REPLICA_GROUPS_FEW + 1);
	next_beat(&clock, &timers);
	cr_expect_eq(pace.election_ms, REPLICA_ELECTION_MANY_MS);
	crowd_leave(&crowd, &pace, REPLICA_GROUPS_FEW);
	next_beat(&clock, &timers);
	cr_expect_eq(pace.election_ms, REPLICA_ELECTION_MS);
	cr_expect_eq(timers_next(&timers), clock.mono + REPLICA_HEARTBEAT_MS);

	crowd_leave(&crowd, &pace, 0);
	timers_fini(&timers); /* none is set */
}

Test(pace, a_longer_election_timeout_leaves_the_heartbeat_alone)
{
	struct crowd crowd = { 0 };
	struct clock_manual clock;
	struct replica_pace pace;
	struct timers timers;

	clock_manual_init(&clock, 1000, 0);
	timers_init(&timers, &clock.clock);
	replica_pace_init(&pace, &timers);
	replica_pace_set_minimum(&pace, 2000);
	crowd_come(&crowd, &pace, 1);
	next_beat(&clock, &timers);
	cr_expect_eq(pace.election_ms, 2000);
	cr_expect_eq(pace.heartbeat_ms, REPLICA_HEARTBEAT_MS);
	crowd_come(&crowd, &pace, REPLICA_GROUPS_MANY + 1);
	next_beat(&clock, &timers);
	cr_expect_eq(pace.election_ms, 2000);
	cr_expect_eq(pace.heartbeat_ms, REPLICA_HEARTBEAT_MANY_MS);
	crowd_leave(&crowd, &pace, 0);
	timers_fini(&timers);
}

/* ---- replicas ---- */

static struct rc *cluster_of(uint64_t seed)
{
	const struct rc_options options = { seed, 3, 3, 1 };
	struct rc *rc = rc_new(&options);

	cr_assert_geq(rc_leader(rc, 0, 5000), 0);
	rc_run(rc, 500);
	return rc;
}

static uint64_t term_of(struct rc *rc, unsigned node)
{
	struct replica_status status;

	replica_get_status(rc->nodes[node].members[0].replica, &status);
	return status.term;
}

Test(pace, nobody_stands_for_election_before_its_time)
{
	const struct rc_options options = { 45, 3, 3, 1 };
	struct rc *rc = rc_new(&options);
	uint64_t end = rc->clock.mono + REPLICA_ELECTION_MS;

	while (rc->clock.mono < end) {
		for (unsigned i = 0; i < 3; i++) {
			struct replica *replica =
				rc->nodes[i].members[0].replica;

			cr_assert_eq(raft_state(&replica->raft), RAFT_FOLLOWER);
		}
		rc_step(rc);
	}
	rc_free(rc);
}

/* True: its leader has another term after a pause of 600 ms. */
static bool pause_deposes(unsigned groups)
{
	struct rc *rc = cluster_of(46);
	unsigned leader = (unsigned)rc_leader(rc, 0, 0);
	struct crowd crowds[3] = { 0 };
	uint64_t term = term_of(rc, leader);
	bool deposed;

	for (unsigned i = 0; i < 3; i++)
		crowd_come(&crowds[i], &rc->nodes[i].pace, groups - 1);
	rc_run(rc, 3000);
	rc->nodes[leader].paused = true;
	rc_run(rc, 600);
	rc->nodes[leader].paused = false;
	rc_run(rc, 3000);
	deposed = term_of(rc, leader) != term;
	for (unsigned i = 0; i < 3; i++)
		crowd_leave(&crowds[i], &rc->nodes[i].pace, 0);
	rc_free(rc);
	return deposed;
}

Test(pace, replicas_are_patient_where_there_are_many)
{
	cr_expect(pause_deposes(REPLICA_GROUPS_MANY));
	cr_expect_not(pause_deposes(REPLICA_GROUPS_MANY + 1));
}

/* One node alone has many groups: its leaders are slow, its followers too. */
Test(pace, nodes_may_differ)
{
	struct rc *rc = cluster_of(47);

	for (unsigned i = 0; i < 3; i++) {
		unsigned leader = (unsigned)rc_leader(rc, 0, 0);
		uint64_t term = term_of(rc, leader);
		struct crowd crowd = { 0 };

		crowd_come(&crowd, &rc->nodes[i].pace, REPLICA_GROUPS_MANY);
		rc_run(rc, 10000);
		cr_expect_eq(term_of(rc, leader), term, "node %u", i);
		crowd_leave(&crowd, &rc->nodes[i].pace, 0);
	}
	rc_free(rc);
}

/* ---- writes ---- */

#define GROUPS 3
#define SECOND 1000

/* What leaves a node in one turn, which is no time, is one write a peer. */
struct writes {
	uint64_t last_ms[RC_NODES_MAX];
	unsigned count[RC_NODES_MAX]; /* by peer */
	unsigned beats;
};

static struct writes writes;

static bool watch_beats(struct rc *rc, const struct rc_frame *frame)
{
	struct raft_message message;
	enum frame_kind kind;
	struct slice fields;

	cr_assert_eq(frame_open(frame->octets, &kind, &fields), ERR_NONE);
	if (frame->from != 0 || kind != FRAME_RAFT)
		return false;
	cr_assert_eq(message_decode(fields, &message), ERR_NONE);
	if (message.type == RAFT_IO_APPEND_ENTRIES) {
		writes.beats++;
		writes.count[frame->to] +=
			writes.last_ms[frame->to] != rc->clock.mono;
		writes.last_ms[frame->to] = rc->clock.mono;
	}
	message_fini(&message);
	return false;
}

/* A node opens its groups one after the other. */
static void take_time(struct rc_member *member, struct replica_options *options)
{
	(void)options;
	clock_manual_advance(&member->node->rc->clock, 3);
}

static void lead(struct rc *rc, unsigned node, unsigned group)
{
	struct rc_member *members = rc->nodes[node].members;
	int leader = rc_leader(rc, group, 5000);

	rc_run(rc, 500);
	if (!members[group].leads)
		cr_assert_eq(replica_transfer(
				     rc->nodes[leader].members[group].replica,
				     rc_raft_id(node)),
			     ERR_NONE);
	rc_run(rc, 500);
	cr_assert(members[group].leads);
}

Test(pace, beats_of_all_groups_are_one_write_a_peer)
{
	const struct rc_options options = { 48, 3, 3, GROUPS };
	const struct rc_extras extras = { .tailor = take_time };
	struct rc *rc = rc_new_with(&options, &extras);

	for (unsigned i = 0; i < GROUPS; i++)
		lead(rc, 0, i);
	rc->watch = watch_beats;
	rc_run(rc, SECOND);
	rc->watch = NULL;
	cr_expect_geq(writes.beats,
		      2 * GROUPS * (SECOND / REPLICA_HEARTBEAT_MS - 1));
	for (unsigned i = 1; i < 3; i++)
		cr_expect_leq(writes.count[i],
			      SECOND / REPLICA_HEARTBEAT_MS + 1);
	rc_free(rc);
}
