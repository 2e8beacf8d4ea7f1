/*
 * `node may-stop`: whether the cluster can lose a node now. With --wait it
 * looks again until that is so, and takes a lease.
 *
 *   LOOK -> JUDGE -> write the lease -> read index -> LOOK -> JUDGE -> yes
 *
 * The lease of any other node is a reason to wait. Of two nodes that write
 * theirs at once, at least one sees the other's afterwards. That one deletes
 * its own, and tries again after a pause. A lease ends when its node has
 * restarted, or after LEASE_MS, so a caller that dies holds nothing up.
 */
#include "base/fault.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/members/node_marks.h"
#include "cluster/plan/node_safety.h"
#include "cluster/plan/plan_rules.h"
#include "node/core/cluster_clock.h"
#include "server/admin/admin_call.h"

#define LOOK_MS 500

/* A majority that is lost for longer is no hiccup, and ends the wait. */
#define NO_MAJORITY_MS 20000

/* From the answer until the others see that the node has stopped. */
#define LEASE_MS 30000

struct may_stop {
	struct admin_view view;
	struct slice name;
	uint32_t node;
	struct buf why;
	uint64_t began_ms;
	uint64_t majority_at_ms; /* the last look that found one */
	bool has_written;        /* a lease, since the last look */
	bool was_leased;         /* by another call, whose lease must stay */
	bool busy;
	bool stopped;
};

static void state_fini(struct admin_call *call)
{
	struct may_stop *state = call->state;

	buf_fini(&state->why);
}

static void stop(struct admin_call *call)
{
	struct may_stop *state = call->state;

	state->stopped = true;
	if (!state->busy)
		admin_fail(call, ERR_UNAVAILABLE, "this node is shutting down");
}

/* After a wait. False: the call has ended. */
static bool goes_on(struct admin_call *call)
{
	struct may_stop *state = call->state;

	state->busy = false;
	if (!state->stopped && !admin_is_gone(call))
		return true;
	stop(call);
	return false;
}

static void look(struct admin_call *call);

/* ---- leases ---- */

/* One from the future is as short, or a wrong clock would block all stops. */
static bool has_lease(const struct admin_call *call, uint32_t node)
{
	uint64_t lease_ms = TUNED(stop_lease_ms, LEASE_MS);
	uint64_t now_ms = node_time_ms(call->node);
	struct node_mark mark;

	return node_mark_find(call->txn, NODE_MARK_LEASE, node, &mark) &&
	       !mark.has_restarted && now_ms < mark.time_ms + lease_ms &&
	       mark.time_ms < now_ms + lease_ms;
}

static const struct plan_member *find_other_lease(const struct admin_call *call)
{
	const struct may_stop *state = call->state;
	const struct plan_cluster *cluster = &state->view.cluster;

	for (unsigned i = 0; i < cluster->member_count; i++)
		if (cluster->members[i].node != state->node &&
		    has_lease(call, cluster->members[i].node))
			return &cluster->members[i];
	return NULL;
}

static void put_lease(struct admin_call *call, uint64_t time_ms,
		      admin_step *next)
{
	struct may_stop *state = call->state;
	enum err err = node_mark_encode(call->txn, NODE_MARK_LEASE, state->node,
					time_ms, admin_body(call));

	if (!admin_read_end(call))
		return;
	state->busy = true;
	admin_try_propose(call, 0, DIRECTORY_SETTING_PUT, err, next);
}

static void lease_failed(struct admin_call *call)
{
	struct may_stop *state = call->state;

	if (admin_now_ms(call) - state->majority_at_ms <= NO_MAJORITY_MS)
		admin_after(call, LOOK_MS, look);
	else
		admin_fail(call, ERR_UNAVAILABLE,
			   "%.*s must not stop: the directory cannot record a "
			   "lease (%s); see `murderctl status`",
			   SLICE_FMT(state->name), err_text(call->flow.err));
}

static void lease_read(struct admin_call *call)
{
	struct may_stop *state = call->state;

	if (!goes_on(call))
		return;
	state->has_written = call->flow.err == ERR_NONE;
	if (state->has_written)
		look(call);
	else
		lease_failed(call);
}

static void lease_written(struct admin_call *call)
{
	if (call->flow.err)
		lease_read(call);
	else
		admin_try_read_index(call, 0, lease_read);
}

/* Rivals pause for different times. A lease that stays ends by itself. */
static void lease_deleted(struct admin_call *call)
{
	struct random *random = call->node->random;
	uint16_t pause;

	if (!goes_on(call))
		return;
	random->fill(random, &pause, sizeof(pause));
	admin_after(call, pause % (2 * LOOK_MS), look);
}

/* ---- judging ---- */

/*
 * A node that has just stopped still counts as heard. So only reports since the
 * command's start count, and there is no refusal before they are due.
 */
static enum node_safety find_safety(struct admin_call *call, bool *is_early_r)
{
	struct may_stop *state = call->state;
	struct plan_cluster *cluster = &state->view.cluster;
	uint64_t age_ms = admin_now_ms(call) - state->began_ms;

	/* The node itself must count as running unless it surely does not. */
	if (plan_is_heard(cluster, state->node))
		cluster->members[plan_place_of(cluster, state->node)]
			.silent_ms = 0;
	*is_early_r = age_ms < cluster->limits.healthy_ms;
	if (*is_early_r)
		cluster->limits.healthy_ms = age_ms;
	buf_clear(&state->why);
	return node_safety_of(cluster, state->node, &state->why);
}

static void allow(struct admin_call *call, const struct plan_member *member)
{
	struct may_stop *state = call->state;

	if (state->why.len > 0)
		admin_warn(call, "users will notice: %s",
			   buf_cstr(&state->why));
	admin_ok(call, FIELDS("name", member->name));
}

static void refuse(struct admin_call *call, bool is_early)
{
	struct may_stop *state = call->state;
	bool waits =
		admin_given(call, "waits") &&
		admin_now_ms(call) - state->majority_at_ms <= NO_MAJORITY_MS;
	struct buf text = { 0 };

	buf_printf(&text, "%.*s must not stop: %s", SLICE_FMT(state->name),
		   buf_cstr(&state->why));
	if (waits && !is_early)
		admin_progress_step(call, buf_slice(&text), 0, 0);
	if (!waits && !is_early)
		admin_fail(call, ERR_INUSE, "%s; see `murderctl status`",
			   buf_cstr(&text));
	else if (admin_read_end(call))
		admin_after(call, LOOK_MS, look);
	buf_fini(&text);
}

static void judge(struct admin_call *call)
{
	struct may_stop *state = call->state;
	const struct plan_cluster *cluster = &state->view.cluster;
	const struct plan_member *member =
		plan_member_find(cluster, state->node);
	/* A node that is down already takes nothing away. */
	bool needs_lease = member->silent_ms <= cluster->limits.healthy_ms &&
			   node_has(call->node, FEATURE_STOP_LEASES);
	const struct plan_member *rival =
		needs_lease ? find_other_lease(call) : NULL;
	bool has_written = state->has_written;
	bool is_early;
	enum node_safety safety = find_safety(call, &is_early);

	state->has_written = false;
	if (rival && safety <= NODE_HAS_NO_SPARE) {
		safety = NODE_IS_NEEDED;
		buf_clear(&state->why);
		buf_printf(&state->why, "%.*s has just been allowed to stop",
			   SLICE_FMT(rival->name));
	}
	if (safety == NODE_IS_NEEDED)
		state->majority_at_ms = admin_now_ms(call);
	if (safety >= NODE_IS_NEEDED && has_written && !state->was_leased) {
		put_lease(call, 0, lease_deleted);
	} else if (safety >= NODE_IS_NEEDED) {
		refuse(call, is_early);
	} else if (needs_lease && !has_written && admin_given(call, "waits")) {
		state->was_leased = has_lease(call, state->node);
		put_lease(call, node_time_ms(call->node), lease_written);
	} else {
		allow(call, member);
	}
}

static void looked(struct admin_call *call)
{
	struct may_stop *state = call->state;
	const struct plan_member *member =
		plan_member_find_name(&state->view.cluster, state->name);

	if (!goes_on(call))
		return;
	if (state->view.err) {
		admin_fail(call, ERR_UNAVAILABLE,
			   "the directory cannot be read");
	} else if (!member) {
		admin_fail(call, ERR_NOTFOUND, "no member has the name %.*s",
			   SLICE_FMT(state->name));
	} else {
		state->node = member->node;
		admin_read(call, judge);
	}
}

static void look(struct admin_call *call)
{
	struct may_stop *state = call->state;

	state->busy = true;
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
