/*
 * The result of `rebalance`: the homes page by page, then groups and nodes.
 */
#include "cluster/plan/plan_rules.h"
#include "server/admin/admin_list.h"
#include "server/admin/placement/rebalancing.h"

static json_t *home_json(const struct rebalance_home *home)
{
	return FIELDS("name", home->name, "from", home->source, "to",
		      home->target, "bytes", home->bytes, "shared",
		      home->is_shared);
}

static json_t *groups_json(const struct rebalance *plan)
{
	json_t *groups = json_array();

	for (size_t i = 0; i < plan->group_count; i++) {
		const struct rebalance_group *one = &plan->groups[i];

		field_append(groups,
			     FIELDS("group", one->group, "weight", one->weight,
				    "before", one->before, "after", one->after,
				    "bytes_before", one->bytes_before,
				    "bytes_after", one->bytes_after));
	}
	return groups;
}

static json_t *name_json(const struct plan_cluster *cluster, uint32_t node)
{
	const struct plan_member *member = plan_member_find(cluster, node);

	return admin_string(member ? member->name : SLICE_LIT(""));
}

static json_t *replicas_json(const struct rebalancing *r)
{
	json_t *moves = json_array();

	for (unsigned i = 0; i < r->replicas.count; i++) {
		const struct balance_move *move = &r->replicas.moves[i];

		field_append(moves, FIELDS("group", move->group, "from",
					   name_json(&r->after, move->from),
					   "to", name_json(&r->after, move->to),
					   "vote_only", move->vote_only,
					   "bytes", move->bytes, "reason",
					   balance_reason_text(move->reason)));
	}
	return moves;
}

struct holding {
	json_int_t replicas;
	json_int_t bytes;
};

/* What the node has once these moves are done. */
static struct holding holding_of(const struct plan_cluster *cluster,
				 const struct balance *plan, uint32_t node)
{
	struct holding holding = { 0 };

	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		if (group->group == 0 || !plan_recorded_at(group, node))
			continue;
		holding.replicas++;
		holding.bytes += (json_int_t)group->bytes;
	}
	for (unsigned i = 0; plan && i < plan->count; i++) {
		const struct balance_move *move = &plan->moves[i];
		const struct plan_group *group;
		int more;

		if (move->vote_only || (move->from != node && move->to != node))
			continue;
		group = plan_group_find(cluster, move->group);
		more = move->from == node ? -1 : !plan_recorded_at(group, node);
		holding.replicas += more;
		holding.bytes += more * (json_int_t)group->bytes;
	}
	return holding;
}

static json_t *nodes_json(const struct rebalancing *r)
{
	json_t *nodes = json_array();

	for (unsigned i = 0; i < r->after.member_count; i++) {
		const struct plan_member *member = &r->after.members[i];
		struct holding before =
			holding_of(&r->before, NULL, member->node);
		struct holding after =
			holding_of(&r->after, &r->replicas, member->node);

		if (plan_is_witness(member) ||
		    before.replicas + after.replicas == 0)
			continue;
		field_append(nodes,
			     FIELDS("name", member->name, "weight",
				    member->weight, "before", before.replicas,
				    "after", after.replicas, "bytes_before",
				    before.bytes, "bytes_after", after.bytes));
	}
	return nodes;
}

enum {
	FORMAT,
	SEND
};

static enum err format_work(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);

	for (unsigned i = 0; i < ADMIN_PAGE_ROWS && r->at < r->plan.home_count;
	     i++) {
		const struct rebalance_home *home = &r->plan.homes[r->at++];

		if (home->target == 0)
			continue;
		field_append(r->page, home_json(home));
		r->listed_bytes += home->bytes;
	}
	return ERR_NONE;
}

static struct flow_next format_page(struct flow *flow)
{
	return flow_on_pool(flow, format_work, SEND);
}

static struct flow_next send_page(struct flow *flow)
{
	const struct rebalancing *r = admin_state(flow);

	if (r->at == r->plan.home_count)
		return flow_end(flow, ERR_NONE);
	return admin_send_items(flow, "moves", r->page, FORMAT);
}

static const struct flow_step steps[] = {
	[FORMAT] = { "format a page of moves", format_page, THEN(SEND) },
	[SEND] = { "send it", send_page, THEN(FORMAT), WAITS_LONG },
};

static void listed(struct admin_call *call)
{
	const struct rebalancing *r = call->state;
	json_t *result;

	if (call->flow.err) {
		admin_list_fail(call);
		return;
	}
	result =
		FIELDS("dry", r->is_dry, "moves", json_incref(r->page), "bytes",
		       r->listed_bytes, "groups", groups_json(&r->plan),
		       "nodes", nodes_json(r), "users_only", json_false());
	if (r->is_dry)
		json_object_update_new(
			result, FIELDS("replica_moves", replicas_json(r),
				       "replica_bytes", r->replicas.bytes));
	admin_ok(call, result);
}

void rebalance_reply(struct admin_call *call)
{
	struct rebalancing *r = call->state;

	r->at = 0;
	r->page = json_array();
	admin_start(call, steps, ARRAY_LEN(steps), listed);
}
