/*
 * Inline bodies: a replica that has acknowledged the entry has the body in its
 * log, its store or its tables at every moment.
 */
#include <criterion/criterion.h>

#include "../../store/body_world.h"
#include "../node_bench.h"
#include "base/fault.h"
#include "raft/replica/replica_checkpoint.h"
#include "raft/replica/replica_impl.h"

#define LINE "A line that is repeated, so that the text can be compressed\r\n"
#define TEXT "Subject: small\r\n\r\n" LINE LINE LINE

/* How `begin` proposes a body. */
static enum {
	RAW,
	COMPRESSED,
	CUT_SHORT,
	WRONG_LENGTH
} form;

static struct body_world world;
static struct node *node;

static void start(void)
{
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
	node->options.bodies = world.store;
	node_start(node);
	node_serve(node);
}

static void setup(void)
{
	body_world_init(&world);
	node = node_new(1);
	node->holders.count = 0; /* no replica has a body beforehand */
	start();
}

static void teardown(void)
{
	node_free(node);
	body_world_fini(&world);
}

TestSuite(inline_body, .init = setup, .fini = teardown);

static void cut_power(void)
{
	node_crash(node, DISK_SIM_DROP);
	body_world_crash(&world, NULL, DISK_SIM_DROP);
	start();
}

static void begin(struct ask *ask, const char *named, const char *bytes)
{
	struct buf *body = &ask->proposal.inline_body;

	ask_init(ask, node, KIND_BODY, named);
	if (form != RAW && body_compress(world.store, slice_str(bytes), body))
		ask->proposal.inline_length = (uint32_t)strlen(bytes);
	else
		buf_add_str(body, bytes);
	cr_assert(form == RAW || strcmp(bytes, TEXT) != 0 ||
		  ask->proposal.inline_length > 0);
	body->len -= form == CUT_SHORT;
	ask->proposal.inline_length += form == WRONG_LENGTH;
	ask_propose(ask, node);
	node_drain(node);
}

static enum err propose(const char *named, const char *bytes)
{
	struct ask ask;

	begin(&ask, named, bytes);
	cr_assert_eq(ask.answers, 1);
	proposal_fini(&ask.proposal);
	return ask.err;
}

static void checkpoint(void)
{
	struct replica_status status;

	replica_checkpoint_last(node->replica);
	node_drain(node);
	replica_get_status(node->replica, &status);
	cr_assert_eq(status.checkpoint_index, status.applied_index);
}

static bool is_stored(void)
{
	return body_world_is(&world, SLICE_LIT(TEXT));
}

Test(inline_body, needs_no_holders)
{
	cr_expect_eq(node_do(node, KIND_BODY, TEXT), ERR_STALE);
	cr_expect_eq(propose(TEXT, TEXT), ERR_NONE);
	cr_expect(is_stored());
	cr_expect_eq(replica_missing(node->replica), 0);
}

Test(inline_body, the_leader_refuses_bytes_with_another_hash)
{
	cr_expect_eq(propose("another", TEXT), ERR_INVALID);
	cr_expect_eq(node_effects(node, "another"), 0);
	cr_expect_not(is_stored());
}

Test(inline_body, the_leader_refuses_a_frame_that_is_not_the_message)
{
	form = COMPRESSED;
	cr_expect_eq(propose("another", TEXT), ERR_INVALID);
	form = CUT_SHORT;
	cr_expect_eq(propose(TEXT, TEXT), ERR_INVALID);
	form = WRONG_LENGTH;
	cr_expect_eq(propose(TEXT, TEXT), ERR_INVALID);
	cr_expect_eq(node_effects(node, TEXT), 0);
}

Test(inline_body, a_compressed_one_is_read_from_memory_log_and_disk)
{
	form = COMPRESSED;
	cr_assert_eq(propose(TEXT, TEXT), ERR_NONE);
	cr_expect(is_stored());
	cut_power();
	cr_expect(is_stored());
	checkpoint();
	cut_power();
	cr_expect(is_stored());
}

Test(inline_body, the_replay_puts_it_again)
{
	cr_assert_eq(propose(TEXT, TEXT), ERR_NONE);
	cut_power();
	cr_expect_eq(node_effects(node, TEXT), 1);
	cr_expect(is_stored());
}

static bool survives_a_checkpoint(void)
{
	cr_assert_eq(propose(TEXT, TEXT), ERR_NONE);
	cr_expect_not(replica_inline_is_durable(node->replica));
	checkpoint();
	cr_expect(replica_inline_is_durable(node->replica));
	cut_power();
	cr_assert_eq(node_effects(node, TEXT), 1);
	return is_stored();
}

Test(inline_body, a_checkpoint_syncs_it)
{
	cr_expect(survives_a_checkpoint());
}

#ifdef ENABLE_FAULTS
Test(inline_body, M80_a_checkpoint_without_the_sync_loses_it)
{
	fault_set_mutant("M80");
	cr_expect_not(survives_a_checkpoint());
	fault_set_mutant(NULL);
}

static unsigned sweeps;

static bool has_row(void *arg unused_arg, const struct sha256 *hash unused_arg)
{
	return node_effects(node, TEXT) > 0;
}

static void sweep_after_put(const char *name)
{
	if (strcmp(name, "inline_body_put") != 0)
		return;
	cr_assert_eq(body_world_sweep(&world, has_row, NULL), ERR_NONE);
	sweeps++;
}

static bool never(const char *name unused_arg)
{
	return false;
}

Test(inline_body, a_sweep_between_the_put_and_the_commit_keeps_it)
{
	static const struct fault_driver driver = { sweep_after_put, never };

	fault_set_driver(&driver);
	cr_assert_eq(propose(TEXT, TEXT), ERR_NONE);
	fault_set_driver(NULL);
	cr_expect_eq(sweeps, 1);
	cr_expect(is_stored());
}
#endif

static void survives_a_parked_store(void)
{
	body_store_park(world.store); /* the leader has not noticed yet */
	cr_assert_eq(propose(TEXT, TEXT), ERR_NONE);
	cr_expect_eq(replica_missing(node->replica), 1);
	node_wait(node, 1000);
	cr_expect_eq(propose("next", "next"), ERR_STALE);
	checkpoint();
	cut_power();
	node_wait(node, 5000);
	cr_expect_eq(replica_missing(node->replica), 0);
	cr_expect(is_stored());
}

Test(inline_body, a_parked_store_loses_nothing_and_stalls_nothing)
{
	survives_a_parked_store();
}

Test(inline_body, a_parked_store_loses_no_compressed_one)
{
	form = COMPRESSED;
	survives_a_parked_store();
}

/* Its row is lost in a crash like any other, so the log must stay. */
Test(inline_body, a_spilled_one_is_durable_only_after_a_checkpoint)
{
	body_store_park(world.store);
	cr_assert_eq(propose(TEXT, TEXT), ERR_NONE);
	cr_assert_eq(replica_missing(node->replica), 1);
	cr_expect_not(replica_inline_is_durable(node->replica));
	checkpoint();
	cr_expect(replica_inline_is_durable(node->replica));
}

/* The map was written but not synced, though no entry was applied. */
Test(inline_body, a_checkpoint_that_finds_the_disk_full_allows_no_clean_stop)
{
	struct sha256 hash;

	checkpoint();
	cr_expect(replica_is_checkpointed(node->replica));
	sha256(SLICE_LIT(TEXT), &hash);
	cr_assert_eq(body_put(world.store, &hash, SLICE_LIT(TEXT)), ERR_NONE);
	disk_sim_set_space(world.sim, 0);
	applier_probe(&node->replica->applier);
	node_wait(node, 200);
	checkpoint();
	cr_assert_eq(node->replica->checkpoint_err, ERR_FULL);
	cr_expect_not(replica_is_checkpointed(node->replica));
	disk_sim_set_space(world.sim, UINT64_MAX);
	checkpoint();
	cr_expect(replica_is_checkpointed(node->replica));
}

static void is_saved_from_the_log(void)
{
	struct ask ask;

	node->applier_stalls = true;
	begin(&ask, TEXT, TEXT);
	cr_assert_not(is_stored());
	replica_inline_save_begin(node->replica);
	cr_expect_eq(replica_inline_save(node->replica), ERR_NONE);
	replica_inline_save_end(node->replica);
	cr_expect(is_stored());
	node->applier_stalls = false;
	node_drain(node);
	proposal_fini(&ask.proposal);
}

Test(inline_body, is_saved_from_the_log_before_a_copy_is_installed)
{
	is_saved_from_the_log();
}

Test(inline_body, a_compressed_one_is_saved_from_the_log)
{
	form = COMPRESSED;
	is_saved_from_the_log();
}

static void changed(struct replica_change *change unused_arg)
{
}

Test(inline_body, a_membership_change_waits_for_its_commit)
{
	struct replica_change change = {
		.home = &node->queue.executor,
		.kind = REPLICA_ADD,
		.raft_id = (uint64_t)8 << 32 | 1,
		.address = "be2",
	};
	struct replica_conf conf;
	struct ask ask;

	replica_get_conf(node->replica, &conf);
	change.conf_index = conf.index;
	node->writer_stalls = true;
	begin(&ask, TEXT, TEXT);
	replica_change(node->replica, &change, changed);
	node_drain(node);
	replica_get_conf(node->replica, &conf);
	cr_expect_eq(conf.count, 1);
	node->writer_stalls = false;
	node_wait(node, 200);
	replica_get_conf(node->replica, &conf);
	cr_expect_eq(conf.count, 2);
	proposal_fini(&ask.proposal);
}

Test(log_budget, groups_share_it)
{
	struct sizes_budget budget = { 0 };
	uint64_t counted[4] = { 0 };

	for (unsigned i = 0; i < 4; i++)
		sizes_budget_count(&budget, &counted[i], 100);
	cr_expect_eq(sizes_budget_limit(&budget, 100, UINT64_MAX),
		     SIZES_BUDGET - 300);
	sizes_budget_count(&budget, &counted[0], SIZES_BUDGET);
	cr_expect_eq(sizes_budget_limit(&budget, 100, UINT64_MAX),
		     SIZES_BUDGET / 4);
	sizes_budget_count(&budget, &counted[0], 0);
	cr_expect_eq(sizes_budget_limit(&budget, 100, UINT64_MAX),
		     SIZES_BUDGET - 200);
	cr_expect_eq(sizes_budget_limit(&budget, 100, 5000), 5000);
}
