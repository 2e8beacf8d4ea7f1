/*
 * The rules of balancing (layout.h). A move for even load lowers the sum of
 * load^2 / weight over all nodes, so such moves come to an end.
 */
#include "cluster/plan/balance/layout.h"

#include "base/panic.h"
#include "cluster/plan/plan_move.h"

#define EMPTY_GROUP_BYTES (1024.0 * 1024)

/* A group is almost empty below this part of the mean size. */
#define ALMOST_EMPTY (1.0 / 16)

/* A source must be this much fuller, so that daily growth moves nothing. */
#define UNEVEN 1.05

static double size_of(const struct plan_group *group)
{
	return group->group == 0 ? 0 : (double)group->bytes + EMPTY_GROUP_BYTES;
}

static struct layout_node *node_of(const struct layout *layout, uint32_t node)
{
	const struct plan_member *member =
		plan_member_find(layout->cluster, node);

	return member ? &layout->nodes[member - layout->cluster->members]
		      : NULL;
}

/* ---- the state before the moves ---- */

static void init_node(struct layout *layout, unsigned at)
{
	const struct plan_member *members = layout->cluster->members;
	struct layout_node *node = &layout->nodes[at];

	node->member = &members[at];
	node->is_preferred = plan_is_preferred(layout->cluster, node->member);
	while (!slice_eq(members[node->zone].zone, node->member->zone))
		node->zone++;
}

static void init_replicas(struct layout *layout, struct layout_group *one)
{
	const struct plan_group *group = one->group;
	const struct plan_work work = { .cluster = layout->cluster,
					.group = group };
	bool is_moving = plan_move_is_valid(layout->cluster, group);
	bool is_settled = true;
	unsigned replicas = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		struct layout_node *node = node_of(layout, replica->node);

		if (!node || !replica->recorded ||
		    (is_moving && replica->node == group->move_to))
			continue;
		replicas++;
		node->load[one->measure] += one->load;
		node->stored += size_of(group);
		if (!plan_is_recorded_voter(replica) &&
		    !(is_moving && replica->raft_id == group->move_from))
			continue;
		if (plan_fitness(&work, replica) != PLAN_FINE ||
		    one->voter_count == LAYOUT_VOTERS_MAX)
			is_settled = false;
		else
			one->voters[one->voter_count++] =
				(struct layout_voter){ node, replica->raft_id };
	}
	one->vote_only = group->group == 0 || replicas < group->wanted;
	if (!is_settled || one->voter_count % 2 == 0 ||
	    (!one->vote_only &&
	     (replicas != group->wanted || replicas != one->voter_count)))
		one->voter_count = 0;
}

void layout_init(struct layout *layout, const struct plan_cluster *cluster,
		 struct arena *arena)
{
	double mean = 0;

	layout->cluster = cluster;
	layout->nodes = arena_zalloc(arena, cluster->member_count + 1,
				     sizeof(*layout->nodes));
	layout->groups = arena_zalloc(arena, cluster->group_count + 1,
				      sizeof(*layout->groups));
	for (unsigned i = 0; i < cluster->member_count; i++)
		init_node(layout, i);
	for (unsigned i = 0; i < cluster->group_count; i++)
		mean += size_of(&cluster->groups[i]) / cluster->group_count;
	for (unsigned i = 0; i < cluster->group_count; i++) {
		struct layout_group *one = &layout->groups[i];

		one->group = &cluster->groups[i];
		one->load = size_of(one->group);
		if (one->group->group != 0 && one->load < mean * ALMOST_EMPTY) {
			one->measure = LAYOUT_BY_NUMBER;
			one->load = 1;
		}
		init_replicas(layout, one);
	}
}

struct layout_move layout_find(const struct layout *layout, uint32_t group,
			       uint64_t raft_id, uint32_t to)
{
	const struct plan_cluster *cluster = layout->cluster;
	struct layout_move move = {
		.group = &layout->groups[plan_group_find(cluster, group) -
					 cluster->groups],
		.to = node_of(layout, to),
	};

	for (unsigned i = 0; i < move.group->voter_count; i++)
		if (move.group->voters[i].raft_id == raft_id)
			move.voter = &move.group->voters[i];
	MUST(move.voter);
	return move;
}

/* ---- disk space ---- */

static bool keeps_free(const struct plan_member *member, double bytes,
		       unsigned percent)
{
	double disk = (double)member->used_bytes + (double)member->free_bytes;

	return !member->has_disk ||
	       (double)member->free_bytes - bytes >= disk * percent / 100;
}

bool balance_has_space(const struct plan_member *member, double bytes)
{
	return keeps_free(member, bytes, BALANCE_KEEP_PERCENT);
}

/* A group's size leaves out deleted mail, which the source's disk includes. */
static double space_of(const struct layout_move *move)
{
	const struct layout_node *from = move->voter->node;
	double factor = (double)from->member->used_bytes / from->stored;

	return size_of(move->group->group) * (factor > 1 ? factor : 1);
}

/* ---- one move ---- */

/* The group's voters before the move. */
struct census {
	unsigned in_source; /* zone */
	unsigned in_target;
	unsigned zones;
	unsigned preferred;
	bool has_witness; /* other than the one that moves */
	bool has_target;
};

static struct census census_of(const struct layout_move *move)
{
	const struct layout_voter *voters = move->group->voters;
	struct census census = { 0 };

	for (unsigned i = 0; i < move->group->voter_count; i++) {
		const struct layout_node *node = voters[i].node;
		unsigned first = 0;

		while (voters[first].node->zone != node->zone)
			first++;
		census.zones += first == i;
		census.in_source += node->zone == move->voter->node->zone;
		census.in_target += move->to && node->zone == move->to->zone;
		census.preferred += node->is_preferred;
		census.has_witness |= node != move->voter->node &&
				      plan_is_witness(node->member);
		census.has_target |= node == move->to;
	}
	return census;
}

static bool can_take(const struct layout *layout,
		     const struct layout_move *move)
{
	const struct plan_work work = { .cluster = layout->cluster,
					.group = move->group->group };
	const struct plan_member *member = move->to->member;
	const struct plan_replica *replica =
		plan_recorded_at(work.group, member->node);

	if (plan_fitness_of_member(&work, member) != PLAN_FINE)
		return false;
	if (move->group->vote_only)
		return replica && !plan_is_recorded_voter(replica);
	return !replica &&
	       (plan_is_witness(member) ||
		balance_has_space(member, move->to->gained + space_of(move)));
}

/* A node's load for its weight, when `part` of the group has come or gone. */
static double level_of(const struct layout_node *node,
		       const struct layout_group *group, double part)
{
	return (node->load[group->measure] + part * group->load) /
	       layout_weight(node);
}

static enum balance_reason reason_of(const struct layout_move *move,
				     const struct census *census)
{
	const struct layout_group *group = move->group;
	const struct layout_node *from = move->voter->node;
	unsigned majority = group->voter_count / 2 + 1;
	bool spreads =
		from->zone != move->to->zone && census->in_source >= majority;

	if (plan_is_witness(move->to->member))
		return spreads && census->in_source == majority &&
				       !census->has_witness
			       ? BALANCE_ZONE_BY_WITNESS
			       : BALANCE_NO_REASON;
	if (spreads)
		return BALANCE_ZONE;
	if (plan_is_witness(from->member))
		return BALANCE_WITNESS;
	if (!group->vote_only &&
	    !keeps_free(from->member, from->gained, BALANCE_SHED_PERCENT))
		return BALANCE_SPACE;
	if (census->preferred == 0 && move->to->is_preferred)
		return BALANCE_LEADER_ZONE;
	if (group->vote_only || (census->preferred == 1 && from->is_preferred &&
				 !move->to->is_preferred))
		return BALANCE_NO_REASON;
	return level_of(from, group, -0.5) >
			       UNEVEN * level_of(move->to, group, 0.5)
		       ? BALANCE_EVEN
		       : BALANCE_NO_REASON;
}

enum balance_reason layout_judge(const struct layout *layout,
				 const struct layout_move *move)
{
	struct census census = census_of(move);
	enum balance_reason reason;

	if (move->voter->raft_id == 0 || census.has_target)
		return BALANCE_NO_REASON;
	if (!move->to)
		return move->group->group->group == 0 && census.zones == 3 &&
				       census.in_source == 3 &&
				       plan_directory_prefers_three(
					       layout->cluster)
			       ? BALANCE_ZONE
			       : BALANCE_NO_REASON;
	if (move->voter->node->zone != move->to->zone &&
	    !plan_move_keeps_zones(move->group->voter_count, census.in_source,
				   census.in_target))
		return BALANCE_NO_REASON;
	reason = reason_of(move, &census);
	return reason != BALANCE_NO_REASON && can_take(layout, move)
		       ? reason
		       : BALANCE_NO_REASON;
}

double layout_gain(const struct layout_move *move)
{
	if (move->group->vote_only)
		return 0;
	return move->group->load *
	       (level_of(move->voter->node, move->group, -0.5) -
		level_of(move->to, move->group, 0.5));
}

void layout_apply(const struct layout_move *move)
{
	struct layout_group *group = move->group;
	struct layout_node *from = move->voter->node;

	group->has_moved = true;
	if (!move->to) {
		group->voter_count = 0;
		return;
	}
	if (!group->vote_only) {
		from->load[group->measure] -= group->load;
		from->gained -= space_of(move);
		from->moves++;
		move->to->load[group->measure] += group->load;
		move->to->gained += space_of(move);
		move->to->moves++;
	}
	*move->voter = (struct layout_voter){ .node = move->to };
}
