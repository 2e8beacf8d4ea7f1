/*
 * The scrub: replicas hash the same state at the same index, and one that has
 * another state shows it.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "base/mem.h"
#include "../member_cluster.h"
#include "raft/apply/scrub.h"

#define SOON_MS 30000
#define COMMANDS_MAX 1000 /* of a round */

struct ask {
	struct proposal proposal;
	bool done;
};

static void asked(struct proposal *proposal)
{
	struct ask *ask = proposal->owner;

	ask->done = true;
}

static enum err scrub_once(struct mc *mc, unsigned node, uint64_t round,
			   uint32_t rows)
{
	const struct scrub_command command = { round, rows };
	struct ask ask = { 0 };
	enum err err;

	proposal_init(&ask.proposal, &mc->rc->nodes[node].queue.executor, &ask);
	ask.proposal.kind = COMMAND_SCRUB;
	scrub_encode(&command, &ask.proposal.body);
	replica_propose(mc_member(mc, node)->replica, &ask.proposal, asked);
	while (!ask.done)
		mc_step(mc);
	err = ask.proposal.err;
	proposal_fini(&ask.proposal);
	return err;
}

static struct scrub scrub_at(struct mc *mc, unsigned node)
{
	struct store_env *env = replica_env(mc_member(mc, node)->replica);
	struct store_txn *txn;
	struct scrub scrub;

	cr_assert_eq(store_read_begin(env, &txn), ERR_NONE);
	scrub_get(txn, &scrub);
	cr_assert_eq(store_txn_error(txn), ERR_NONE);
	store_end(&txn);
	return scrub;
}

/* As whoever leads does it, with other commands in between; then all rest. */
static struct scrub_result round_of(struct mc *mc, uint32_t rows)
{
	struct scrub scrub = scrub_at(mc, 0);
	unsigned commands = 0;

	if (scrub.round == 0)
		cr_assert_eq(scrub_once(mc, 0, 0, rows), ERR_NONE);
	while ((scrub = scrub_at(mc, 0)).round != 0) {
		cr_assert_lt(++commands, COMMANDS_MAX);
		mc_write(mc, 1);
		cr_assert_eq(
			scrub_once(mc, 0, scrub.round, scrub.more ? rows : 0),
			ERR_NONE);
	}
	mc_run(mc, 1000);
	return scrub.last;
}

static void expect_same(struct mc *mc, struct scrub_result want)
{
	cr_expect_neq(want.index, 0);
	for (unsigned node = 0; node < 3; node++) {
		struct scrub_result got = scrub_at(mc, node).last;

		cr_expect_eq(got.index, want.index);
		cr_expect_eq(got.hash, want.hash);
		cr_expect_eq(got.ended_ms, want.ended_ms);
	}
}

/* What an apply that is not pure leaves: a row that nobody else has. */
static void alter(struct mc *mc, unsigned node)
{
	struct store_env *env = replica_env(mc_member(mc, node)->replica);
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(env, &txn), ERR_NONE);
	store_put(txn, REPLICA_TABLE_COUNT + 2, SLICE_LIT("other"), 1,
		  SLICE_LIT("row"));
	cr_assert_eq(store_commit(&txn), ERR_NONE);
}

static void begin(struct mc *mc, uint64_t seed)
{
	mc_init(mc, seed, 3, 3);
	cr_assert(mc_settle(mc, SOON_MS));
	mc_write(mc, 20);
}

static void end(struct mc *mc)
{
	const char *wrong = mc->rc->wrong;

	cr_expect(wrong == NULL, "%s", wrong);
	mc_fini(mc);
}

Test(scrub, replicas_hash_the_same_while_commands_come)
{
	struct scrub_result first;
	struct mc mc;

	begin(&mc, 1);
	cr_expect_eq(scrub_at(&mc, 0).last.index, 0);
	first = round_of(&mc, 3);
	expect_same(&mc, first);
	expect_same(&mc, round_of(&mc, COMMAND_ROWS_MAX));
	cr_expect_gt(scrub_at(&mc, 0).last.index, first.index);
	end(&mc);
}

Test(scrub, commands_of_another_round_do_nothing)
{
	uint64_t round;
	struct mc mc;

	begin(&mc, 5);
	cr_assert_eq(scrub_once(&mc, 1, 0, 3), ERR_NONE);
	round = scrub_at(&mc, 1).round;
	cr_expect_eq(scrub_once(&mc, 1, 0, 3), ERR_STALE, "one is running");
	cr_expect_eq(scrub_once(&mc, 1, round - 1, 0), ERR_STALE);
	cr_expect_eq(scrub_at(&mc, 1).round, round);
	expect_same(&mc, round_of(&mc, 3));
	cr_expect_eq(scrub_once(&mc, 1, round, 0), ERR_STALE, "it is over");
	end(&mc);
}

Test(scrub, goes_on_behind_a_death_from_the_same_row)
{
	struct scrub before;
	struct mc mc;

	begin(&mc, 2);
	cr_assert_eq(scrub_once(&mc, 0, 0, 5), ERR_NONE);
	before = scrub_at(&mc, 0);
	cr_assert(before.round != 0 && before.more);
	rc_node_crash(&mc.rc->nodes[0], DISK_SIM_DROP);
	mc_bury(&mc, 0);
	rc_node_start(&mc.rc->nodes[0]);
	mc_run(&mc, SOON_MS);
	cr_expect_eq(scrub_at(&mc, 0).round, before.round);
	cr_expect_eq(scrub_at(&mc, 0).state.hash, before.state.hash);
	expect_same(&mc, round_of(&mc, 5));
	end(&mc);
}

/* Also where the round would need another command for that row. */
Test(scrub, a_row_that_others_have_not_shows)
{
	for (uint32_t rows = 1; rows < 12; rows += 3) {
		for (unsigned odd = 0; odd < 2; odd++) {
			struct mc mc;

			begin(&mc, 3);
			alter(&mc, odd);
			(void)round_of(&mc, rows);
			cr_expect_eq(scrub_at(&mc, odd).last.index,
				     scrub_at(&mc, 2).last.index);
			cr_expect_neq(scrub_at(&mc, odd).last.hash,
				      scrub_at(&mc, 2).last.hash);
			cr_expect_eq(scrub_at(&mc, 1 - odd).last.hash,
				     scrub_at(&mc, 2).last.hash);
			end(&mc);
		}
	}
}

Test(scrub, a_leader_takes_no_command_that_is_too_long)
{
	struct mc mc;

	begin(&mc, 4);
	cr_expect_eq(scrub_once(&mc, 0, 0, COMMAND_ROWS_MAX + 1), ERR_LIMIT);
	cr_expect_eq(scrub_at(&mc, 0).round, 0);
	end(&mc);
}
