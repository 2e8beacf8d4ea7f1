/*
 * A damaged state is made anew while its replica takes part.
 */
#include <criterion/criterion.h>
#include <string.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/mem.h"
#include "io/disk.h"
#include "../member_cluster.h"
#include "../scratch.h"
#include "raft/replica/replica_impl.h"
#include "store/tables/flush.h"

#define SOON_MS 30000

static struct replica *replica_at(struct mc *mc, unsigned node)
{
	return mc_member(mc, node)->replica;
}

/* Three voters whose states are in a checkpoint, so that a death keeps them. */
static void begin(struct mc *mc, uint64_t seed)
{
	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(mc, seed, 3, 3);
	mc->only_copies = true;
	mc_write(mc, 10);
	mc_run(mc, 62000);
}

static void end(struct mc *mc)
{
	const char *wrong = mc->rc->wrong;

	cr_expect(wrong == NULL, "%s", wrong);
	mc_fini(mc);
	fault_set_tune(NULL);
}

static unsigned follower(struct mc *mc)
{
	return rc_leader(mc->rc, 0, 5000) == 0 ? 1 : 0;
}

/* The same; gives a follower whose state has been damaged. */
static unsigned begin_damaged(struct mc *mc, uint64_t seed)
{
	unsigned node;

	begin(mc, seed);
	node = follower(mc);
	cr_assert(mc_damage(mc, node));
	return node;
}

/* Until its import is in this state; the damage is met on the way. */
static void await_import(struct mc *mc, unsigned node, enum import_state state)
{
	uint64_t last = mc->rc->clock.mono + SOON_MS;

	while (replica_at(mc, node)->import.state != state) {
		cr_assert_lt(mc->rc->clock.mono, last);
		mc_step(mc);
	}
}

/* The same, with its import in this state. */
static unsigned begin_import(struct mc *mc, uint64_t seed,
			     enum import_state state)
{
	unsigned node = begin_damaged(mc, seed);

	mc_write(mc, 1);
	await_import(mc, node, IMPORT_ASKED);
	await_import(mc, node, state);
	return node;
}

static void expect_renewed(struct mc *mc, unsigned node)
{
	mc_run(mc, SOON_MS);
	mc_write(mc, 3);
	mc_run(mc, 1000);
	cr_expect(replica_is_whole(replica_at(mc, node)));
	cr_expect_not(replica_at(mc, node)->import.renews);
	cr_expect_null(mc_compare(mc));
}

Test(renew, a_copy_takes_the_place_of_a_damaged_state)
{
	struct mc mc;
	unsigned node;

	node = begin_damaged(&mc, 1);
	mc_write(&mc, 1);
	await_import(&mc, node, IMPORT_ASKED);
	cr_expect_null(replica_env(replica_at(&mc, node)));
	mc_write(&mc, 20);
	expect_renewed(&mc, node);
	cr_expect_eq(mc.nodes[node].copies, 1);
	end(&mc);
}

Test(renew, a_read_waits_for_the_copy)
{
	uint64_t floors[RC_KEYS] = { 0 };
	struct rc_op write;
	struct rc_op read;
	struct mc mc;
	unsigned node;

	node = begin_damaged(&mc, 2);
	rc_write(&write, mc.rc, 2, 0, 0, floors);
	await_import(&mc, node, IMPORT_ASKED);
	rc_read(&read, mc.rc, node, 0, 0, floors);
	while (replica_env(replica_at(&mc, node)) == NULL) {
		cr_assert_eq(read.answers, 0);
		mc_step(&mc);
	}
	mc_run(&mc, 1000);
	cr_expect_eq(read.answers, 1);
	cr_expect_eq(read.err, ERR_NONE);
	cr_expect_eq(read.version, 11);
	cr_expect_eq(write.err, ERR_NONE);
	rc_op_fini(&write);
	end(&mc);
}

Test(renew, a_leader_hands_over_first)
{
	struct mc mc;
	int leader;

	begin(&mc, 3);
	leader = rc_leader(mc.rc, 0, 5000);
	cr_assert(mc_damage(&mc, (unsigned)leader));
	mc_write(&mc, 1);
	cr_expect_neq(rc_leader(mc.rc, 0, 5000), leader);
	expect_renewed(&mc, (unsigned)leader);
	end(&mc);
}

/* The other follower has not got the last entry: it needs this vote. */
Test(renew, its_vote_counts_and_its_log_is_not_cut)
{
	struct mc mc;
	unsigned node;
	unsigned leader;
	unsigned first;

	begin(&mc, 4);
	node = follower(&mc);
	leader = (unsigned)rc_leader(mc.rc, 0, 5000);
	cr_assert(mc_damage(&mc, node));
	mc.nodes[node].waits = true; /* nothing is brought */
	mc_write(&mc, 1);
	await_import(&mc, node, IMPORT_ASKED);
	first = (unsigned)replica_at(&mc, node)->io.sizes.first;
	mc_write(&mc, 30);
	cr_expect_eq(replica_at(&mc, node)->io.sizes.first, first);
	rc_node_crash(&mc.rc->nodes[leader], DISK_SIM_DROP);
	mc_bury(&mc, leader);
	mc_write(&mc, 3);
	mc.nodes[node].waits = false;
	mc.nodes[node].wanted = true;
	mc_run(&mc, SOON_MS);
	cr_expect(replica_is_whole(replica_at(&mc, node)));
	rc_node_start(&mc.rc->nodes[leader]);
	expect_renewed(&mc, node);
	end(&mc);
}

static void die_at(uint64_t seed, enum import_state state)
{
	struct mc mc;
	unsigned node;

	node = begin_import(&mc, seed, state);
	rc_node_crash(&mc.rc->nodes[node], DISK_SIM_DROP);
	mc_bury(&mc, node);
	mc_write(&mc, 2);
	rc_node_start(&mc.rc->nodes[node]);
	expect_renewed(&mc, node);
	end(&mc);
}

Test(renew, a_death_on_the_way_loses_nothing)
{
	die_at(10, IMPORT_ASKED);
	die_at(11, IMPORT_COPYING);
	die_at(12, IMPORT_CHECKING);
	die_at(13, IMPORT_SWAPPING);
	die_at(14, IMPORT_IDLE);
}

static void stop_at(uint64_t seed, enum import_state state)
{
	struct rc_node *it;
	struct mc mc;
	unsigned node;

	node = begin_import(&mc, seed, state);
	it = &mc.rc->nodes[node];
	rc_node_stop(it);
	mc_bury(&mc, node);
	rc_node_start(it);
	expect_renewed(&mc, node);
	end(&mc);
}

Test(renew, it_can_be_stopped_on_the_way)
{
	stop_at(20, IMPORT_ASKED);
	stop_at(21, IMPORT_COPYING);
	stop_at(22, IMPORT_CHECKING);
	stop_at(23, IMPORT_SWAPPING);
}

/* What the import has written of its copy, at the least. */
static void await_octets(struct mc *mc, unsigned node, uint64_t octets)
{
	uint64_t last = mc->rc->clock.mono + SOON_MS;

	while (mc->nodes[node].octets < octets) {
		cr_assert_lt(mc->rc->clock.mono, last);
		mc_step(mc);
	}
}

Test(renew, a_copy_goes_on_after_a_broken_link)
{
	struct replica_import *import;
	uint64_t done, total;
	unsigned node, source;
	struct mc mc;

	node = begin_import(&mc, 24, IMPORT_COPYING);
	import = &replica_at(&mc, node)->import;
	await_octets(&mc, node, import->size / 2);
	source = (unsigned)mc.nodes[node].source;
	rc_cut(mc.rc, source, node, true);
	await_import(&mc, node, IMPORT_ASKED);
	/* What is here is still told, and no more. */
	replica_import_progress(replica_at(&mc, node), &done, &total);
	cr_expect_eq(done, mc.nodes[node].octets);
	cr_expect_eq(total, import->size);
	cr_expect_lt(done, total);
	rc_cut(mc.rc, source, node, false);
	expect_renewed(&mc, node);
	cr_expect_eq(mc.nodes[node].copies, 1);
	cr_expect_eq(mc.nodes[node].octets, total);
	end(&mc);
}

/* A worker may be writing to it when the replica stops or is parked. */
Test(renew, a_copy_keeps_its_file_number)
{
	struct replica *replica;
	struct mc mc;
	unsigned node;
	int other;
	int fd;

	node = begin_import(&mc, 25, IMPORT_COPYING);
	await_octets(&mc, node, 1);
	replica = replica_at(&mc, node);
	fd = replica->import.fd;
	replica_import_stop(replica);
	other = dup(STDERR_FILENO); /* the first number that is free */
	cr_expect_neq(other, fd);
	close(other);
	cr_expect_eq(replica_import_copy_write(replica, SLICE_LIT("more")),
		     ERR_CANCELLED);
	rc_node_crash(&mc.rc->nodes[node], DISK_SIM_DROP);
	mc_bury(&mc, node);
	rc_node_start(&mc.rc->nodes[node]);
	expect_renewed(&mc, node);
	end(&mc);
}

static void expect_parked(struct mc *mc, unsigned node)
{
	cr_expect_not_null(mc_member(mc, node)->parked);
	cr_expect_null(replica_env(replica_at(mc, node)));
	mc->rc->wrong = NULL;
}

Test(renew, copies_that_are_damaged_are_not_taken)
{
	struct mc mc;
	unsigned node;

	node = begin_damaged(&mc, 30);
	mc_write(&mc, 1);
	await_import(&mc, node, IMPORT_ASKED);
	for (unsigned i = 0; i < 3; i++)
		if (i != node)
			cr_assert(mc_damage(&mc, i));
	mc_run(&mc, SOON_MS);
	cr_expect_eq(mc.nodes[node].copies, 0);
	expect_parked(&mc, node);
	end(&mc);
}

/* The owner says that its run is over; gives how long it is left alone. */
static uint64_t pause_after_cancel(struct mc *mc, unsigned node)
{
	struct mc_node *it = &mc->nodes[node];
	uint64_t began = mc->rc->clock.mono;

	it->wanted = false;
	replica_import_cancel(replica_at(mc, node));
	while (!it->wanted && it->source < 0) {
		cr_assert_lt(mc->rc->clock.mono, began + SOON_MS);
		mc_step(mc);
	}
	return mc->rc->clock.mono - began;
}

Test(renew, who_refuses_a_copy_is_not_sent_another_at_once)
{
	struct mc mc;
	unsigned node;

	node = begin_damaged(&mc, 33);
	mc_write(&mc, 1);
	await_import(&mc, node, IMPORT_ASKED);
	cr_expect_lt(pause_after_cancel(&mc, node), 1000);
	for (unsigned i = 0; i < 3; i++)
		if (i != node)
			cr_assert(mc_damage(&mc, i));
	await_import(&mc, node, IMPORT_CHECKING);
	await_import(&mc, node, IMPORT_ASKED);
	cr_expect_geq(pause_after_cancel(&mc, node), REPLICA_IMPORT_ASK_MS);
	mc_run(&mc, SOON_MS);
	expect_parked(&mc, node);
	end(&mc);
}

Test(renew, damage_that_comes_back_soon_parks)
{
	struct mc mc;
	unsigned node;

	node = begin_damaged(&mc, 31);
	for (unsigned i = 0; i < 8; i++) { /* RENEW_AGAIN_MAX */
		mc_write(&mc, 1);
		expect_renewed(&mc, node);
		cr_assert(mc_damage(&mc, node));
	}
	mc_write(&mc, 1);
	mc_run(&mc, 1000);
	expect_parked(&mc, node);
	end(&mc);
}

Test(renew, without_another_copy_it_parks)
{
	struct mc mc;

	mc_init(&mc, 32, 1, 1);
	mc_write(&mc, 3);
	cr_assert(mc_damage(&mc, 0));
	rc_leader(mc.rc, 0, 5000);
	mc_run(&mc, 100);
	{
		struct rc_op op;

		rc_propose(&op, mc.rc, 0, 0, RC_WRITE);
		mc_run(&mc, 1000);
		expect_parked(&mc, 0);
		rc_op_bury(&op);
		rc_op_fini(&op);
	}
	end(&mc);
}

#ifdef ENABLE_FAULTS /* for a small backlog */

#define BACKLOG_WRITES 200 /* far more than fit */

static void ask_nobody(void *arg unused_arg, struct replica *replica unused_arg,
		       const struct replica_want *want unused_arg)
{
}

/* A mail replica that will meet damage, and whose copy does not arrive. */
static void damage_without_copy(struct mc *mc, unsigned node)
{
	fault_set_tune("renew_backlog=2000");
	replica_at(mc, node)->options.renews = false;
	replica_at(mc, node)->options.hooks.want_import = ask_nobody;
	cr_assert(mc_damage(mc, node));
}

static bool write_until_held(struct mc *mc, unsigned leader)
{
	for (unsigned i = 0; i < BACKLOG_WRITES; i++) {
		mc_write(mc, 1);
		mc_run(mc, 500);
		if (replica_holds_writes(replica_at(mc, leader)))
			return true;
	}
	return false;
}

Test(renew, a_backlog_does_not_park_the_majority)
{
	uint64_t floors[RC_KEYS] = { 0 };
	struct rc_op read;
	struct rc_op op;
	struct mc mc;
	unsigned leader;

	begin(&mc, 34);
	leader = (unsigned)rc_leader(mc.rc, 0, 5000);
	damage_without_copy(&mc, (leader + 1) % 3);
	damage_without_copy(&mc, (leader + 2) % 3);
	cr_assert(write_until_held(&mc, leader));
	rc_read(&read, mc.rc, leader, 0, 0, floors);
	rc_propose(&op, mc.rc, leader, 0, RC_WRITE);
	mc_run(&mc, 1000);
	cr_expect_eq(read.answers, 1);
	cr_expect_eq(read.err, ERR_NONE);
	cr_expect_eq(op.answers, 0);
	for (unsigned i = 0; i < 3; i++)
		replica_at(&mc, i)->options.hooks.want_import =
			replica_at(&mc, leader)->options.hooks.want_import;
	for (unsigned i = 0; i < 3; i++)
		expect_renewed(&mc, i);
	cr_expect_eq(op.answers, 1);
	rc_op_fini(&op);
	end(&mc);
}

Test(renew, a_backlog_parks_a_replica_that_the_majority_can_spare)
{
	struct mc mc;
	unsigned leader;

	begin(&mc, 35);
	leader = (unsigned)rc_leader(mc.rc, 0, 5000);
	damage_without_copy(&mc, (leader + 1) % 3);
	cr_expect_not(write_until_held(&mc, leader));
	expect_parked(&mc, (leader + 1) % 3);
	end(&mc);
}

#endif

/* ---- whole, but not what the others have ---- */

#define OTHER "it is another"

static void alter(struct mc *mc, unsigned node)
{
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(replica_env(replica_at(mc, node)), &txn),
		     ERR_NONE);
	store_put(txn, REPLICA_TABLE_COUNT, SLICE_LIT("z"), 1, SLICE_LIT("z"));
	cr_assert_eq(store_commit(&txn), ERR_NONE);
}

static void condemn(uint64_t seed, bool leads, bool busy)
{
	struct mc mc;
	unsigned node;

	begin(&mc, seed);
	node = leads ? (unsigned)rc_leader(mc.rc, 0, 5000) : follower(&mc);
	alter(&mc, node);
	cr_expect_not_null(mc_compare(&mc));
	if (busy) {
		struct rc_op op;

		rc_propose(&op, mc.rc, node, 0, RC_WRITE);
		while (!replica_at(&mc, node)->applier.busy)
			mc_step(&mc);
		replica_condemn(replica_at(&mc, node), OTHER);
		cr_expect_not_null(replica_env(replica_at(&mc, node)));
		rc_wait(mc.rc, &op, SOON_MS);
		rc_op_fini(&op);
	} else {
		replica_condemn(replica_at(&mc, node), OTHER);
	}
	cr_expect_null(replica_env(replica_at(&mc, node)));
	expect_renewed(&mc, node);
	cr_expect_eq(mc.nodes[node].copies, 1);
	end(&mc);
}

Test(renew, a_state_that_is_not_the_others_is_made_anew)
{
	condemn(40, false, false);
	condemn(41, true, false);
	condemn(42, false, true);
}

/* What apply meets in the same transaction is reason enough. */
Test(renew, a_state_is_condemned_once)
{
	struct rc_op op;
	struct mc mc;
	unsigned node;

	node = begin_damaged(&mc, 44);
	rc_propose(&op, mc.rc, node, 0, RC_WRITE);
	while (!replica_at(&mc, node)->applier.busy)
		mc_step(&mc);
	replica_condemn(replica_at(&mc, node), OTHER);
	await_import(&mc, node, IMPORT_ASKED);
	expect_renewed(&mc, node);
	cr_expect_null(mc_member(&mc, node)->parked);
	rc_op_fini(&op);
	end(&mc);
}

Test(renew, where_it_is_not_it_parks)
{
	struct mc mc;
	unsigned node;

	begin(&mc, 43);
	node = follower(&mc);
	replica_at(&mc, node)->options.renews = false;
	replica_condemn(replica_at(&mc, node), OTHER);
	mc_run(&mc, 1000);
	cr_expect_str_eq(mc_member(&mc, node)->parked, OTHER);
	expect_parked(&mc, node);
	end(&mc);
}

/* ---- unfit already when it is opened ---- */

static void lose_checkpoint(const char *dir)
{
	struct buf path = { 0 };

	buf_printf(&path, "%s/checkpoint", dir);
	cr_assert_eq(unlink(buf_cstr(&path)), 0);
	buf_fini(&path);
}

/* As three processes that came no further leave it. */
static void die_thrice(const char *dir, const char *name, uint64_t place)
{
	struct deaths deaths;

	for (unsigned i = 0; i < DEATHS_MAX; i++) {
		cr_assert_eq(deaths_open(&deaths, io_disk(), dir, name),
			     ERR_NONE);
		cr_assert_eq(deaths_enter(&deaths, place), ERR_NONE);
		deaths_close(&deaths);
	}
}

/* A follower dies; `place` is the index of an entry that comes meanwhile. */
static unsigned begin_dead(struct mc *mc, uint64_t seed, uint64_t *place_r)
{
	unsigned node;

	begin(mc, seed);
	node = follower(mc);
	*place_r = replica_applied(replica_at(mc, node)) + 1;
	rc_node_crash(&mc->rc->nodes[node], DISK_SIM_DROP);
	mc_bury(mc, node);
	mc_write(mc, 5);
	return node;
}

static void expect_renewed_at_start(struct mc *mc, unsigned node)
{
	rc_node_start(&mc->rc->nodes[node]);
	cr_expect_null(replica_env(replica_at(mc, node)));
	expect_renewed(mc, node);
	cr_expect_eq(mc->nodes[node].copies, 1);
	/* and all is forgotten */
	rc_node_crash(&mc->rc->nodes[node], DISK_SIM_DROP);
	mc_bury(mc, node);
	rc_node_start(&mc->rc->nodes[node]);
	cr_expect_not_null(replica_env(replica_at(mc, node)));
	mc_run(mc, 1000);
}

Test(renew, a_state_that_cannot_be_opened_is_made_anew)
{
	struct mc mc;
	uint64_t place;
	unsigned node = begin_dead(&mc, 40, &place);

	lose_checkpoint(mc_member(&mc, node)->dir);
	expect_renewed_at_start(&mc, node);
	end(&mc);
}

Test(renew, a_state_that_has_killed_three_times_is_made_anew)
{
	static const char *const names[] = { "opening", "applying",
					     "draining" };

	for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
		struct mc mc;
		uint64_t place;
		unsigned node = begin_dead(&mc, 41 + i, &place);

		die_thrice(mc_member(&mc, node)->dir, names[i],
			   i == 0 ? 1 : place);
		expect_renewed_at_start(&mc, node);
		end(&mc);
	}
}

Test(renew, a_state_whose_flush_has_crashed_three_times_is_rebuilt)
{
	struct mc mc;
	uint64_t place;
	unsigned node = begin_dead(&mc, 46, &place);

	die_thrice(mc_member(&mc, node)->dir, "draining",
		   STORE_FLUSH_PLACE | (place - 1));
	expect_renewed_at_start(&mc, node);
	end(&mc);
}

Test(renew, the_only_state_is_kept_though_it_is_unfit)
{
	struct rc_node *it;
	struct mc mc;

	mc_init(&mc, 45, 1, 1);
	mc_write(&mc, 3);
	it = &mc.rc->nodes[0];
	rc_node_crash(it, DISK_SIM_DROP);
	mc_bury(&mc, 0);
	die_thrice(mc_member(&mc, 0)->dir, "opening", 1);
	rc_node_start(it);
	mc_run(&mc, 1000);
	expect_parked(&mc, 0);
	end(&mc);
}

#ifdef ENABLE_FAULTS /* its probes tell what a life has met */

/* Until the leader has a marker that `peer` does not know to be committed. */
static void cut_log_ahead_of(struct mc *mc, unsigned leader, unsigned peer)
{
	struct replica *other = replica_at(mc, peer);
	uint64_t floors[RC_KEYS] = { 0 };
	struct wal_state state = { 0 };

	for (unsigned i = 0; state.marker.index <= other->applier.handed; i++) {
		uint64_t last = atomic_load(&other->published.last_index);
		struct rc_op write;

		cr_assert_lt(i, 20);
		rc_heal(mc->rc);
		mc_run(mc, 300);
		rc_write(&write, mc->rc, leader, 0, 0, floors);
		while (atomic_load(&other->published.last_index) == last)
			mc_step(mc);
		rc_cut(mc->rc, leader, peer, true);
		mc_run(mc, 200);
		rc_heal(mc->rc);
		rc_wait(mc->rc, &write, SOON_MS);
		rc_op_fini(&write);
		wal_group_get_state(replica_at(mc, leader)->io.log, &state);
	}
}

Test(renew, a_replica_without_tables_votes_if_no_copy_is_new_enough)
{
	struct mc mc;
	unsigned node;
	unsigned away;
	char *dir;

	begin(&mc, 47);
	node = (unsigned)rc_leader(mc.rc, 0, 5000);
	away = (node + 1) % 3;
	rc_node_crash(&mc.rc->nodes[away], DISK_SIM_DROP);
	mc_bury(&mc, away);
	cut_log_ahead_of(&mc, node, (node + 2) % 3);
	rc_node_crash(&mc.rc->nodes[node], DISK_SIM_DROP);
	mc_bury(&mc, node);
	dir = mc_member(&mc, node)->dir;
	dir = mem_dup(dir, strlen(dir));
	scratch_free(&dir);
	rc_node_start(&mc.rc->nodes[node]);
	mc_run(&mc, 1000);
	cr_assert(replica_at(&mc, node)->import.at_start);
	mc_run(&mc, SOON_MS);
	cr_assert(replica_is_whole(replica_at(&mc, node)));
	mc_write(&mc, 3);
	rc_node_start(&mc.rc->nodes[away]);
	expect_renewed(&mc, node);
	end(&mc);
}

static void expect_life(uint64_t seed)
{
	const char *wrong = mc_life_damaged(seed);

	cr_expect(wrong == NULL, "seed %u: %s", (unsigned)seed, wrong);
}

Test(renew, lives_with_deaths_and_damage)
{
	for (uint64_t seed = 1; seed <= 12; seed++)
		expect_life(seed);
	cr_expect_geq(fault_probe_hits("renew: a damaged state is made anew"),
		      4);
}

/* Once they took turns as leaders, and the third got no entry. */
Test(renew, two_of_three_that_are_damaged_wait_for_the_third)
{
	expect_life(1121);
	expect_life(1416);
}

#endif
