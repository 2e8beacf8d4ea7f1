/*
 * The search for moves (balance.h). First each group gets the moves that it
 * needs, the largest group first. Then the fullest nodes give replicas away.
 */
#include "cluster/plan/balance/balance.h"

#include <stdlib.h>
#include <string.h>

#include "cluster/plan/balance/layout.h"
#include "cluster/plan/links/link_safety.h"
#include "cluster/plan/plan_move.h"

struct choice {
	struct layout_move move;
	enum balance_reason reason;
	double gain;
};

const char *balance_reason_text(enum balance_reason reason)
{
	static const char *const texts[] = {
		[BALANCE_UNDER_WAY] = "under way",
		[BALANCE_ZONE] = "zones",
		[BALANCE_ZONE_BY_WITNESS] = "zones",
		[BALANCE_WITNESS] = "full copy",
		[BALANCE_SPACE] = "free space",
		[BALANCE_LEADER_ZONE] = "leader zone",
		[BALANCE_EVEN] = "disk use",
		[BALANCE_NO_REASON] = "",
	};

	return texts[reason];
}

/* ---- the plan ---- */

static void add_move(struct balance *plan, const struct layout_move *move,
		     enum balance_reason reason)
{
	struct balance_move *added = &plan->moves[plan->count++];

	*added = (struct balance_move){
		.group = move->group->group->group,
		.raft_id = move->voter->raft_id,
		.from = move->voter->node->member->node,
		.to = move->to ? move->to->member->node : 0,
		.vote_only = move->group->vote_only,
		.reason = reason,
	};
	if (move->to && !added->vote_only && !plan_is_witness(move->to->member))
		added->bytes = move->group->group->bytes;
	plan->bytes += added->bytes;
	layout_apply(move);
}

static void add_under_way(struct layout *layout, struct balance *plan)
{
	for (unsigned i = 0; i < layout->cluster->group_count; i++) {
		const struct plan_group *group = layout->groups[i].group;
		struct layout_move move;

		if (layout->groups[i].voter_count == 0 ||
		    !plan_move_is_valid(layout->cluster, group))
			continue;
		move = layout_find(layout, group->group, group->move_from,
				   group->move_to);
		add_move(plan, &move, BALANCE_UNDER_WAY);
	}
	plan->under_way = plan->count;
}

/* Improves `best` by the moves of the group off `from`, or off any node. */
static void consider(const struct layout *layout, struct layout_group *group,
		     const struct layout_node *from, struct choice *best)
{
	unsigned nodes = layout->cluster->member_count;

	for (unsigned i = 0; i < group->voter_count; i++) {
		struct choice one = { .move = { group, &group->voters[i],
						NULL } };

		if (from && group->voters[i].node != from)
			continue;
		for (unsigned to = 0; to <= nodes; to++) {
			one.move.to = to < nodes ? &layout->nodes[to] : NULL;
			one.reason = layout_judge(layout, &one.move);
			if (one.reason == BALANCE_NO_REASON ||
			    one.reason > best->reason)
				continue;
			one.gain = layout_gain(&one.move);
			if (one.reason < best->reason || one.gain > best->gain)
				*best = one;
		}
	}
}

/* The directory, and then by falling size. */
static int by_size(const void *left, const void *right)
{
	const struct plan_group *a =
		(*(struct layout_group *const *)left)->group;
	const struct plan_group *b =
		(*(struct layout_group *const *)right)->group;

	if (a->group != 0 && b->group != 0 && a->bytes != b->bytes)
		return a->bytes > b->bytes ? -1 : 1;
	return (a->group > b->group) - (a->group < b->group);
}

static void add_needed(struct layout *layout, struct balance *plan,
		       struct arena *arena)
{
	unsigned count = layout->cluster->group_count;
	struct layout_group **order =
		arena_zalloc(arena, count + 1, sizeof(struct layout_group *));

	for (unsigned i = 0; i < count; i++)
		order[i] = &layout->groups[i];
	qsort(order, count, sizeof(struct layout_group *), by_size);
	for (unsigned i = 0; i < count;) {
		struct choice best = { .reason = BALANCE_NO_REASON };

		consider(layout, order[i], NULL, &best);
		if (best.reason < BALANCE_EVEN)
			add_move(plan, &best.move, best.reason);
		else
			i++;
	}
}

static struct layout_node *fullest(const struct layout *layout,
				   enum layout_measure measure,
				   const bool *done)
{
	struct layout_node *found = NULL;
	double most = 0;

	for (unsigned i = 0; i < layout->cluster->member_count; i++) {
		struct layout_node *node = &layout->nodes[i];
		double level = node->load[measure] / layout_weight(node);

		if (!done[i] && level > most) {
			found = node;
			most = level;
		}
	}
	return found;
}

/* True if it has added any move, which may have made further ones possible. */
static bool add_evening(struct layout *layout, struct balance *plan,
			enum layout_measure measure, bool *done)
{
	unsigned before = plan->count;
	struct layout_node *from;

	memset(done, 0, layout->cluster->member_count * sizeof(*done));
	while ((from = fullest(layout, measure, done))) {
		struct choice best = { .reason = BALANCE_NO_REASON };

		for (unsigned i = 0; i < layout->cluster->group_count; i++)
			if (layout->groups[i].measure == measure)
				consider(layout, &layout->groups[i], from,
					 &best);
		if (best.reason == BALANCE_NO_REASON)
			done[from - layout->nodes] = true;
		else
			add_move(plan, &best.move, best.reason);
	}
	return plan->count > before;
}

void balance_plan(const struct plan_cluster *cluster, struct arena *arena,
		  struct balance *plan_r)
{
	bool *done =
		arena_zalloc(arena, cluster->member_count + 1, sizeof(*done));
	struct layout layout;

	*plan_r = (struct balance){
		.moves = arena_zalloc(
			arena,
			(size_t)cluster->group_count * LAYOUT_VOTERS_MAX + 1,
			sizeof(*plan_r->moves)),
	};
	layout_init(&layout, cluster, arena);
	add_under_way(&layout, plan_r);
	add_needed(&layout, plan_r, arena);
	for (enum layout_measure i = 0; i < LAYOUT_MEASURES; i++)
		while (add_evening(&layout, plan_r, i, done))
			;
}

/* ---- what may begin ---- */

/* One on a full disk does not count: it may be waiting for a move. */
static bool has_joiner(const struct plan_cluster *cluster,
		       const struct plan_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		const struct plan_member *member =
			plan_member_find(cluster, replica->node);

		if (replica->recorded && !plan_is_serving(replica) &&
		    plan_is_heard(cluster, replica->node) &&
		    (!member->has_disk || member->free_bytes > 0))
			return group->leader != 0 || group->replica_count == 1;
	}
	return false;
}

bool balance_is_settled(const struct plan_cluster *cluster, struct arena *arena)
{
	struct plan plan;

	plan_make(cluster, &plan, arena);
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_step *step = &plan.steps[i];
		const struct plan_group *group =
			plan_group_find(cluster, step->group);

		if (group->move_from == 0 &&
		    (has_joiner(cluster, group) ||
		     (group->leader != 0 && !group->config_committed) ||
		     (step->kind != PLAN_NOTHING &&
		      step->kind != PLAN_TRANSFER)))
			return false;
	}
	return plan.count == cluster->group_count;
}

static bool is_idle(const struct plan_cluster *cluster,
		    const struct plan_group *group)
{
	if (group->move_from != 0 || group->leader == 0 ||
	    !group->config_committed)
		return false;
	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		bool votes = replica->vote == PLAN_VOTE_VOTER;

		if ((!replica->recorded && replica->vote != PLAN_VOTE_NONE) ||
		    votes != plan_is_recorded_voter(replica) ||
		    (votes && !plan_is_complete(cluster, group, replica)))
			return false;
	}
	return true;
}

static bool nodes_are_free(const struct layout *layout,
			   const struct layout_move *move)
{
	const struct plan_work work = { .cluster = layout->cluster,
					.group = move->group->group };
	const struct plan_replica *standby;

	if (!move->to)
		return true;
	standby = plan_recorded_at(work.group, move->to->member->node);
	if (standby)
		return !standby->full && !standby->stalls &&
		       plan_is_ready_to_vote(&work, standby);
	return plan_is_candidate(&work, move->to->member) &&
	       move->to->moves < BALANCE_NODE_MOVES_MAX &&
	       move->voter->node->moves < BALANCE_NODE_MOVES_MAX;
}

/* No move begins from or to a node that a repair is filling or that is sick. */
static void reserve_nodes(struct layout *layout, const struct plan_group *group)
{
	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];
		bool is_filled = replica->node != group->move_to &&
				 replica->vote != PLAN_VOTE_VOTER &&
				 plan_lacks_old_bodies(group, replica);

		if (replica->recorded &&
		    plan_is_heard(layout->cluster, replica->node) &&
		    (is_filled || replica->stalls))
			layout->nodes[plan_place_of(layout->cluster,
						    replica->node)]
				.moves = BALANCE_NODE_MOVES_MAX;
	}
}

/* Nor while its links fail: the mail would be copied over a detour. */
static void reserve_unlinked(struct layout *layout)
{
	const struct plan_cluster *cluster = layout->cluster;

	for (unsigned i = 0; i < cluster->member_count; i++)
		if (link_safety_faults(cluster, &cluster->members[i]).possible)
			layout->nodes[i].moves = BALANCE_NODE_MOVES_MAX;
}

/* A move may overtake others, so it is judged again without those. */
unsigned balance_choose(const struct plan_cluster *cluster,
			struct balance *plan, enum balance_reason least,
			struct arena *arena)
{
	struct layout layout;
	unsigned open = 0;

	layout_init(&layout, cluster, arena);
	reserve_unlinked(&layout);
	for (unsigned i = 0; i < cluster->group_count; i++)
		reserve_nodes(&layout, &cluster->groups[i]);
	for (unsigned i = 0; i < plan->count; i++) {
		struct balance_move *one = &plan->moves[i];
		struct layout_move move =
			layout_find(&layout, one->group, one->raft_id, one->to);

		if (one->reason < BALANCE_EVEN)
			move.group->has_urgent_move = true;
		else if (move.group->has_urgent_move)
			continue;
		one->begins = open < BALANCE_MOVES_MAX &&
			      !move.group->has_moved &&
			      is_idle(cluster, move.group->group) &&
			      layout_judge(&layout, &move) <= least &&
			      nodes_are_free(&layout, &move);
		if (one->begins || i < plan->under_way) {
			layout_apply(&move);
			open++;
		}
	}
	return open - plan->under_way;
}
