/*
 * Groups that grow and shrink, replicas that are brought up.
 */
#include <criterion/criterion.h>

#include <sys/stat.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/mem.h"
#include "../../store/host_disk.h"
#include "io/disk.h"
#include "../member_cluster.h"
#include "raft/replica/frame.h"
#include "raft/replica/libraft/message.h"
#include "raft/replica/replica_discard.h"
#include "raft/replica/replica_impl.h"
#include "raft/wal/wal_read.h"
#include "store/tables/copy.h"
#include "../scratch.h"

static void expect_right(struct mc *mc)
{
	const char *wrong = mc->rc->wrong;

	cr_expect(wrong == NULL, "%s", wrong);
}

static uint64_t marker_of(struct mc *mc, unsigned node)
{
	struct wal_state state;

	wal_group_get_state(mc_member(mc, node)->replica->io.log, &state);
	return state.marker.index;
}

Test(growth, from_one_to_three_to_five_and_back)
{
	struct mc mc;

	mc_init(&mc, 1, 5, 1);
	mc_write(&mc, 5);
	mc.voters = 3;
	cr_assert(mc_settle(&mc, 60000));
	mc_write(&mc, 5);
	mc.voters = 5;
	cr_assert(mc_settle(&mc, 60000));
	mc_write(&mc, 5);
	mc_run(&mc, 500);
	cr_expect_null(mc_compare(&mc));
	mc.voters = 3;
	cr_assert(mc_settle(&mc, 60000));
	mc.voters = 1;
	cr_assert(mc_settle(&mc, 60000));
	mc_write(&mc, 5);
	expect_right(&mc);
	mc_fini(&mc);
}

/* So that the log is short and a snapshot is sent. */
static void grow_behind_a_marker(struct mc *mc, uint64_t seed, unsigned writes,
				 bool copies)
{
	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(mc, seed, 3, 1);
	mc->only_copies = copies;
	mc_write(mc, writes);
	mc_run(mc, 2000);
	cr_assert_gt(marker_of(mc, 0), writes / 2);
	mc->voters = 3;
	cr_expect(mc_settle(mc, 120000));
	mc_write(mc, 3);
	mc_run(mc, 1000);
	cr_expect_null(mc_compare(mc));
	expect_right(mc);
	fault_set_tune(NULL);
}

static unsigned entries_of(const struct mc *mc)
{
	return mc->nodes[1].entries + mc->nodes[2].entries;
}

static unsigned copies_of(const struct mc *mc)
{
	return mc->nodes[1].copies + mc->nodes[2].copies;
}

/* Readers must not take it for a copy before. */
Test(growth, a_replica_is_whole_when_it_has_been_brought_up)
{
	struct replica *replica;
	struct mc mc;
	uint64_t marker;

	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(&mc, 8, 3, 1);
	mc_write(&mc, 20);
	mc_run(&mc, 2000);
	marker = marker_of(&mc, 0);
	replica = mc_member(&mc, 1)->replica;
	cr_expect(replica_is_whole(mc_member(&mc, 0)->replica));
	cr_expect_not(replica_is_whole(replica), "it is empty");
	mc.voters = 3;
	for (unsigned i = 0; i < 60000 && !replica_is_whole(replica); i++)
		mc_run(&mc, 1);
	cr_expect(replica_is_whole(replica));
	cr_expect_geq(replica_applied(replica), marker);
	fault_set_tune(NULL);
	mc_fini(&mc);
}

Test(growth, a_replica_is_brought_up_by_entries)
{
	struct mc mc;

	grow_behind_a_marker(&mc, 2, 20, false);
	cr_expect_gt(entries_of(&mc), 0);
	cr_expect_eq(copies_of(&mc), 0);
	mc_fini(&mc);
}

Test(growth, a_replica_is_brought_up_by_a_copy)
{
	struct mc mc;

	grow_behind_a_marker(&mc, 3, 20, true);
	cr_expect_gt(copies_of(&mc), 0);
	mc_fini(&mc);
}

Test(growth, a_copy_is_taken_when_the_entries_are_gone)
{
	struct mc mc;

	grow_behind_a_marker(&mc, 4, 600, false);
	cr_expect_gt(copies_of(&mc), 0);
	mc_fini(&mc);
}

/* Its leader offers a marker that it need not have. */
static void offer_marker(struct mc *mc, unsigned from, unsigned to)
{
	struct replica *replica = mc_member(mc, to)->replica;
	uint8_t data[64] = { 0 };
	struct raft_message message;
	struct buf frame = { 0 };
	struct compat_view view;

	replica_view(replica, &view);
	compat_message_init(&message, RAFT_IO_INSTALL_SNAPSHOT);
	message.install_snapshot.term = view.term;
	message.install_snapshot.last_index = 1;
	message.install_snapshot.last_term = 1;
	message.install_snapshot.conf_index = 1;
	message.install_snapshot.conf = *compat_conf(&replica->raft);
	message.install_snapshot.data.base = data;
	message.install_snapshot.data.len = sizeof(data);
	frame_begin(&frame, FRAME_RAFT);
	message_encode(&message, &frame);
	replica_receive(replica, rc_raft_id(from), buf_slice(&frame));
	buf_fini(&frame);
}

/* Raft would lose it, or worse (ARCHITECTURE.md). */
Test(growth, a_marker_waits_while_another_is_written)
{
	struct replica *replica;
	struct mc mc;
	unsigned to;
	int leader;

	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(&mc, 14, 3, 3);
	mc_write(&mc, 5);
	leader = rc_leader(mc.rc, 0, 5000);
	to = leader == 0 ? 1 : 0;
	replica = mc_member(&mc, to)->replica;
	mc.rc->nodes[to].writer_stalls = true;
	for (unsigned i = 0; i < 1000 && !replica_io_is_putting(&replica->io);
	     i++)
		mc_write(&mc, 1);
	cr_assert(replica_io_is_putting(&replica->io));
	offer_marker(&mc, (unsigned)leader, to);
	cr_expect(replica->import.kept);
	mc.rc->nodes[to].writer_stalls = false;
	mc_run(&mc, 1000);
	cr_expect_not(replica->import.kept);
	mc_write(&mc, 3);
	mc_run(&mc, 1000);
	cr_expect_null(mc_compare(&mc));
	expect_right(&mc);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

/*
 * A voter that is to be brought up behind the leader's marker; until mc_run
 * nobody brings it anything.
 */
static struct replica *leave_one_behind(struct mc *mc, uint64_t seed,
					unsigned *leader_r)
{
	struct replica *replica;
	unsigned node;

	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(mc, seed, 3, 3);
	mc->frozen = true;
	mc_write(mc, 5);
	*leader_r = (unsigned)rc_leader(mc->rc, 0, 5000);
	node = (*leader_r + 1) % 3;
	replica = mc_member(mc, node)->replica;
	rc_isolate(mc->rc, node);
	mc_write(mc, 30);
	mc_run(mc, 1000);
	rc_heal(mc->rc);
	while (!replica->importing)
		rc_step(mc->rc);
	return replica;
}

/*
 * A voter is behind the leader's marker, and the leader goes. It neither stands
 * for election nor votes before its state is there; then somebody leads.
 */
Test(growth, R3_who_is_brought_up_takes_no_part_in_elections)
{
	struct compat_view before;
	struct compat_view view;
	struct mc mc;
	unsigned leader;
	struct replica *replica = leave_one_behind(&mc, 15, &leader);

	rc_isolate(mc.rc, leader);
	replica_view(replica, &before);
	for (unsigned i = 0; i < 5000; i++) {
		rc_run(mc.rc, 1);
		replica_view(replica, &view);
		cr_assert_eq(view.state, RAFT_FOLLOWER);
		cr_assert_eq(view.term, before.term);
	}
	mc_run(&mc, 5000);
	cr_expect_not(replica->importing);
	mc_write(&mc, 3);
	rc_heal(mc.rc);
	mc_run(&mc, 2000);
	cr_expect_null(mc_compare(&mc));
	expect_right(&mc);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

/* Its leader sends no entries until it hears of the marker. */
Test(growth, a_marker_whose_answer_is_lost_comes_again_before_readers_give_up)
{
	struct mc mc;
	unsigned leader;
	struct replica *replica = leave_one_behind(&mc, 15, &leader);
	unsigned node = (leader + 1) % 3;
	uint64_t marker = marker_of(&mc, leader);

	rc_cut(mc.rc, node, leader, true);
	mc_write(&mc, 1);
	mc_run(&mc, 300);
	cr_assert_eq(marker_of(&mc, node), marker);
	rc_heal(mc.rc);
	mc_write(&mc, 1);
	mc_run(&mc, REPLICA_READ_MS / 2);
	cr_expect_not(replica->importing);
	cr_expect_eq(replica_applied(replica),
		     replica_applied(mc_member(&mc, leader)->replica));
	expect_right(&mc);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

/* All entries that one replica lacks, from the log of another. */
static void bring_entries(struct replica *from, struct replica *to)
{
	struct buf piece = { 0 };
	struct wal_reader *reader;
	struct replica_want want;

	cr_assert(replica_import_wanted(to, &want));
	reader = replica_export_entries(from, want.next);
	while (replica_export_piece(reader, 1, &piece) == ERR_NONE) {
		cr_assert_eq(replica_import_entries(to, buf_slice(&piece)),
			     ERR_NONE);
		buf_clear(&piece);
	}
	wal_reader_close(&reader);
	buf_fini(&piece);
}

Test(growth, entries_that_are_still_being_applied_need_no_copy)
{
	struct mc mc;
	struct replica_want want;
	unsigned leader;
	struct replica *replica = leave_one_behind(&mc, 16, &leader);

	cr_assert(replica_import_needs_copy(replica));
	bring_entries(mc_member(&mc, leader)->replica, replica);
	cr_assert(replica_import_wanted(replica, &want));
	cr_assert_lt(replica_applied(replica), want.index);
	cr_assert_not(replica_import_needs_copy(replica));
	rc_run(mc.rc, 1000);
	expect_right(&mc);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

static void note_answer(void *arg, enum err err)
{
	*(int *)arg = (int)err;
}

static enum err await_answer(struct mc *mc, int *answer)
{
	enum err err;

	while (*answer < 0)
		rc_step(mc->rc);
	err = (enum err)(*answer);
	*answer = -1;
	return err;
}

/* What was applied meanwhile waits nowhere, so the copy would leave a gap. */
Test(growth, a_copy_that_was_overtaken_is_not_taken)
{
	struct mc mc;
	unsigned leader;
	struct replica *replica = leave_one_behind(&mc, 16, &leader);
	struct replica *source = mc_member(&mc, leader)->replica;
	uint64_t copied = replica_applied(source);
	struct store_copy *copy;
	struct buf all = { 0 };
	struct rc_op op;
	int answer = -1;
	size_t size;

	cr_assert_eq(replica_export_copy(source, &copy), ERR_NONE);
	size = (size_t)store_copy_size(copy);
	cr_assert_not(store_copy_read(copy, 0, buf_reserve(&all, size), size,
				      &all.len));
	rc_propose(&op, mc.rc, leader, 0, RC_WRITE);
	rc_wait(mc.rc, &op, 5000);
	rc_op_fini(&op);
	applier_hold(&replica->applier, true);
	bring_entries(source, replica);
	replica_import_copy_begin(replica, size, note_answer, &answer);
	cr_assert_eq(await_answer(&mc, &answer), ERR_NONE);
	cr_assert_not(replica_import_copy_write(replica, buf_slice(&all)));
	applier_hold(&replica->applier, false);
	rc_run(mc.rc, 50);
	cr_assert_gt(replica_applied(replica), copied);
	replica_import_copy_end(replica, note_answer, &answer);
	cr_expect_eq(await_answer(&mc, &answer), ERR_STALE);
	cr_expect_gt(replica_applied(replica), copied);
	rc_run(mc.rc, 1000);
	expect_right(&mc);
	store_copy_close(&copy);
	buf_fini(&all);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

static void note_stopped(struct replica *replica unused_arg, void *stopped)
{
	*(bool *)stopped = true;
}

/* The folder may go to quarantine, or to a new replica, right afterwards. */
Test(growth, a_stop_waits_for_the_work_on_a_copy)
{
	struct mc mc;
	unsigned leader;
	struct replica *replica = leave_one_behind(&mc, 16, &leader);
	struct executor *pool = replica->options.pool;
	struct task_queue slow;
	bool stopped = false;
	int answer = -1;

	task_queue_init(&slow);
	replica->options.pool = &slow.executor;
	replica_import_copy_begin(replica, 4096, note_answer, &answer);
	replica->options.pool = pool;
	replica_stop(replica, note_stopped, &stopped);
	rc_run(mc.rc, 100);
	cr_expect_not(stopped);
	cr_assert_eq(task_queue_drain(&slow), 1);
	rc_run(mc.rc, 100);
	cr_expect_eq(answer, ERR_CANCELLED);
	cr_assert(stopped);
	for (unsigned i = 0; i < 3; i++)
		if (mc_member(&mc, i)->replica == replica)
			replica_close(&mc_member(&mc, i)->replica);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

/* Nobody could bring it anything newer, as long as nothing is written. */
Test(growth, who_has_all_is_brought_up_though_his_helper_has_gone)
{
	struct mc mc;
	unsigned leader;
	struct replica *replica = leave_one_behind(&mc, 16, &leader);

	bring_entries(mc_member(&mc, leader)->replica, replica);
	replica_import_cancel(replica);
	rc_run(mc.rc, 1000);
	cr_expect_not(replica->importing);
	expect_right(&mc);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

/*
 * Somebody put an older state in the place of the newer one, or lost it: the
 * log begins behind it.
 */
Test(growth, a_state_older_than_its_log_is_brought_up_before_it_serves)
{
	struct mc mc;

	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(&mc, 11, 3, 3);
	mc_write(&mc, 30);
	mc_run(&mc, 1000);
	rc_node_crash(&mc.rc->nodes[1], DISK_SIM_DROP);
	mc_bury(&mc, 1);
	scratch_free(&mc_member(&mc, 1)->dir);
	mc_member(&mc, 1)->dir = scratch_new();
	mc_write(&mc, 3);
	rc_node_start(&mc.rc->nodes[1]);
	cr_expect(mc_member(&mc, 1)->replica->importing);
	mc_run(&mc, 15000);
	mc_write(&mc, 3);
	mc_run(&mc, 1000);
	cr_expect_not(mc_member(&mc, 1)->replica->importing);
	cr_expect_null(mc_compare(&mc));
	expect_right(&mc);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

/* What is not here of a copied state is known, and comes one by one. */
Test(growth, after_a_copy_all_bodies_that_are_not_here_are_missing)
{
	struct mc mc;
	struct rc_op op;
	struct sha256 hash;
	struct replica *replica;

	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(&mc, 12, 2, 1);
	mc.only_copies = true;
	rc_propose(&op, mc.rc, 0, 0, RC_BODY);
	while (!rc_op_is_over(&op))
		mc_run(&mc, 1);
	cr_assert_eq(op.err, ERR_NONE);
	mc_write(&mc, 20);
	mc_run(&mc, 1000);
	mc.nodes[1].has_none = true;
	mc.frozen = true;
	cr_assert_eq(mc_do(&mc, REPLICA_ADD, 1, 0), ERR_NONE);
	cr_assert_eq(mc_do(&mc, REPLICA_ASSIGN, 1, REPLICA_STANDBY), ERR_NONE);
	mc_run(&mc, 15000);
	cr_assert_gt(mc.nodes[1].copies, 0);
	replica = mc_member(&mc, 1)->replica;
	cr_expect_eq(replica_frontier(replica), 0);
	cr_expect_eq(mc_do(&mc, REPLICA_ASSIGN, 1, REPLICA_VOTER),
		     ERR_MISSING_BODY);
	mc.nodes[1].has_none = false;
	rc_body_hash(op.number, &hash);
	replica_body_came(replica, &hash);
	mc_run(&mc, 2000);
	cr_expect_gt(replica_frontier(replica), 20);
	cr_expect_eq(mc_do(&mc, REPLICA_ASSIGN, 1, REPLICA_VOTER), ERR_NONE);
	rc_op_fini(&op);
	expect_right(&mc);
	mc_fini(&mc);
	fault_set_tune(NULL);
}

/* ---- rebuilding ---- */

Test(growth, a_replica_is_thrown_away_and_made_anew)
{
	struct mc mc;

	mc_init(&mc, 5, 3, 3);
	mc_write(&mc, 10);
	for (unsigned i = 0; i < 3; i++) {
		mc_rebuild(&mc, i);
		mc_write(&mc, 3);
		cr_assert(mc_settle(&mc, 60000));
		mc_write(&mc, 3);
	}
	mc_run(&mc, 1000);
	cr_expect_null(mc_compare(&mc));
	expect_right(&mc);
	mc_fini(&mc);
}

static void discarded(struct replica_discard *discard)
{
	discard->path = NULL;
}

Test(growth, unfinished_copies_do_not_stay_in_quarantine)
{
	static const char *const sides[] = { "compact", "import" };
	char *parent = scratch_new();
	char *path = host_path(parent, "g7");
	char *quarantine = host_path(parent, "away");
	struct replica_discard discard = {
		.group = 7,
		.disk = io_disk(),
		.path = path,
		.quarantine = quarantine,
		.parents = { parent, parent },
	};
	struct buf name = { 0 };
	struct mc mc;

	mc_init(&mc, 5, 1, 1);
	discard.wal = mc.rc->nodes[0].wal;
	discard.log_loop = discard.pool = &mc.rc->nodes[0].queue.executor;
	cr_assert_eq(mkdir(path, 0700), 0);
	for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
		char *side = host_path(path, sides[i]);

		cr_assert_eq(mkdir(side, 0700), 0);
		host_file_put(side, "data.mdb", SLICE_LIT("rows"));
		mem_free(side);
	}
	replica_discard(&discard, discarded);
	while (discard.path != NULL)
		rc_step(mc.rc);
	cr_expect_eq(discard.err, ERR_NONE);
	cr_expect_eq(access(quarantine, F_OK), 0);
	for (size_t i = 0; i < ARRAY_LEN(sides); i++) {
		buf_clear(&name);
		buf_printf(&name, "%s/%s/data.mdb", quarantine, sides[i]);
		cr_expect_neq(access(buf_cstr(&name), F_OK), 0, "%s", sides[i]);
	}
	buf_fini(&name);
	mem_free(quarantine);
	mem_free(path);
	scratch_free(&parent);
	mc_fini(&mc);
}

Test(growth, a_rebuilt_replica_outlives_its_node)
{
	struct mc mc;

	mc_init(&mc, 6, 3, 3);
	mc_write(&mc, 10);
	mc_rebuild(&mc, 1);
	cr_assert(mc_settle(&mc, 60000));
	rc_node_crash(&mc.rc->nodes[1], DISK_SIM_DROP);
	mc_bury(&mc, 1);
	mc_write(&mc, 3);
	rc_node_start(&mc.rc->nodes[1]);
	mc_write(&mc, 3);
	mc_run(&mc, 1000);
	cr_expect_null(mc_compare(&mc));
	expect_right(&mc);
	mc_fini(&mc);
}

/* ---- configurations that are rolled back ---- */

static uint64_t conf_hash_at(struct mc *mc, unsigned node)
{
	return compat_conf_hash(
		compat_conf(&mc_member(mc, node)->replica->raft));
}

/*
 * A leader that is alone appends a change; the others go on without it, and
 * their first configuration is in no log any more.
 */
static void roll_back(uint64_t seed, bool restart)
{
	struct mc_change *change;
	struct mc mc;
	int leader;
	unsigned old;

	fault_set_tune("snapshot_entries=8,trailing_entries=4");
	mc_init(&mc, seed, 4, 3);
	mc.frozen = true;
	mc_write(&mc, 30);
	mc_run(&mc, 1000);
	leader = rc_leader(mc.rc, 0, 5000);
	cr_assert_geq(leader, 0);
	old = (unsigned)leader;
	cr_assert_gt(marker_of(&mc, old), 8);
	rc_isolate(mc.rc, old);
	change = mc_begin(&mc, REPLICA_ADD, 3, REPLICA_SPARE);
	cr_assert_not_null(change);
	rc_run(mc.rc, 100); /* it is on its disk, and it leads yet */
	cr_assert_not_null(compat_server(&mc_member(&mc, old)->replica->raft,
					 rc_raft_id(3)));
	if (restart) {
		rc_node_crash(&mc.rc->nodes[old], DISK_SIM_DROP);
		mc_bury(&mc, old);
		rc_node_start(&mc.rc->nodes[old]);
	}
	mc_run(&mc, 3000);
	cr_assert_neq(rc_leader(mc.rc, 0, 5000), leader);
	mc_write(&mc, 2);
	rc_heal(mc.rc);
	mc_run(&mc, 12000);
	mc_write(&mc, 2);
	mc_run(&mc, 1000);
	expect_right(&mc);
	cr_expect_null(mc_compare(&mc));
	for (unsigned i = 0; i < 3; i++)
		cr_expect_eq(conf_hash_at(&mc, i), conf_hash_at(&mc, 0));
	cr_expect_null(compat_server(&mc_member(&mc, old)->replica->raft,
				     rc_raft_id(3)));
	mc_fini(&mc);
	fault_set_tune(NULL);
}

Test(growth, a_change_is_rolled_back_to_what_no_log_has)
{
	roll_back(7, false);
	roll_back(8, false);
}

Test(growth, a_change_is_rolled_back_after_a_restart)
{
	roll_back(9, true);
	roll_back(10, true);
}

static void expect_lives(uint64_t from, uint64_t to)
{
	for (uint64_t seed = from; seed <= to; seed++) {
		const char *wrong = mc_life(seed);

		cr_expect(wrong == NULL, "seed %u: %s", (unsigned)seed, wrong);
	}
}

Test(growth, lives_with_deaths_and_broken_links)
{
	expect_lives(1, 6);
	expect_lives(137, 137);
}

#ifdef ENABLE_FAULTS

static bool is_caught(const char *mutant)
{
	const char *wrong = NULL;

	fault_set_mutant(mutant);
	for (uint64_t seed = 1; seed <= 20 && wrong == NULL; seed++)
		wrong = mc_life(seed);
	fault_set_mutant(NULL);
	return wrong != NULL;
}

Test(growth_mutants, M18_a_marker_above_the_state_is_caught)
{
	cr_expect(is_caught("M18"));
}

Test(growth_mutants, M28_a_command_lost_at_a_snapshot_is_caught)
{
	cr_expect(is_caught("M28"));
}

#endif

/* Node 1 is a standby that has all there is; the manager rests. */
static void standby_begin(struct mc *mc, uint64_t seed)
{
	mc_init(mc, seed, 2, 1);
	mc->frozen = true;
	mc_write(mc, 3);
	cr_assert_eq(mc_do(mc, REPLICA_ADD, 1, REPLICA_SPARE), ERR_NONE);
	cr_assert_eq(mc_do(mc, REPLICA_ASSIGN, 1, REPLICA_STANDBY), ERR_NONE);
	mc_run(mc, 5000);
}

/*
 * The leader has made a standby a voter and needs its vote, but is gone before
 * the standby has heard of it: by its own configuration it has none to give.
 */
Test(growth, a_new_voter_votes_before_it_knows_that_it_is_one)
{
	struct mc mc;

	standby_begin(&mc, 21);
	rc_cut(mc.rc, 0, 1, true);
	mc_begin(&mc, REPLICA_ASSIGN, 1, REPLICA_VOTER);
	mc_run(&mc, 3000);
	cr_assert_eq(rc_leader(mc.rc, 0, 0), -1, "it has stepped down");
	rc_cut(mc.rc, 0, 1, false);
	cr_expect_geq(rc_leader(mc.rc, 0, 5000), 0);
	mc_write(&mc, 3);
	expect_right(&mc);
	mc_fini(&mc);
}

/* As a leader asks who has lost sight of where the logs agree. */
static void ask_from(struct mc *mc, unsigned follower, uint64_t prev)
{
	struct replica *replica = mc_member(mc, follower)->replica;
	char octets[] = "no command";
	const struct raft_buffer buf = { octets, sizeof(octets) };
	struct raft_entry entry = compat_entry(1, RAFT_COMMAND, buf, NULL);
	struct raft_message message;
	struct replica_status status;
	struct buf frame = { 0 };

	replica_get_status(replica, &status);
	compat_message_init(&message, RAFT_IO_APPEND_ENTRIES);
	message.append_entries = (struct raft_append_entries){
		.term = status.term,
		.prev_log_index = prev,
		.prev_log_term = prev ? 1 : 0,
		.leader_commit = status.commit_index,
		.entries = &entry,
		.n_entries = 1,
	};
	frame_begin(&frame, FRAME_RAFT);
	message_encode(&message, &frame);
	buf_add(&frame, octets, sizeof(octets));
	replica_receive(replica, replica->leader, buf_slice(&frame));
	buf_fini(&frame);
}

/* Counts what followers refuse. */
static bool see_refusal(struct rc *rc, const struct rc_frame *frame)
{
	struct raft_message message;
	enum frame_kind kind;
	struct slice fields;

	if (frame_open(frame->octets, &kind, &fields) || kind != FRAME_RAFT ||
	    message_decode(fields, &message))
		return false;
	if (message.type == RAFT_IO_APPEND_ENTRIES_RESULT &&
	    message.append_entries_result.rejected > 0)
		rc->watched++;
	message_fini(&message);
	return false;
}

/*
 * The entry that he sends is our first one, but the term of the one before it,
 * which he asks for, is known only if the marker stands there.
 */
Test(growth, a_leader_that_begins_where_the_log_does_is_not_refused)
{
	struct wal_state state;
	struct replica *replica;
	struct mc mc;
	unsigned node;

	grow_behind_a_marker(&mc, 9, 20, false);
	node = rc_leader(mc.rc, 0, 5000) == 0 ? 1 : 0;
	replica = mc_member(&mc, node)->replica;
	wal_group_get_state(replica->io.log, &state);
	cr_assert_gt(state.first, 1);
	cr_assert_geq(state.marker.index, state.first);
	mc.rc->watch = see_refusal;
	ask_from(&mc, node, state.first - 1);
	mc_run(&mc, 100);
	cr_expect_eq(mc.rc->watched, 0);
	mc.rc->watch = NULL;
	mc_write(&mc, 3);
	expect_right(&mc);
	mc_fini(&mc);
}

/*
 * Raft would append at the end what a leader sends from the first entry on, and
 * refuse what stands elsewhere before our log for ever.
 */
Test(growth, a_leader_that_asks_for_what_is_cut_off_hears_of_the_marker)
{
	struct replica *leader;
	struct mc mc;
	unsigned node;

	grow_behind_a_marker(&mc, 9, 20, false);
	node = rc_leader(mc.rc, 0, 5000) == 0 ? 1 : 0;
	leader = mc_member(&mc, (unsigned)rc_leader(mc.rc, 0, 5000))->replica;
	cr_assert_gt(mc_member(&mc, node)->replica->io.sizes.first, 2);
	for (uint64_t prev = 0; prev < 2; prev++) {
		ask_from(&mc, node, prev);
		mc_run(&mc, 100);
		cr_expect_eq(rc_leader(mc.rc, 0, 5000),
			     (int)(leader->options.raft_id >> 32) - 1);
	}
	mc_write(&mc, 3);
	mc_run(&mc, 1000);
	cr_expect_null(mc_compare(&mc));
	expect_right(&mc);
	mc_fini(&mc);
}
