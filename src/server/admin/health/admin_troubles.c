/*
 * Troubles for `murderctl status` (admin_troubles.h).
 */
#include "server/admin/backends/admin_way_back.h"
#include "server/admin/health/admin_troubles.h"

#include <string.h>

#include "node/core/account_bounds.h"
#include "node/core/node_read.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_json.h"
#include "server/admin/backends/admin_cutover.h"
#include "server/admin/health/restores.h"
#include "server/admin/health/returned_nodes.h"
#include "server/admin/health/troubles.h"
#include "server/certificate/record.h"
#include "server/core/conn/server.h"

static void add(json_t *items, uint32_t node, struct slice name,
		const struct trouble *trouble)
{
	field_append(items, FIELDS("node", node, "name", name, "kind",
				   trouble->kind, "problem", trouble->problem,
				   "remedy", trouble->remedy));
}

/* Returns whether the node has any. */
static bool add_reported(json_t *items, struct troubles *troubles,
			 uint32_t node, struct slice name)
{
	struct trouble_list list;

	troubles_get(troubles, node, &list);
	for (size_t i = 0; i < list.count; i++)
		add(items, node, name, &list.items[i]);
	return list.count > 0;
}

/* Below FEATURE_TROUBLES the flags of its replicas are all we have. */
static void add_flagged(json_t *items, const struct plan_cluster *cluster,
			const struct plan_member *member)
{
	struct trouble trouble = {
		.remedy = SLICE_LIT("check that node's disk; its log has the "
				    "details"),
	};
	bool full = false;
	bool stalls = false;

	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		for (unsigned j = 0; j < group->replica_count; j++) {
			if (group->replicas[j].node != member->node)
				continue;
			full |= group->replicas[j].full;
			stalls |= group->replicas[j].stalls;
		}
	}
	if (full) {
		trouble.kind = SLICE_LIT("full");
		trouble.problem = SLICE_LIT("the disk or a map is full");
		add(items, member->node, member->name, &trouble);
	}
	if (stalls) {
		trouble.kind = SLICE_LIT("disk_stalled");
		trouble.problem = SLICE_LIT("the disk does not respond");
		add(items, member->node, member->name, &trouble);
	}
}

/* Leaves `out` empty if no domain has the mark. */
static void describe_marked(struct store_txn *txn, enum domain_excess excess,
			    const char *effect, struct buf *out)
{
	struct domain_quota quota;
	struct arena arena = { 0 };
	struct buf place = { 0 };
	unsigned count = 0;

	while (count < 2 && domain_quota_next(txn, &place, &arena, &quota))
		if (domain_excess_get(txn, quota.name, excess) && count++ == 0)
			buf_printf(out,
				   "%s because a domain keeps many times its "
				   "quota in expunged mail (%.*s",
				   effect, SLICE_FMT(quota.name));
	if (count > 0)
		buf_add_str(out, count > 1 ? ", and others)" : ")");
	arena_fini(&arena);
	buf_fini(&place);
}

static void describe_kept_mail(const struct node *node, struct buf *out)
{
	struct store_txn *txn;

	if (!account_bounds_apply(node) || !node_read_begin(node, 0, &txn))
		return;
	describe_marked(txn, DOMAIN_EXCESS_KEPT_DELIVERY, "mail is deferred",
			out);
	if (out->len == 0)
		describe_marked(txn, DOMAIN_EXCESS_KEPT,
				"clients cannot add mail", out);
	store_end(&txn);
}

/* Every node has the directory, so these are not reported to the others. */
static void add_recorded(json_t *items, const struct node *node)
{
	static const struct {
		const char *kind;
		void (*describe)(const struct node *node, struct buf *out);
		const char *remedy;
	} kinds[] = {
		{ RESTORES_TROUBLE, restores_describe, RESTORES_REMEDY },
		{ CUTOVER_TROUBLE, move_guard_describe, CUTOVER_REMEDY },
		{ WAY_BACK_TROUBLE, admin_way_back_describe, WAY_BACK_REMEDY },
		{ RETURNED_TROUBLE, returned_nodes_describe, RETURNED_REMEDY },
		{ "certificate_expiring", certificate_describe_expiry,
		  "renew it and run `murderctl certificate install`; with "
		  "tls.acme, see `murderctl certificate show`" },
		{ KEPT_MAIL_TROUBLE, describe_kept_mail,
		  "raise the quota with `murderctl quota domain`, or destroy "
		  "that mail with `murderctl message unexpunge --user USER "
		  "--purge`, and for removed users with `murderctl mailbox "
		  "purge`" },
	};

	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		struct buf problem = { 0 };

		kinds[i].describe(node, &problem);
		trouble_text_clean(&problem);
		if (problem.len > 0)
			add(items, node->identity.node,
			    slice_str(node->identity.name),
			    &(struct trouble){ slice_str(kinds[i].kind),
					       buf_slice(&problem),
					       slice_str(kinds[i].remedy) });
		buf_fini(&problem);
	}
}

json_t *admin_troubles_json(struct node *node,
			    const struct plan_cluster *cluster)
{
	json_t *items = json_array();

	add_reported(items, node->server->troubles, node->identity.node,
		     slice_str(node->identity.name));
	add_recorded(items, node);
	for (unsigned i = 0; i < cluster->member_count; i++) {
		const struct plan_member *member = &cluster->members[i];

		if (member->node == node->identity.node ||
		    member->state == DIRECTORY_MEMBER_REMOVED)
			continue;
		if (!add_reported(items, node->server->troubles, member->node,
				  member->name) &&
		    !level_has(cluster->feature_level, FEATURE_TROUBLES))
			add_flagged(items, cluster, member);
	}
	return items;
}

static bool is_consequence(const json_t *trouble)
{
	return trouble_weight(field_string(trouble, "kind")).is_consequence;
}

static const json_t *first_cause(const json_t *troubles)
{
	for (size_t i = 0; i < json_array_size(troubles); i++)
		if (!is_consequence(json_array_get(troubles, i)))
			return json_array_get(troubles, i);
	return json_array_get(troubles, 0);
}

bool admin_troubles_summary(const json_t *troubles, struct buf *out)
{
	const json_t *first = first_cause(troubles);
	const char *problem = field_string(first, "problem");
	const char *details = strstr(problem, " (");
	size_t len = details ? (size_t)(details - problem) : strlen(problem);

	buf_printf(out, "%s: %.*s", field_string(first, "name"), (int)len,
		   problem);
	if (json_array_size(troubles) > 1)
		buf_printf(out, " (and %zu more)",
			   json_array_size(troubles) - 1);
	return is_consequence(first);
}

void admin_troubles_print(const json_t *troubles, struct buf *out)
{
	const json_t *trouble;

	FIELD_EACH (troubles, trouble)
		buf_printf(out, "%s: %s\n  remedy: %s\n",
			   field_string(trouble, "name"),
			   field_string(trouble, "problem"),
			   field_string(trouble, "remedy"));
}
