/*
 * The detours that a cluster depends on (link_safety.h).
 */
#include "cluster/plan/links/link_safety.h"

#include "cluster/plan/links/link_report.h"
#include "cluster/plan/plan_rules.h"

/* The member if it runs and is not in `zone`, which may be NULL. */
static const struct plan_member *survivor(const struct plan_cluster *cluster,
					  uint32_t node,
					  const struct slice *zone)
{
	const struct plan_member *member = plan_member_find(cluster, node);

	if (!member || !plan_is_heard(cluster, node) ||
	    (zone && slice_eq(member->zone, *zone)))
		return NULL;
	return member;
}

/* A member without a report has no complaint about any link. */
static bool has_working_link(const struct plan_member *member, uint32_t node)
{
	const struct link_entry *link = link_report_find(member->links, node);

	return !member->links || (link && link->state == LINK_WORKS);
}

static unsigned count_detours(const struct plan_cluster *cluster,
			      const struct plan_member *from,
			      const struct plan_member *to,
			      const struct slice *zone)
{
	unsigned count = 0;

	for (size_t i = 0; i < from->links->count; i++) {
		const struct link_entry *link = &from->links->links[i];

		count += link->state == LINK_WORKS &&
			 has_working_link(to, link->node) &&
			 survivor(cluster, link->node, zone) != NULL;
	}
	return count;
}

/* Of any link between survivors that does not work; UINT32_MAX: none. */
static unsigned fewest_detours(const struct plan_cluster *cluster,
			       const struct slice *zone)
{
	unsigned fewest = UINT32_MAX;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *from = &cluster->members[i];

		if (!from->links || !survivor(cluster, from->node, zone))
			continue;
		for (size_t j = 0; j < from->links->count; j++) {
			const struct link_entry *link = &from->links->links[j];
			const struct plan_member *to;
			unsigned count;

			if (link->state == LINK_WORKS)
				continue;
			to = survivor(cluster, link->node, zone);
			count = to ? count_detours(cluster, from, to, zone)
				   : UINT32_MAX;
			if (count < fewest)
				fewest = count;
		}
	}
	return fewest;
}

unsigned link_safety_may_fail(const struct plan_cluster *cluster)
{
	unsigned fewest = fewest_detours(cluster, NULL);

	return fewest == 0 || fewest == UINT32_MAX ? fewest : fewest - 1;
}

bool link_safety_needs_zone(const struct plan_cluster *cluster,
			    struct slice zone)
{
	return fewest_detours(cluster, &zone) == 0;
}

static bool is_only_detour(const struct plan_cluster *cluster,
			   const struct plan_member *from,
			   const struct link_entry *link, uint32_t via)
{
	const struct plan_member *to = survivor(cluster, link->node, NULL);

	return link->state != LINK_WORKS && to && to->node != via &&
	       has_working_link(from, via) && has_working_link(to, via) &&
	       count_detours(cluster, from, to, NULL) == 1;
}

bool link_safety_needs_node(const struct plan_cluster *cluster, uint32_t node,
			    uint32_t ends_r[2])
{
	if (!survivor(cluster, node, NULL))
		return false;
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *from = &cluster->members[i];

		if (!from->links || from->node == node ||
		    !survivor(cluster, from->node, NULL))
			continue;
		for (size_t j = 0; j < from->links->count; j++) {
			const struct link_entry *link = &from->links->links[j];

			if (!is_only_detour(cluster, from, link, node))
				continue;
			ends_r[0] = from->node;
			ends_r[1] = link->node;
			return true;
		}
	}
	return false;
}

/* It may be too far from this node to be heard. */
static bool runs(const struct plan_cluster *cluster, uint32_t node)
{
	if (plan_is_heard(cluster, node))
		return true;
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct link_entry *link =
			link_report_find(cluster->members[i].links, node);

		if (link && link->state == LINK_WORKS)
			return true;
	}
	return false;
}

/*
 * Only one end may have blamed the link: an isolated node blames none. And only
 * one end's report may have come this far.
 */
static enum link_state state_towards(const struct plan_member *member,
				     const struct plan_member *other)
{
	const struct link_entry *own =
		link_report_find(member->links, other->node);
	const struct link_entry *back =
		link_report_find(other->links, member->node);

	if (own && own->state != LINK_WORKS)
		return own->state;
	return back ? back->state : LINK_WORKS;
}

struct link_faults link_safety_faults(const struct plan_cluster *cluster,
				      const struct plan_member *member)
{
	struct link_faults faults = { 0 };

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *other = &cluster->members[i];
		enum link_state state = state_towards(member, other);

		if (state == LINK_WORKS || !runs(cluster, other->node))
			continue;
		faults.certain += link_is_faulty(state);
		faults.possible++;
	}
	return faults;
}
