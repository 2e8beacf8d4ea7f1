/*
 * Start counts: a replica proposes under the node's, unless the group knows it
 * from another life; nothing is proposed before that is settled. A node is one
 * life, however many replicas of the group it has had.
 */
#include <criterion/criterion.h>

#include "base/mem.h"
#include "../node_bench.h"
#include "raft/replica/requests/remote.h"
#include "raft/replica/replica.h"

static uint32_t slots_taken(struct node *node)
{
	struct replica_status status;

	replica_get_status(node->replica, &status);
	return status.slots_taken;
}

Test(starts, a_start_count_of_another_life_is_raised)
{
	struct node *node = node_new_serving(36);

	node_stop(node);
	node_start(node);
	node_serve(node);
	node_stop(node);
	node->options.start_count = 0; /* restored from a backup */
	node_start(node);
	node_serve(node);
	cr_expect_eq(node->raise_to, 3);
	cr_expect_eq(replica_incarnation(node->replica), 1);
	replica_raised(node->replica, node->raise_to);
	cr_expect_eq(replica_incarnation(node->replica), 3);
	node_drain(node);
	cr_expect_eq(node_do(node, KIND_DO, "x"), ERR_NONE);
	node_free(node);
}

/* Its slots begin at turn 1: it must not get the answers of the one before. */
Test(starts, a_replica_that_is_opened_again_is_another_life)
{
	struct node *node = node_new_serving(38);

	cr_expect_eq(node_do(node, KIND_DO, "first"), ERR_NONE);
	node_stop(node);
	node->options.start_count--; /* in the same process */
	node_start(node);
	node_serve(node);
	cr_expect_eq(node->raise_to, 2);
	replica_raised(node->replica, node->raise_to);
	node_drain(node);
	cr_expect_eq(node_do(node, KIND_DO, "second"), ERR_NONE);
	cr_expect_eq(node_effects(node, "first"), 1);
	cr_expect_eq(node_effects(node, "second"), 1);
	node_free(node);
}

Test(starts, nothing_is_proposed_before_the_start_is_registered)
{
	struct node *node = node_new_serving(37);
	struct ask ask;

	node_stop(node);
	node->options.start_count = 0;
	node_start(node);
	node_serve(node);
	ask_init(&ask, node, KIND_DO, "x");
	ask_propose(&ask, node);
	node_drain(node);
	cr_expect_eq(ask.answers, 0);
	cr_expect_eq(slots_taken(node), 0);
	replica_raised(node->replica, node->raise_to);
	node_drain(node);
	cr_expect_eq(ask.answers, 1);
	cr_expect_eq(ask.err, ERR_NONE);
	proposal_fini(&ask.proposal);
	node_free(node);
}

/* ---- the node's proposer, and who carries it ---- */

struct life {
	struct node *node;
	struct remote *remote;
	unsigned raised;
	unsigned fenced;
};

static void life_raise(void *arg, struct remote *remote, uint32_t at_least)
{
	struct life *life = arg;

	(void)remote;
	(void)at_least;
	life->raised++;
}

static void life_fenced(void *arg, struct remote *remote)
{
	struct life *life = arg;

	(void)remote;
	life->fenced++;
}

/* Its replicas use the proposer of a remote group, which reaches nobody. */
static struct life *life_new(uint64_t seed)
{
	struct life *life = mem_zalloc(1, sizeof(*life));
	struct node *node = node_new(seed);
	const struct remote_options options = {
		.group = NODE_GROUP,
		.node = NODE_ID,
		.start_count = 1,
		.boot = 77,
		.log_loop = &node->queue.executor,
		.timers = &node->timers,
		.clock = &node->clock.clock,
		.hooks = {
			.arg = life,
			.raise = life_raise,
			.fenced = life_fenced,
		},
	};

	life->node = node;
	life->remote = remote_open(&options);
	node->options.proposer = remote_proposer(life->remote);
	return life;
}

static void life_free(struct life *life)
{
	node_stop(life->node); /* the replica goes before its proposer */
	remote_close(&life->remote);
	node_free(life->node);
	mem_free(life);
}

static void expect_one_life(const struct life *life)
{
	cr_expect_eq(life->raised, 0);
	cr_expect_eq(life->fenced, 0);
	cr_expect_eq(life->node->raise_to, 0);
}

Test(starts, what_a_node_has_begun_goes_on_by_the_replica_that_comes)
{
	struct life *life = life_new(39);
	struct node *node = life->node;
	struct ask ask;

	ask_init(&ask, node, KIND_DO, "x");
	proposer_propose(remote_proposer(life->remote), &ask.proposal,
			 ask_done);
	node_start(node);
	node_serve(node);
	cr_expect_eq(ask.answers, 0);
	replica_carry(node->replica);
	node_drain(node);
	cr_expect_eq(ask.answers, 1);
	cr_expect_eq(ask.err, ERR_NONE);
	cr_expect_eq(node_effects(node, "x"), 1);
	expect_one_life(life);
	proposal_fini(&ask.proposal);
	life_free(life);
}

Test(starts, a_second_replica_of_the_same_life_takes_no_start_count)
{
	struct life *life = life_new(40);
	struct node *node = life->node;
	struct ask ask;

	node_start(node);
	replica_carry(node->replica);
	node_serve(node);
	cr_expect_eq(node_do(node, KIND_DO, "first"), ERR_NONE);
	remote_carry(life->remote);
	ask_init(&ask, node, KIND_DO, "between");
	ask_propose(&ask, node);
	node_drain(node);
	cr_expect_eq(ask.answers, 0);
	node_stop(node);
	node_start(node);
	replica_carry(node->replica);
	node_serve(node);
	cr_expect_eq(ask.answers, 1);
	cr_expect_eq(ask.err, ERR_NONE);
	cr_expect_eq(node_do(node, KIND_DO, "second"), ERR_NONE);
	cr_expect_eq(node_effects(node, "first"), 1);
	cr_expect_eq(node_effects(node, "between"), 1);
	cr_expect_eq(node_effects(node, "second"), 1);
	expect_one_life(life);
	proposal_fini(&ask.proposal);
	life_free(life);
}

/*
 * One that is new, or is being brought up, hears of no leader: the node's
 * commands go another way, and must not be refused because of it.
 */
Test(starts, only_who_carries_proposals_finds_that_nobody_leads)
{
	struct life *life = life_new(41);
	struct node *node = life->node;

	node->options.bootstrap = false;
	node_start(node);
	node_wait(node, 2 * REPLICA_READ_MS);
	cr_expect_not(replica_is_leaderless(node->replica));
	replica_carry(node->replica);
	node_wait(node, 100);
	cr_expect(replica_is_leaderless(node->replica));
	remote_carry(life->remote);
	node_wait(node, 100);
	cr_expect_not(replica_is_leaderless(node->replica));
	life_free(life);
}
