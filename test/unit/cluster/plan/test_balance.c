/*
 * Properties of the balancer and the planner together, in generated clusters of
 * up to 128 nodes. Their steps are applied directly to the plan_cluster.
 */
#include <criterion/criterion.h>

#include "base/random.h"
#include "cluster/plan/balance/balance.h"
#include "cluster/plan/overview.h"
#include "cluster/plan/plan_move.h"
#include "cluster/plan/zone_safety.h"
#include "../../../support/drivers.h"

#define NODES_MAX 128
#define GROUPS_MAX 513
#define ZONES_MAX 5
#define GIB (1ull << 30)
#define ROUNDS_MAX 20000

static struct site {
	struct plan_cluster cluster;
	struct plan_member members[NODES_MAX];
	struct plan_group groups[GROUPS_MAX];
	struct arena arena;
	struct random_seeded random;
	uint64_t seed;
	uint32_t incarnation;
	bool is_rough;                 /* steps get lost, nodes fail */
	unsigned survived[GROUPS_MAX]; /* bits of zones */
	bool is_off;                   /* no move begins */
	uint64_t copied;
} site;

static void site_close(void)
{
	arena_fini(&site.arena);
}

TestSuite(balance, .fini = site_close);

static unsigned draw(unsigned min, unsigned max)
{
	return (unsigned)random_range(&site.random.random, min, max);
}

/* ---- building ---- */

static struct plan_replica *add_replica(struct plan_group *group, uint32_t node,
					enum plan_vote vote)
{
	struct plan_replica *replica = plan_replica_get(
		group, directory_raft_id(node, ++site.incarnation),
		&site.arena);

	replica->recorded = replica->open = true;
	replica->applied_index = replica->frontier = 1;
	replica->vote = vote;
	replica->role = vote == PLAN_VOTE_VOTER ? DIRECTORY_REPLICA_VOTER
						: DIRECTORY_REPLICA_STANDBY;
	replica->state = vote == PLAN_VOTE_NONE ? DIRECTORY_REPLICA_JOINING
						: DIRECTORY_REPLICA_SERVING;
	if (group->leader == 0)
		group->leader = replica->raft_id;
	return replica;
}

/* Its voters are any of the first `nodes`. */
static void add_group(unsigned voters, unsigned nodes, uint64_t bytes)
{
	struct plan_group *group = &site.groups[site.cluster.group_count];

	*group = (struct plan_group){
		.group = site.cluster.group_count++,
		.recorded = true,
		.wanted = (uint8_t)voters,
		.bytes = bytes,
		.last_index = 1,
		.config_index = 1,
		.config_committed = true,
	};
	while (group->replica_count < voters) {
		uint32_t node = draw(1, nodes);

		if (!plan_has_replica(group, node))
			add_replica(group, node, PLAN_VOTE_VOTER);
	}
}

static void site_open(uint64_t seed)
{
	site_close();
	memset(&site, 0, sizeof(site));
	site.seed = seed;
	random_seeded_init(&site.random, seed);
	site.cluster.members = site.members;
	site.cluster.groups = site.groups;
	plan_limits_init(&site.cluster.limits);
	site.cluster.limits.groups_each = 0;
	/* Unlike a move, the replacement of a dead master takes any zone. */
	site.cluster.limits.master_silent_ms = PLAN_NEVER;
	add_group(0, 0, 0);
}

static struct plan_member *add_node(unsigned zone, bool votes)
{
	struct plan_member *member = &site.members[site.cluster.member_count++];

	*member = (struct plan_member){
		.node = site.cluster.member_count,
		.name = SLICE_LIT("n"),
		.roles = DIRECTORY_ROLE_MASTER | DIRECTORY_ROLE_FRONTEND |
			 DIRECTORY_ROLE_BACKEND,
		.zone = slice_of(&"abcde"[zone], 1),
		.weight = 1,
		.state = DIRECTORY_MEMBER_ACTIVE,
	};
	add_replica(site.groups, member->node,
		    votes ? PLAN_VOTE_VOTER : PLAN_VOTE_STANDBY);
	return member;
}

/* A node for each letter, and twelve groups of 100 GiB on the first three. */
static void given(const char *zones)
{
	site_open(1);
	for (unsigned i = 0; zones[i]; i++)
		add_node((unsigned)(zones[i] - 'a'),
			 i < plan_voters_of((unsigned)strlen(zones)));
	for (unsigned i = 0; i < 12; i++)
		add_group(3, 3, 100 * GIB);
}

/* ---- measuring ---- */

static unsigned zone_of(uint64_t raft_id)
{
	return site.members[(raft_id >> 32) - 1].zone.data[0] - (unsigned)'a';
}

/* ZONES_MAX: in all zones. */
static unsigned voters_in(const struct plan_group *group, unsigned zone)
{
	unsigned count = 0;

	for (unsigned i = 0; i < group->replica_count; i++)
		count += group->replicas[i].vote == PLAN_VOTE_VOTER &&
			 (zone == ZONES_MAX ||
			  zone_of(group->replicas[i].raft_id) == zone);
	return count;
}

static unsigned zones_survived(const struct plan_group *group)
{
	unsigned voters = voters_in(group, ZONES_MAX);
	unsigned bits = 0;

	for (unsigned zone = 0; zone < ZONES_MAX; zone++)
		if (2 * voters_in(group, zone) < voters)
			bits |= 1u << zone;
	return bits;
}

static bool survives_any_zone(void)
{
	for (unsigned i = 0; i < site.cluster.group_count; i++)
		if (zones_survived(&site.groups[i]) != (1u << ZONES_MAX) - 1)
			return false;
	return true;
}

static uint64_t bytes_on(uint32_t node)
{
	uint64_t bytes = 0;

	for (unsigned i = 1; i < site.cluster.group_count; i++)
		if (plan_recorded_at(&site.groups[i], node))
			bytes += site.groups[i].bytes;
	return bytes;
}

/*
 * Between two rounds a group survives what it once did, unless a swap was
 * interrupted and has left it with a fourth voter.
 */
static void check_safety(const struct plan_group *group)
{
	unsigned voters = voters_in(group, ZONES_MAX);
	unsigned now = zones_survived(group);
	unsigned lost = site.survived[group->group] & ~now;

	cr_assert_geq(voters, group->group ? group->wanted : 3, "seed %lu",
		      site.seed);
	if (lost == 0) {
		/* A swap that is not recorded yet may still be undone. */
		if (plan_count_recorded(group, DIRECTORY_REPLICA_VOTER) ==
		    voters)
			site.survived[group->group] = now;
		return;
	}
	cr_assert(voters % 2 == 0 && (lost & (lost - 1)) == 0,
		  "seed %lu, group %u", site.seed, group->group);
	cr_assert(site.is_rough, "seed %lu", site.seed);
}

/* Whenever status says that a zone may fail, every group can do without it. */
static void check_status(struct arena *arena)
{
	struct zone_safety safety = zone_safety_of(&site.cluster, arena);

	for (unsigned z = 0; z < safety.count; z++) {
		for (unsigned i = 0;
		     safety.zones[z].may_fail && i < site.cluster.group_count;
		     i++) {
			const struct plan_group *group = &site.groups[i];
			unsigned left = 0;

			for (unsigned j = 0; j < group->replica_count; j++) {
				const struct plan_member *member =
					&site.members[group->replicas[j].node -
						      1];

				left += group->replicas[j].vote ==
						PLAN_VOTE_VOTER &&
					member->silent_ms == 0 &&
					!slice_eq(member->zone,
						  safety.zones[z].zone);
			}
			cr_assert_gt(2 * left, voters_in(group, ZONES_MAX));
		}
	}
}

/* ---- running ---- */

static void carry_out(struct plan_group *group, const struct plan_step *step)
{
	struct plan_member *member = &site.members[step->node - 1];
	struct plan_replica *replica =
		step->kind == PLAN_RECORD_ADD
			? add_replica(group, step->node, PLAN_VOTE_NONE)
			: plan_replica_get(group, step->raft_id, &site.arena);

	switch ((int)step->kind) {
	case PLAN_RECORD_ADD:
		site.copied += group->bytes;
		member->used_bytes += member->has_disk ? group->bytes : 0;
		member->free_bytes -= member->has_disk ? group->bytes : 0;
		break;
	case PLAN_RECORD_SERVE:
		replica->state = DIRECTORY_REPLICA_SERVING;
		break;
	case PLAN_RECORD_ROLE:
		replica->role = step->role;
		break;
	case PLAN_RECORD_DROP:
		replica->recorded = false;
		member->used_bytes -= member->has_disk ? group->bytes : 0;
		member->free_bytes += member->has_disk ? group->bytes : 0;
		break;
	case PLAN_TRANSFER:
		group->leader = step->raft_id;
		break;
	default:
		cr_assert_neq(step->raft_id, group->leader, "%s", step->why);
		replica->vote = step->kind == PLAN_RAFT_ADD ? PLAN_VOTE_SPARE
							    : step->vote;
	}
	/* The leader may fail between the two changes of a swap. */
	if (step->replaces && (!site.is_rough || draw(0, 2) > 0)) {
		cr_assert_neq(step->replaces, group->leader);
		plan_replica_get(group, step->replaces, &site.arena)->vote =
			PLAN_VOTE_STANDBY;
	}
}

static unsigned begin_moves(struct arena *arena)
{
	unsigned of_node[NODES_MAX + 1] = { 0 };
	struct balance plan;
	unsigned count;

	site.cluster.three_voters =
		plan_wants_three_voters(&site.cluster, !site.is_off);
	if (site.is_off)
		return 0;
	balance_plan(&site.cluster, arena, &plan);
	count = balance_choose(&site.cluster, &plan, BALANCE_EVEN, arena);
	cr_assert_leq(plan.under_way + count, BALANCE_MOVES_MAX);
	cr_assert(site.is_rough || plan.count == 0 ||
		  plan.under_way + count > 0);
	for (unsigned i = 0; i < plan.count; i++) {
		const struct balance_move *move = &plan.moves[i];
		struct plan_group *group = &site.groups[move->group];

		if (!move->begins && i >= plan.under_way)
			continue;
		group->move_from = move->raft_id;
		group->move_to = move->to;
		cr_assert(plan_move_is_valid(&site.cluster, group));
		if (move->vote_only)
			continue;
		cr_assert(++of_node[move->from] <= BALANCE_NODE_MOVES_MAX);
		cr_assert(++of_node[move->to] <= BALANCE_NODE_MOVES_MAX);
	}
	return count;
}

/* False: nothing was left to do. */
static bool run_round(void)
{
	struct arena arena = { 0 };
	unsigned changes = 0;
	unsigned transfers = 0;
	struct plan plan;

	plan_make(&site.cluster, &plan, &arena);
	for (unsigned i = 0; i < plan.count; i++) {
		const struct plan_step *step = &plan.steps[i];
		struct plan_group *group = &site.groups[step->group];

		check_safety(group);
		if (group->move_from &&
		    !plan_move_is_valid(&site.cluster, group))
			group->move_from = group->move_to = 0;
		if (step->kind == PLAN_NOTHING)
			continue;
		changes++;
		transfers += step->kind == PLAN_TRANSFER;
		if (!site.is_rough || draw(0, 2) > 0)
			carry_out(group, step);
	}
	if (site.is_rough)
		check_status(&arena);
	if (site.is_rough ? balance_is_settled(&site.cluster, &arena)
			  : changes == transfers)
		changes += begin_moves(&arena);
	arena_fini(&arena);
	return changes > 0;
}

static void settle(void)
{
	for (unsigned round = 0; run_round(); round++)
		cr_assert_lt(round, ROUNDS_MAX, "seed %lu: no rest", site.seed);
	for (unsigned i = 1; i < site.cluster.group_count; i++)
		cr_assert_eq(voters_in(&site.groups[i], ZONES_MAX),
			     site.groups[i].wanted);
}

/* ---- generated clusters ---- */

/* All mail is on some of the nodes, whatever their zones. */
static void generate(unsigned nodes, unsigned zones, unsigned groups)
{
	unsigned old = draw(5, nodes);
	unsigned weight_max = draw(1, 3);
	unsigned fives = draw(0, 1);

	for (unsigned i = 0; i < nodes; i++)
		add_node(i * zones / nodes, i < 5)->weight =
			draw(1, weight_max);
	for (unsigned i = 0; i < groups; i++)
		add_group(3 + 2 * draw(0, fives), old, draw(20, 200) * GIB);
}

/* With three zones, a group must give up what one has beyond a minority. */
static uint64_t bytes_for_zones(void)
{
	uint64_t bytes = 0;

	for (unsigned i = 1; i < site.cluster.group_count; i++) {
		const struct plan_group *group = &site.groups[i];

		for (unsigned zone = 0; zone < ZONES_MAX; zone++)
			if (2 * voters_in(group, zone) > group->wanted)
				bytes +=
					group->bytes * (voters_in(group, zone) -
							group->wanted / 2u);
	}
	return bytes;
}

/* Two nodes of a zone differ by little more than the largest group. */
static void check_even(const uint64_t *bytes)
{
	for (unsigned i = 0; i < site.cluster.member_count; i++) {
		for (unsigned j = 0; j < site.cluster.member_count; j++) {
			const struct plan_member *a = &site.members[i];
			const struct plan_member *b = &site.members[j];

			if (slice_eq(a->zone, b->zone) &&
			    a->weight >= b->weight)
				cr_assert_leq(
					bytes[i] / a->weight,
					(bytes[j] / b->weight + 200 * GIB) *
						106 / 100,
					"seed %lu", site.seed);
		}
	}
}

static void check_generated(unsigned nodes, unsigned zones, unsigned groups)
{
	uint64_t bytes[NODES_MAX] = { 0 };
	uint64_t for_disks = 0;
	uint64_t for_zones;
	uint64_t necessary;

	generate(nodes, zones, groups);
	for_zones = bytes_for_zones();
	for (unsigned i = 0; i < nodes; i++)
		bytes[i] = bytes_on(i + 1);
	settle();
	for_zones -= bytes_for_zones();
	for (unsigned i = 0; i < nodes; i++) {
		uint64_t now = bytes_on(i + 1);

		for_disks += now > bytes[i] ? now - bytes[i] : 0;
		bytes[i] = now;
	}
	necessary = for_zones > for_disks ? for_zones : for_disks;
	cr_log_info("seed %lu: copied %lu GiB, necessary %lu GiB", site.seed,
		    (uint64_t)(site.copied / GIB), (uint64_t)(necessary / GIB));
	cr_assert_leq(site.copied, 2 * necessary, "seed %lu", site.seed);
	cr_assert(zones < 3 || survives_any_zone(), "seed %lu", site.seed);
	check_even(bytes);
}

Test(balance, clusters_come_to_rest_safely_and_copy_little)
{
	for (uint64_t seed = 1; seed <= 40; seed++) {
		unsigned nodes;

		site_open(seed);
		nodes = draw(6, 24);
		check_generated(nodes, draw(1, ZONES_MAX), 4 * nodes);
	}
}

Test(balance, so_does_a_cluster_of_128_nodes)
{
	site_open(128);
	check_generated(NODES_MAX, 3, 2 * NODES_MAX);
}

Test(balance, failures_and_cancelled_moves_lower_no_safety)
{
	static const uint64_t silences_ms[] = { 0, 0, 10000, 360000 };

	for (uint64_t seed = 1; seed <= 20; seed++) {
		struct plan_member *down = site.members;

		site_open(seed);
		generate(9, 3, 18);
		site.is_rough = true;
		for (unsigned round = 0; round < 150; round++) {
			struct plan_group *any = &site.groups[draw(0, 18)];

			if (draw(0, 5) == 0) {
				down->silent_ms = 0;
				down = &site.members[draw(0, 8)];
				down->silent_ms = silences_ms[draw(0, 3)];
				if (!plan_move_is_decided(any))
					any->move_from = 0;
			}
			run_round();
		}
		down->silent_ms = 0;
		settle();
		cr_assert(survives_any_zone(), "seed %lu", seed);
	}
}

/* ---- single cases ---- */

Test(balance, three_nodes_grow_to_nine_and_small_changes_move_nothing)
{
	given("aaabbbccc");
	settle();
	cr_assert(survives_any_zone());
	for (uint32_t node = 1; node <= 9; node++)
		cr_assert_eq(bytes_on(node), 400 * GIB);
	for (unsigned i = 1; i <= 12; i++)
		site.groups[i].bytes += draw(0, 10) * GIB;
	settle();
	cr_assert_eq(site.copied, 2400 * GIB);
}

Test(balance, the_directory_has_three_voters_if_five_would_not_survive_a_zone)
{
	given("aaaabc");
	settle();
	cr_assert(survives_any_zone());
	cr_assert_eq(voters_in(site.groups, ZONES_MAX), 3);
	add_node(1, false);
	site.is_rough = true;
	settle();
	cr_assert(survives_any_zone());
	cr_assert_eq(voters_in(site.groups, ZONES_MAX), 5);
}

Test(balance, free_space_comes_before_weight)
{
	given("aaaaa");
	site.members[0].weight = 10;
	site.members[0].used_bytes = 1200 * GIB;
	site.members[0].free_bytes = 50 * GIB;
	site.members[4].free_bytes = 300 * GIB;
	site.members[0].has_disk = site.members[4].has_disk = true;
	settle();
	cr_assert_eq(bytes_on(1), 1100 * GIB);
	cr_assert_eq(bytes_on(5), 200 * GIB);
}

Test(balance, leaders_are_even_within_the_preferred_zone)
{
	unsigned on_last = 0;

	given("abcdd");
	site.cluster.leader_zone = SLICE_LIT("d");
	settle();
	for (unsigned i = 0; i <= 12; i++) {
		cr_assert_eq(zone_of(site.groups[i].leader), 3);
		on_last += i > 0 && site.groups[i].leader >> 32 == 5;
	}
	cr_assert_eq(on_last, 6);
}

Test(balance, a_witness_is_the_third_zone_until_a_full_node_is)
{
	given("aabbc");
	site.members[4].roles |= DIRECTORY_ROLE_WITNESS;
	settle();
	cr_assert(survives_any_zone());
	add_node(2, false);
	settle();
	cr_assert_eq(bytes_on(5), 0);
}

Test(balance, votes_move_to_the_witness_in_the_third_zone)
{
	given("abbc");
	site.members[2].roles |= DIRECTORY_ROLE_WITNESS;
	site.members[3].roles |= DIRECTORY_ROLE_WITNESS;
	settle();
	cr_assert(survives_any_zone());
	cr_assert_eq(bytes_on(3), 0);
}

/* ---- failures at the worst time ---- */

/* One group on nodes 1 to 3, and a free node 4 in the zone of node 1. */
static struct plan_group *given_one_group(void)
{
	given("abca");
	site.cluster.group_count = 2;
	site.is_off = site.is_rough = true;
	site.groups[1].leader = plan_recorded_at(&site.groups[1], 2)->raft_id;
	return &site.groups[1];
}

static void run_until_node_1_is_demoted(const struct plan_group *group)
{
	while (plan_recorded_at(group, 1)->vote == PLAN_VOTE_VOTER ||
	       plan_is_recorded_voter(plan_recorded_at(group, 1)))
		cr_assert(run_round());
}

static struct plan_group *given_a_move_before_its_last_step(void)
{
	struct plan_group *group = given_one_group();

	group->move_from = plan_recorded_at(group, 1)->raft_id;
	group->move_to = 4;
	run_until_node_1_is_demoted(group);
	return group;
}

static void check_node_1_stays_while_down(uint32_t node)
{
	site.members[node - 1].silent_ms = 301000;
	settle();
	cr_assert_gt(bytes_on(1), 0);
	site.members[node - 1].silent_ms = 0;
	settle();
	cr_assert_eq(bytes_on(1), 0);
}

Test(balance, the_source_stays_while_the_target_is_down)
{
	given_a_move_before_its_last_step();
	check_node_1_stays_while_down(4);
}

Test(balance, the_source_stays_while_the_target_is_full_and_a_voter_is_down)
{
	given_a_move_before_its_last_step()->replicas[3].full = true;
	check_node_1_stays_while_down(3);
}

Test(balance, the_source_votes_again_if_the_target_never_returns)
{
	const struct plan_group *group = given_a_move_before_its_last_step();

	site.members[3].silent_ms = 301000;
	settle();
	site.members[3].silent_ms = 7200000;
	settle();
	cr_assert_eq(plan_recorded_at(group, 1)->vote, PLAN_VOTE_VOTER);
	cr_assert_eq(site.copied, group->bytes);
}

Test(balance, a_draining_node_does_not_leave_one_copy_beside_a_witness)
{
	const struct plan_group *group = given_one_group();

	site.members[2].roles |= DIRECTORY_ROLE_WITNESS;
	site.members[0].state = DIRECTORY_MEMBER_DRAINING;
	run_until_node_1_is_demoted(group);
	check_node_1_stays_while_down(4);
}

Test(balance, the_directory_returns_to_five_voters_while_placement_is_off)
{
	given("aaabc");
	site.is_off = site.is_rough = true;
	settle();
	site.groups[0].replicas[1].role = DIRECTORY_REPLICA_STANDBY;
	site.groups[0].replicas[1].vote = PLAN_VOTE_STANDBY;
	settle();
	cr_assert_eq(voters_in(site.groups, ZONES_MAX), 5);
}

Test(balance, no_node_may_fail_while_only_one_voter_is_a_full_node)
{
	const struct plan plan = { 0 };

	given_one_group();
	site.members[2].roles |= DIRECTORY_ROLE_WITNESS;
	cr_assert_eq(overview_health_of(&site.cluster, &plan).may_fail, 1);
	site.members[0].roles |= DIRECTORY_ROLE_WITNESS;
	cr_assert_eq(overview_health_of(&site.cluster, &plan).may_fail, 0);
}
