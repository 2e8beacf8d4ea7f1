/*
 * `node may-stop`: whether the cluster can lose a node now. With --wait it
 * looks again until that is so.
 */
#include "cluster/plan/node_safety.h"
#include "server/admin/admin_call.h"

#define LOOK_MS 500

/* A majority that is lost for longer is no hiccup, and ends the wait. */
#define NO_MAJORITY_MS 20000

struct may_stop {
	struct admin_view view;
	struct slice name;
	struct buf why;
	uint64_t began_ms;
	uint64_t majority_at_ms; /* the last look that found one */
	bool looking;
	bool stopped;
};

static void state_fini(struct admin_call *call)
{
	struct may_stop *state = call->state;

	admin_view_fini(&state->view);
	buf_fini(&state->why);
}

static void stop(struct admin_call *call)
{
	struct may_stop *state = call->state;

	state->stopped = true;
	if (!state->looking)
		admin_fail(call, ERR_UNAVAILABLE, "this node is shutting down");
}

static void look(struct admin_call *call);

/*
 * A node that has just stopped still counts as heard. So only reports since the
 * command's start count, and there is no refusal before they are due.
 */
static void judge(struct admin_call *call, const struct plan_member *member)
{
	struct may_stop *state = call->state;
	struct plan_cluster *cluster = &state->view.cluster;
	uint64_t now_ms = admin_now_ms(call);
	bool is_early = now_ms - state->began_ms < cluster->limits.healthy_ms;
	enum node_safety safety;
	bool waits;

	if (is_early)
		cluster->limits.healthy_ms = now_ms - state->began_ms;
	buf_clear(&state->why);
	buf_printf(&state->why,
		   "%.*s must not stop: ", SLICE_FMT(member->name));
	safety = node_safety_of(cluster, member->node, &state->why);
	if (safety != NODE_LACKS_MAJORITY)
		state->majority_at_ms = now_ms;
	waits = admin_given(call, "waits") &&
		now_ms - state->majority_at_ms <= NO_MAJORITY_MS;
	if (safety == NODE_MAY_STOP) {
		admin_ok(call, FIELDS("name", member->name));
	} else if (is_early || waits) {
		if (!is_early)
			admin_progress_step(call, buf_slice(&state->why), 0, 0);
		admin_after(call, LOOK_MS, look);
	} else {
		admin_fail(call, ERR_INUSE, "%s; see `murderctl status`",
			   buf_cstr(&state->why));
	}
}

static void looked(struct admin_call *call)
{
	struct may_stop *state = call->state;
	const struct plan_member *member =
		plan_member_find_name(&state->view.cluster, state->name);

	state->looking = false;
	if (state->stopped || admin_is_gone(call))
		stop(call);
	else if (state->view.err)
		admin_fail(call, ERR_UNAVAILABLE,
			   "the directory cannot be read");
	else if (!member)
		admin_fail(call, ERR_NOTFOUND, "no member has the name %.*s",
			   SLICE_FMT(state->name));
	else
		judge(call, member);
}

static void look(struct admin_call *call)
{
	struct may_stop *state = call->state;

	state->looking = true;
	admin_look(call, &state->view, looked);
}

void admin_node_may_stop(struct admin_call *call)
{
	struct may_stop *state =
		admin_new_state(call, sizeof(*state), state_fini);

	state->name = admin_filled(call, "name")
			      ? admin_name(call)
			      : slice_str(call->node->identity.name);
	state->began_ms = admin_now_ms(call);
	state->majority_at_ms = state->began_ms;
	call->stop = stop;
	look(call);
}
