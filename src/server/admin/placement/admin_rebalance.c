/*
 * `murderctl rebalance`: measures all homes and plans their moves. Homes move
 * before replicas do, so that no mail is copied twice.
 */
#include "server/admin/admin_list.h"
#include "server/admin/placement/rebalancing.h"

enum {
	LIST,
	LIST_SHARED,
	MEASURE,
	NOTE,
	CHOOSE,
	RUN,
	LOAD_RESULT,
	PROJECT
};

static enum err read_users(struct flow *flow, struct store_txn *txn)
{
	struct rebalancing *r = admin_state(flow);

	r->switches = placement_read_switches(txn);
	rebalance_list_users(&r->plan, txn);
	return plan_load(&r->before, txn, &r->plan.arena);
}

static struct flow_next list(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_users, LIST_SHARED);
}

static enum err read_shared(struct flow *flow, struct store_txn *txn)
{
	struct rebalancing *r = admin_state(flow);

	rebalance_list_shared(&r->plan, txn);
	return ERR_NONE;
}

static struct flow_next list_shared(struct flow *flow)
{
	const struct rebalancing *r = admin_state(flow);

	if (r->switches.paused && !r->is_dry)
		return admin_refuse(flow, ERR_INUSE,
				    "placement is paused; run `murderctl "
				    "placement resume` first");
	return r->plan.is_listed
		       ? flow_go(flow, MEASURE)
		       : flow_read_on_pool(flow, 0, read_shared, LIST_SHARED);
}

static void measured(struct usage_read *read)
{
	flow_resume(read->owner, read->err);
}

static struct flow_next measure(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);
	const struct rebalance_home *homes = r->plan.homes;

	if (flow->node->stopping)
		return flow_end(flow, ERR_UNAVAILABLE);
	if (r->at == r->plan.home_count)
		return flow_go(flow, CHOOSE);
	r->read = (struct usage_read){
		.node = flow->node,
		.home = flow->home,
		.owner = flow,
		.group = homes[r->at].source,
		.roots = r->roots,
		.usages = r->usages,
	};
	for (size_t i = r->at;
	     i < r->plan.home_count && homes[i].source == r->read.group &&
	     r->read.count < MAILGROUP_USAGE_ROOTS_MAX;
	     i++)
		r->roots[r->read.count++] = homes[i].root;
	usage_read_start(&r->read, measured);
	return flow_wait(NOTE);
}

static struct flow_next note(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);

	if (flow->err)
		return admin_refuse(flow, flow->err,
				    "cannot measure the mail of group %u: %s; "
				    "see `murderctl status`",
				    r->read.group, err_text(flow->err));
	for (size_t i = 0; i < r->read.count; i++)
		r->plan.homes[r->at++].bytes = balance_size(
			r->usages[i].octets, r->usages[i].messages);
	return flow_go(flow, MEASURE);
}

static enum err choose_work(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);

	rebalance_choose(&r->plan, &r->before);
	return ERR_NONE;
}

static struct flow_next choose(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);

	(void)placement_fill(flow->node, &r->before, &r->plan.arena);
	r->at = 0;
	return flow_on_pool(flow, choose_work, r->is_dry ? LOAD_RESULT : RUN);
}

static struct flow_next run(struct flow *flow)
{
	return flow_call(flow, &rebalance_run_table, LOAD_RESULT);
}

static enum err read_result(struct flow *flow, struct store_txn *txn)
{
	struct rebalancing *r = admin_state(flow);

	return plan_load(&r->after, txn, &r->plan.arena);
}

static struct flow_next load_result(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, read_result, PROJECT);
}

static void set_size(struct plan_cluster *cluster, uint32_t number,
		     uint64_t bytes)
{
	struct plan_group *group = plan_group_find(cluster, number);

	if (group)
		group->bytes = bytes;
}

static enum err project_work(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);

	for (size_t i = 0; i < r->plan.group_count; i++) {
		const struct rebalance_group *one = &r->plan.groups[i];

		set_size(&r->before, one->group, one->bytes_before);
		set_size(&r->after, one->group, one->bytes_after);
	}
	if (r->is_dry)
		balance_plan(&r->after, &r->plan.arena, &r->replicas);
	return ERR_NONE;
}

static struct flow_next project(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);

	(void)placement_fill(flow->node, &r->after, &r->plan.arena);
	return flow_on_pool(flow, project_work, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[LIST] = { "list the users", list, THEN(LIST_SHARED) },
	[LIST_SHARED] = { "list shared folders", list_shared,
			  THEN(LIST_SHARED, MEASURE) },
	[MEASURE] = { "read their usage", measure, THEN(NOTE, CHOOSE) },
	[NOTE] = { "note it", note, THEN(MEASURE), TAKES_ERRORS },
	[CHOOSE] = { "choose the homes", choose, THEN(RUN, LOAD_RESULT) },
	[RUN] = { "move homes and replicas", run, THEN(LOAD_RESULT),
		  WAITS_LONG },
	[LOAD_RESULT] = { "read the placement", load_result, THEN(PROJECT) },
	[PROJECT] = { "plan the replicas", project, THEN_END },
};

static void finish(struct admin_call *call)
{
	if (call->flow.err)
		admin_list_fail(call);
	else
		rebalance_reply(call);
}

static void start(struct admin_call *call)
{
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

static void rebalancing_free(struct admin_call *call)
{
	struct rebalancing *r = call->state;

	json_decref(r->page);
	buf_fini(&r->failure);
	rebalance_fini(&r->plan);
}

void admin_rebalance(struct admin_call *call)
{
	struct rebalancing *r =
		admin_new_state(call, sizeof(*r), rebalancing_free);

	r->is_dry = admin_filled(call, "dry");
	call->what = "rebalance";
	admin_read_index(call, start);
}
