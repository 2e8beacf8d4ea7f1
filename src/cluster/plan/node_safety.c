/*
 * Judges nodes by the replicas of each group, by the other needs of users, and
 * by the links (node_safety.h).
 */
#include "cluster/plan/node_safety.h"

#include "base/fault.h"
#include "base/panic.h"
#include "cluster/plan/links/link_safety.h"
#include "cluster/plan/needs.h"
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

struct tally {
	unsigned voters;
	unsigned healthy;
	unsigned reliable; /* on other nodes: could stand in for one that fails
			    */
	unsigned serving;  /* reliable, and no witness of a mail group */
	bool votes;        /* the node itself */
};

static struct tally tally_of(const struct plan_cluster *cluster,
			     const struct plan_group *group, uint32_t node)
{
	struct tally tally = { 0 };

	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		if (!plan_may_vote(group, replica))
			continue;
		tally.voters++;
		tally.healthy += plan_is_healthy(cluster, replica);
		if (replica->node == node) {
			tally.votes = true;
		} else if (replica->vote == PLAN_VOTE_VOTER && !replica->full &&
			   is_current(cluster, group, replica)) {
			tally.reliable++;
			tally.serving += group->group == 0 ||
					 !plan_on_witness(cluster, replica);
		}
	}
	return tally;
}

bool node_safety_is_single(const struct plan_cluster *cluster,
			   const struct plan_group *group)
{
	const struct plan_work work = { .cluster = cluster, .group = group };

	return tally_of(cluster, group, 0).voters == 1 &&
	       (group->group == 0 ? plan_directory_voters(&work)
				  : plan_mail_voters(&work)) <= 1;
}

/* ---- any nodes ---- */

static void lower(unsigned *may_fail, unsigned have, unsigned needed)
{
	unsigned spare = have > needed ? have - needed : 0;

	if (spare < *may_fail)
		*may_fail = spare;
}

unsigned node_safety_may_fail(const struct plan_cluster *cluster)
{
	unsigned may_fail = link_safety_may_fail(cluster);

	for (unsigned i = 0; i < cluster->group_count; i++) {
		struct tally tally = tally_of(cluster, &cluster->groups[i], 0);

		lower(&may_fail, tally.reliable, tally.voters / 2 + 1);
		lower(&may_fail, tally.serving, 1);
	}
	for (enum need need = 0; need < NEED_COUNT; need++) {
		struct providers all = need_providers(cluster, need, 0, NULL);

		if (need_exists(cluster, need) && !MUTANT("needs_uncounted"))
			lower(&may_fail,
			      all.best < PLAN_CLOSED ? all.best_count : 0, 1);
	}
	return cluster->group_count > 0 ? may_fail : 0;
}

/* ---- one node ---- */

static enum node_safety safety_in(const struct plan_cluster *cluster,
				  const struct plan_group *group, uint32_t node,
				  struct buf *why)
{
	struct tally tally = tally_of(cluster, group, node);

	if (!tally.votes ||
	    (tally.serving > 0 && 2 * tally.reliable > tally.voters))
		return NODE_MAY_STOP;
	if (group->group == 0)
		buf_add_str(why, "the directory");
	else
		buf_printf(why, "group %u", group->group);
	if (node_safety_is_single(cluster, group)) {
		buf_add_str(why, " has no other voter");
		return NODE_HAS_NO_SPARE;
	}
	if (2 * tally.healthy <= tally.voters) {
		buf_add_str(why, " has no majority");
		return NODE_LACKS_MAJORITY;
	}
	buf_add_str(why, " has too few other voters that are healthy and "
			 "caught up");
	return NODE_IS_NEEDED;
}

static enum node_safety safety_for(const struct plan_cluster *cluster,
				   enum need need,
				   const struct plan_member *member,
				   struct buf *why)
{
	struct providers others =
		need_providers(cluster, need, member->node, NULL);
	const struct plan_group *directory = plan_group_find(cluster, 0);

	if (!need_exists(cluster, need) || !need_is_offered(member, need) ||
	    (others.best_count > 0 &&
	     others.best <= need_hindrance(cluster, member)))
		return NODE_MAY_STOP;
	if (others.active == 0) {
		buf_printf(why, "the cluster has no other %s", need_name(need));
		return NODE_HAS_NO_SPARE;
	}
	buf_printf(why, "no other %s is running and healthy", need_name(need));
	if (others.best <= PLAN_DOUBTFUL)
		return NODE_HAS_NO_SPARE;
	return directory && directory->leader ? NODE_IS_NEEDED
					      : NODE_LACKS_MAJORITY;
}

struct worst {
	enum node_safety safety;
	struct buf why;
	struct buf next; /* the reason of the next finding */
};

static void keep_worst(struct worst *worst, enum node_safety safety)
{
	if (safety > worst->safety) {
		worst->safety = safety;
		buf_set(&worst->why, buf_slice(&worst->next));
	}
	buf_clear(&worst->next);
}

enum node_safety node_safety_of(const struct plan_cluster *cluster,
				uint32_t node, struct buf *why)
{
	const struct plan_member *member = plan_member_find(cluster, node);
	struct worst worst = { .safety = NODE_MAY_STOP };
	uint32_t ends[2];

	MUST(member);
	for (unsigned i = 0; i < cluster->group_count; i++)
		keep_worst(&worst, safety_in(cluster, &cluster->groups[i], node,
					     &worst.next));
	for (enum need need = 0; need < NEED_COUNT; need++)
		keep_worst(&worst,
			   safety_for(cluster, need, member, &worst.next));
	if (link_safety_needs_node(cluster, node, ends)) {
		buf_add_str(&worst.next,
			    "other nodes reach each other only through it");
		keep_worst(&worst, NODE_IS_NEEDED);
	}
	buf_add_slice(why, buf_slice(&worst.why));
	buf_fini(&worst.why);
	buf_fini(&worst.next);
	return worst.safety;
}

/* ---- catching up ---- */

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
