/*
 * The part of the page that tells of replicas whose states differ
 * (sameness.h): what must be seen by somebody, as it should never be.
 */
#include "cluster/plan/overview.h"

#include <inttypes.h>

#include "cluster/plan/sameness.h"

static unsigned count_of(const struct plan_group *group, enum sameness which)
{
	unsigned count = 0;

	for (unsigned i = 0; i < group->replica_count; i++)
		count += sameness_of(group, &group->replicas[i]) == which;
	return count;
}

bool overview_states_differ(const struct plan_cluster *cluster)
{
	for (unsigned i = 0; i < cluster->group_count; i++)
		if (count_of(&cluster->groups[i], SAMENESS_WRONG) > 0 ||
		    count_of(&cluster->groups[i], SAMENESS_DISPUTED) > 0)
			return true;
	return false;
}

/* "group 3: n1, n2"; false: there are none. */
static bool add_nodes(const struct plan_cluster *cluster,
		      const struct plan_group *group, enum sameness which,
		      struct buf *out)
{
	unsigned told = 0;

	for (unsigned i = 0; i < group->replica_count; i++) {
		uint32_t node = group->replicas[i].node;
		const struct plan_member *member =
			plan_member_find(cluster, node);

		if (sameness_of(group, &group->replicas[i]) != which)
			continue;
		if (told++ > 0)
			buf_add_str(out, ", ");
		else if (group->group == 0)
			buf_add_str(out, "directory: ");
		else
			buf_printf(out, "group %" PRIu32 ": ", group->group);
		if (member)
			buf_add_slice(out, member->name);
		else
			buf_printf(out, "#%" PRIu32, node);
	}
	return told > 0;
}

void overview_states(const struct plan_cluster *cluster, struct buf *out)
{
	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (add_nodes(cluster, group, SAMENESS_WRONG, out))
			buf_add_str(out,
				    ": the data differs from the other "
				    "replicas; it is rebuilt, unless a rebuild "
				    "has already failed to fix it\n");
		if (add_nodes(cluster, group, SAMENESS_DISPUTED, out))
			buf_add_str(
				out,
				": THE REPLICAS DIFFER, and no majority shows "
				"which is correct; none is rebuilt\n");
	}
}
