/*
 * Judges one node by the replicas of each group (node_safety.h).
 */
#include "cluster/plan/node_safety.h"

#include "cluster/plan/links/link_safety.h"
#include "cluster/plan/plan_rules.h"

/* Only a leader reports the index that a replica must reach. */
static bool is_current(const struct plan_cluster *cluster,
		       const struct plan_group *group,
		       const struct plan_replica *replica)
{
	const struct plan_work work = { .cluster = cluster, .group = group };

	return group->leader != 0 && plan_is_caught_up(&work, replica) &&
	       plan_is_complete(cluster, group, replica);
}

static enum node_safety safety_in(const struct plan_cluster *cluster,
				  const struct plan_group *group, uint32_t node)
{
	unsigned voters = 0;
	unsigned healthy = 0;
	unsigned reliable = 0; /* on other nodes */
	bool has_full = group->group == 0;
	bool votes = false;

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		if (!plan_may_vote(group, replica))
			continue;
		voters++;
		healthy += plan_is_healthy(cluster, replica);
		if (replica->node == node) {
			votes = true;
		} else if (replica->vote == PLAN_VOTE_VOTER && !replica->full &&
			   is_current(cluster, group, replica)) {
			reliable++;
			has_full |= !plan_on_witness(cluster, replica);
		}
	}
	if (!votes || (has_full && 2 * reliable > voters))
		return NODE_MAY_STOP;
	return 2 * healthy > voters ? NODE_IS_NEEDED : NODE_LACKS_MAJORITY;
}

static void add_group(const struct plan_group *group, struct buf *out)
{
	if (group->group == 0)
		buf_add_str(out, "the directory");
	else
		buf_printf(out, "group %u", group->group);
}

enum node_safety node_safety_of(const struct plan_cluster *cluster,
				uint32_t node, struct buf *why)
{
	const struct plan_group *culprit = NULL;
	enum node_safety worst = NODE_MAY_STOP;
	uint32_t ends[2];

	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];
		enum node_safety safety = safety_in(cluster, group, node);

		if (safety > worst) {
			worst = safety;
			culprit = group;
		}
	}
	if (culprit) {
		add_group(culprit, why);
		buf_add_str(why, worst == NODE_IS_NEEDED
					 ? " has too few other voters that are "
					   "healthy and caught up"
					 : " has no majority");
		return worst;
	}
	if (!link_safety_needs_node(cluster, node, ends))
		return NODE_MAY_STOP;
	buf_add_str(why, "other nodes reach each other only through it");
	return NODE_IS_NEEDED;
}

/* A node that has just joined has no replica yet, and so none that lags. */
static bool awaits_replica(const struct plan_cluster *cluster,
			   const struct plan_group *group,
			   const struct plan_member *member)
{
	const struct plan_work work = { .cluster = cluster, .group = group };
	unsigned recorded = 0;

	if (group->group == 0)
		return true;
	for (unsigned i = 0; i < group->replica_count; i++)
		recorded += group->replicas[i].recorded;
	if (plan_fitness_of_member(&work, member) != PLAN_FINE ||
	    (plan_is_witness(member) && plan_witness_of(&work)))
		return false;
	return group->wanted == DIRECTORY_WANTED_ALL ||
	       recorded < group->wanted;
}

/* A standby that has copied all is promoted a moment later. */
static bool awaits_vote(const struct plan_cluster *cluster,
			const struct plan_group *group,
			const struct plan_replica *own)
{
	const struct plan_work work = { .cluster = cluster, .group = group };
	unsigned candidates = 0;

	if (plan_is_recorded_voter(own))
		return own->vote != PLAN_VOTE_VOTER;
	for (unsigned i = 0; i < group->replica_count; i++)
		candidates +=
			group->replicas[i].recorded &&
			plan_fitness(&work, &group->replicas[i]) == PLAN_FINE;
	return plan_fitness(&work, own) == PLAN_FINE && candidates >= 3 &&
	       plan_count_recorded(group, DIRECTORY_REPLICA_VOTER) < 3;
}

static bool is_caught_up_in(const struct plan_cluster *cluster,
			    const struct plan_group *group,
			    const struct plan_member *member)
{
	const struct plan_replica *own = plan_recorded_at(group, member->node);

	if (!own)
		return !awaits_replica(cluster, group, member);
	return plan_is_serving(own) && is_current(cluster, group, own) &&
	       !awaits_vote(cluster, group, own);
}

bool node_safety_is_caught_up(const struct plan_cluster *cluster,
			      const struct plan_member *member)
{
	for (unsigned i = 0; i < cluster->group_count; i++)
		if (!is_caught_up_in(cluster, &cluster->groups[i], member))
			return false;
	return true;
}
