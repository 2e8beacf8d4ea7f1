/*
 * The groups that this node can write to over its links and detours, and
 * whether another node of its kind would serve clients better.
 */
#include "cluster/plan/plan_rules.h"
#include "node/control/reports.h"
#include "node/control/topology_impl.h"

/* An election ends, and the others' reports arrive, within this time. */
#define LASTING_MS 2000

static bool reaches(const struct topology *topology, uint32_t node)
{
	const struct neighbour *neighbour = neighbour_find(topology, node);

	return node == topology->job.node->identity.node ||
	       (neighbour && (neighbour->linked || neighbour->via));
}

static bool is_usable(const struct topology *topology,
		      const struct plan_group *group,
		      const struct plan_replica *replica)
{
	struct report_group report;

	return reaches(topology, replica->node) &&
	       reports_find(topology->job.node->reports, group->group,
			    replica->raft_id, &report) &&
	       !(report.flags & REPORT_PARKED);
}

/* A write needs the leader, and a body a majority with a full replica. */
static bool can_serve(const struct topology *topology,
		      const struct plan_group *group)
{
	uint64_t leader =
		reports_leader(topology->job.node->reports, group->group);
	bool has_leader = leader && reaches(topology, (uint32_t)(leader >> 32));
	bool has_full = false;
	unsigned voters = 0;
	unsigned usable = 0;

	if (group->group == 0)
		return has_leader;
	for (unsigned i = 0; i < group->replica_count; i++) {
		const struct plan_replica *replica = &group->replicas[i];

		if (!plan_is_recorded_voter(replica) ||
		    !plan_is_serving(replica))
			continue;
		voters++;
		if (!is_usable(topology, group, replica))
			continue;
		usable++;
		has_full |= !plan_on_witness(&topology->cluster, replica);
	}
	return voters == 0 || /* it is being created, and has no users */
	       (has_leader && has_full && 2 * usable > voters);
}

static uint32_t count_unserved(const struct topology *topology)
{
	uint32_t unserved = 0;

	for (unsigned i = 0; i < topology->cluster.group_count; i++) {
		const struct plan_group *group = &topology->cluster.groups[i];

		if (can_serve(topology, group))
			continue;
		if (group->group == 0)
			return LINK_UNSERVED_ALL;
		unserved++;
	}
	return unserved;
}

/* Would a load balancer send this node's clients to `other`? */
static bool stands_in(const struct plan_member *other,
		      const struct plan_member *own)
{
	uint8_t role = own->roles & DIRECTORY_ROLE_FRONTEND
			       ? DIRECTORY_ROLE_FRONTEND
			       : DIRECTORY_ROLE_BACKEND;

	return (other->roles & role) != 0 && !plan_is_witness(other) &&
	       other->state == DIRECTORY_MEMBER_ACTIVE;
}

static bool is_outdone(const struct topology *topology, uint32_t unserved)
{
	const struct node *node = topology->job.node;
	const struct plan_member *own =
		plan_member_find(&topology->cluster, node->identity.node);

	if (!own || unserved == 0)
		return false;
	for (unsigned i = 0; i < topology->count; i++) {
		const struct neighbour *other = &topology->neighbours[i];
		const struct link_report *report =
			topology_report_of(topology, other);
		uint32_t id = other->wiring.node;

		if (reports_age_ms(node->reports, id) < REPORTS_BELIEVED_MS &&
		    stands_in(plan_member_find(&topology->cluster, id), own) &&
		    (!report || report->unserved < unserved))
			return true;
	}
	return false;
}

static void note_since(uint64_t *since_ms, bool holds, uint64_t now)
{
	if (!holds)
		*since_ms = 0;
	else if (*since_ms == 0)
		*since_ms = now;
}

uint32_t topology_note_reach(struct topology *topology)
{
	uint32_t unserved = count_unserved(topology);

	note_since(&topology->unserved_ms, unserved > 0,
		   job_now_ms(&topology->job));
	note_since(&topology->outdone_ms, is_outdone(topology, unserved),
		   job_now_ms(&topology->job));
	return unserved;
}

static bool lasts(const struct topology *topology, uint64_t since_ms)
{
	return since_ms != 0 &&
	       job_now_ms(&topology->job) - since_ms >= LASTING_MS;
}

enum topology_reach topology_get_reach(const struct topology *topology)
{
	if (!lasts(topology, topology->unserved_ms) ||
	    MUTANT("ready_when_cut_off"))
		return TOPOLOGY_REACHES_ALL;
	if (topology->report.unserved == LINK_UNSERVED_ALL)
		return TOPOLOGY_REACHES_NONE;
	return lasts(topology, topology->outdone_ms) ? TOPOLOGY_CUT_OFF
						     : TOPOLOGY_REACHES_SOME;
}
