/*
 * Waiting until a member has given away what it has: drain, leave, replace.
 *
 * LOOK, twice a second, at the cluster as the managers see it:
 *     something is left, and more will happen -> a line of progress -> LOOK
 *     nothing is left, or nothing more will happen -> the answer
 *
 * The managers go on whether anybody waits or not; who hangs up, or asks a node
 * that stops, only hears no more of it.
 */
#include "cluster/plan/overview.h"
#include "server/admin/admin_call.h"

#define WAIT_LOOK_MS 500

/* So many looks in a row find that nobody does anything: that is the end. */
#define WAIT_IDLE_LOOKS 20

#define NO_PLACE "no other node can take them"

struct wait_state {
	struct admin_call *call;
	struct admin_view view;
	char name[DIRECTORY_NODE_NAME_MAX + 1];
	uint32_t node; /* 0: not looked yet */
	bool leaves;
	bool looking;
	bool stopped;
	unsigned idle; /* looks */
	unsigned most; /* that it had */
};

/* ---- what is left ---- */

/* In the directory everybody has a copy; only a vote has to be given away. */
static bool is_held(const struct plan_group *group,
		    const struct plan_replica *replica)
{
	if (group->group != 0)
		return replica->recorded || replica->vote != PLAN_VOTE_NONE;
	return replica->vote == PLAN_VOTE_VOTER ||
	       (replica->recorded && replica->role == DIRECTORY_REPLICA_VOTER);
}

static unsigned count_held(const struct plan_cluster *cluster, uint32_t node)
{
	unsigned count = 0;

	for (unsigned i = 0; i < cluster->group_count; i++) {
		const struct plan_group *group = &cluster->groups[i];

		for (unsigned j = 0; j < group->replica_count; j++)
			count += group->replicas[j].node == node &&
				 is_held(group, &group->replicas[j]);
	}
	return count;
}

/* About the member itself, or else the first group that is not as planned. */
static const char *reason_of(const struct wait_state *state)
{
	const struct plan *plan = &state->view.plan;

	for (unsigned i = state->view.cluster.group_count; i < plan->count; i++)
		if (plan->steps[i].wanting &&
		    plan->steps[i].node == state->node)
			return plan->steps[i].why;
	for (unsigned i = 0; i < plan->count; i++)
		if (plan->steps[i].wanting)
			return plan->steps[i].why;
	return "";
}

/* ---- the answer ---- */

static void report_empty(const struct wait_state *state)
{
	admin_ok(state->call,
		 json_pack("{s:i, s:s, s:b}", "replicas", 0, "name",
			   state->name, "member", !state->leaves));
}

/* True: the call has ended. */
static bool check_end(struct wait_state *state, unsigned left)
{
	struct admin_call *call = state->call;
	const char *why = reason_of(state);
	const struct plan_member *member =
		plan_member_find(&state->view.cluster, state->node);

	if (state->leaves ? !member || member->state == DIRECTORY_MEMBER_REMOVED
			  : left == 0) {
		report_empty(state);
		return true;
	}
	if (overview_is_changing(&state->view.cluster, &state->view.plan))
		state->idle = 0;
	else
		state->idle++;
	if (state->idle < WAIT_IDLE_LOOKS)
		return false;
	if (state->leaves)
		admin_fail(
			call, ERR_INUSE,
			"%s cannot leave yet, but will as soon as possible: %s",
			state->name, why);
	else
		admin_ok(call, FIELDS("replicas", left, "name", state->name,
				      "why", why[0] ? why : NO_PLACE));
	return true;
}

static void tell_progress(struct wait_state *state, unsigned left)
{
	struct buf text = { 0 };

	buf_printf(&text, "%s has %u replica%s left; %s", state->name, left,
		   left == 1 ? "" : "s", reason_of(state));
	admin_progress_step(state->call, buf_slice(&text), state->most - left,
			    state->most);
	buf_fini(&text);
}

/* ---- LOOK ---- */

/* It may have left already. */
static void find_node(struct wait_state *state)
{
	const struct plan_member *member = plan_member_find_name(
		&state->view.cluster, slice_str(state->name));

	state->node = member ? member->node : 0;
}

static void stop(struct admin_call *call)
{
	struct wait_state *state = call->state;

	state->stopped = true;
	if (state->looking)
		return; /* looked() ends it */
	if (state->leaves && call->node->identity.removed)
		report_empty(state);
	else
		admin_fail(call, ERR_UNAVAILABLE,
			   "this node is shutting down; the other nodes "
			   "continue the operation");
}

static void look(struct admin_call *call);

static void looked(struct admin_call *call)
{
	struct wait_state *state = call->state;
	unsigned left;

	state->looking = false;
	if (state->stopped || admin_is_gone(call)) {
		stop(call);
		return;
	}
	if (!state->view.err) {
		if (state->node == 0)
			find_node(state);
		left = count_held(&state->view.cluster, state->node);
		if (left > state->most)
			state->most = left;
		if (check_end(state, left))
			return;
		tell_progress(state, left);
	}
	admin_after(call, WAIT_LOOK_MS, look);
}

static void look(struct admin_call *call)
{
	struct wait_state *state = call->state;

	state->looking = true;
	admin_look(call, &state->view, looked);
}

void admin_await_empty(struct admin_call *call, struct slice name, bool leaves)
{
	struct wait_state *state;

	if (admin_is(call, "wait", "no")) {
		admin_ok(call, NULL);
		return;
	}
	state = admin_new_state(call, sizeof(*state), NULL);
	memcpy(state->name, name.data, name.len);
	state->call = call;
	state->leaves = leaves;
	call->stop = stop;
	look(call);
}
