/*
 * The lines of `murderctl status` that say what an administrator should do
 * about unreachable nodes and about roles (overview.h).
 */
#include "base/feature/feature.h"
#include "cluster/plan/needs.h"
#include "cluster/plan/overview.h"
#include "cluster/plan/plan_readers.h"
#include "cluster/plan/plan_rules.h"
#include "cluster/plan/removal.h"
#include "cluster/plan/upgrade.h"

static bool is_in_service(const struct plan_member *member)
{
	return member->state == DIRECTORY_MEMBER_ACTIVE ||
	       member->state == DIRECTORY_MEMBER_DRAINING;
}

/* Appends the names, and returns how many there are. */
static unsigned list_unreachable(const struct plan_cluster *cluster,
				 struct buf *out)
{
	unsigned count = 0;

	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (is_in_service(member) &&
		    !plan_is_heard(cluster, member->node))
			buf_printf(out, "%s%.*s", count++ ? ", " : "",
				   SLICE_FMT(member->name));
	}
	return count;
}

static void remedy_unreachable(const struct plan_cluster *cluster,
			       struct buf *out)
{
	const struct plan_group *lost = removal_find_lost_group(cluster);
	struct buf names = { 0 };
	unsigned count = list_unreachable(cluster, &names);
	const char *name = count == 1 ? buf_cstr(&names) : "NAME";

	if (count > 0)
		buf_printf(out,
			   "start murderd on %s with %s data, or check the "
			   "network and "
			   "cluster_address; ",
			   buf_cstr(&names), count == 1 ? "its" : "their");
	if (lost)
		removal_advise_recovery(cluster, lost, out);
	else if (count > 0)
		buf_printf(out,
			   "if a node is lost for good, join a new one and run "
			   "`murderctl node replace %s NEW`, or run "
			   "`murderctl node remove %s`",
			   name, name);
	buf_fini(&names);
}

void overview_remedy(const struct plan_cluster *cluster, struct buf *out)
{
	if (cluster->awaits_upgrade)
		upgrade_advise(cluster, out);
	else
		remedy_unreachable(cluster, out);
}

static void advise_unreachable(const struct plan_cluster *cluster,
			       struct buf *out)
{
	struct buf remedy = { 0 };

	overview_remedy(cluster, &remedy);
	if (remedy.len > 0) {
		if (cluster->awaits_upgrade)
			buf_printf(out,
				   "no client is served below feature level %u",
				   SERVING_FLOOR);
		else if (list_unreachable(cluster, out) > 0)
			buf_add_str(out, ": no report arrives");
		else
			buf_add_str(out, "a group has no majority");
		buf_printf(out, "\n  remedy: %s\n", buf_cstr(&remedy));
	}
	buf_fini(&remedy);
}

/* A node without peers has no spare of anything, which needs no line. */
static void advise_spares(const struct plan_cluster *cluster, struct buf *out)
{
	for (enum need need = 0; need < NEED_COUNT; need++) {
		if (cluster->member_count < 2 || !need_exists(cluster, need) ||
		    need_providers(cluster, need, 0, NULL).active != 1)
			continue;
		buf_printf(out,
			   "the cluster has only one %s, whose node must not "
			   "fail\n",
			   need_name(need));
		return;
	}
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
	if (others > 0 && frontends == 0 && cluster->roles_enforced)
		buf_add_str(out, "no node has the role frontend: only proxies "
				 "and administrators can log in\n");
	if (cluster->roles_reasons.len > 0 && !cluster->roles_strict)
		buf_printf(
			out,
			"the upgrade waits before it makes the roles "
			"strict:\n%.*s  remedy: do that, or accept the "
			"change with `murderctl node enforce-roles strict`\n",
			SLICE_FMT(cluster->roles_reasons));
}

void overview_advice(const struct plan_cluster *cluster, struct buf *out)
{
	advise_unreachable(cluster, out);
	advise_spares(cluster, out);
	advise_roles(cluster, out);
	plan_describe_readers(cluster, out);
	upgrade_describe(cluster, out);
}
