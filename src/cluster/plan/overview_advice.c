/*
 * The lines of `murderctl status` that say what an administrator should do
 * about unreachable nodes and about roles (overview.h).
 */
#include "base/feature/feature.h"
#include "cluster/directory/members/roles.h"
#include "cluster/plan/overview.h"
#include "cluster/plan/plan_readers.h"
#include "cluster/plan/plan_rules.h"
#include "cluster/plan/upgrade.h"

static bool is_in_service(const struct plan_member *member)
{
	return member->state == DIRECTORY_MEMBER_ACTIVE ||
	       member->state == DIRECTORY_MEMBER_DRAINING;
}

static void advise_unreachable(const struct plan_cluster *cluster,
			       bool has_majority, struct buf *out)
{
	struct slice name = SLICE_NONE;
	unsigned count = 0;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (!is_in_service(member) ||
		    plan_is_heard(cluster, member->node))
			continue;
		name = count == 0 ? member->name : SLICE_LIT("NAME");
		buf_printf(out, "%s%.*s", count++ ? ", " : "",
			   SLICE_FMT(member->name));
	}
	if (count == 0)
		return;
	buf_add_str(out, ": no report arrives\n  remedy: start murderd there, "
			 "or check the network and cluster_address; ");
	if (has_majority)
		buf_printf(out,
			   "if a node is lost for good, join a new one and run "
			   "`murderctl node replace %.*s NEW`, or run "
			   "`murderctl node remove %.*s`\n",
			   SLICE_FMT(name), SLICE_FMT(name));
	else
		buf_add_str(out, "if a group's majority is lost for good, see "
				 "`murderctl help recover`\n");
}

static void advise_roles(const struct plan_cluster *cluster, struct buf *out)
{
	unsigned frontends = 0;
	unsigned others = 0;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->state == DIRECTORY_MEMBER_REMOVED)
			continue;
		if (member->roles & DIRECTORY_ROLE_FRONTEND)
			frontends++;
		else if (!(member->roles & DIRECTORY_ROLE_WITNESS))
			others++;
	}
	if (others == 0 || !level_has(cluster->feature_level, FEATURE_ROLES))
		return;
	if (!cluster->roles_enforced)
		buf_add_str(out,
			    "roles are not enforced: users can log in at nodes "
			    "without the role frontend; see `murderctl help "
			    "enforce-roles`\n");
	else if (frontends == 0)
		buf_add_str(out, "no node has the role frontend: only proxies "
				 "and administrators can log in\n");
}

static void advise_trust(const struct plan_cluster *cluster, struct buf *out)
{
	if (cluster->roles_strict ||
	    !level_has(cluster->feature_level, FEATURE_TRUST_BY_ROLE))
		return;
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->state == DIRECTORY_MEMBER_REMOVED ||
		    (roles_shown(member->roles) & DIRECTORY_ROLE_MASTER))
			continue;
		buf_add_str(out, "every node can administer the cluster; see "
				 "`murderctl help enforce-roles`\n");
		return;
	}
}

void overview_advice(const struct plan_cluster *cluster,
		     const struct overview_health *health, struct buf *out)
{
	advise_unreachable(cluster, health->stopped == 0, out);
	advise_roles(cluster, out);
	advise_trust(cluster, out);
	plan_describe_readers(cluster, out);
	upgrade_describe(cluster, out);
}
