/*
 * The moves of `rebalance`. It keeps several homes moving, then asks the
 * balancer for the replicas and waits. What has begun goes on without the call.
 */
#include "base/fault.h"
#include "cluster/directory/members/closed_group.h"
#include "node/core/node_peers.h"
#include "node/jobs/upkeep/upkeep.h"
#include "server/admin/accounts/admin_user_move.h"
#include "server/admin/placement/placement_status.h"
#include "server/admin/placement/rebalancing.h"

#define HOME_LOOK_MS 50
#define REPLICA_LOOK_MS 250
#define BLOCKED_LOOKS_MAX 120

/* After so many homes that could not move, no further one is tried. */
#define FAILURES_MAX 16

enum {
	LOOK,
	DECIDE,
	BEGUN,
	REQUEST,
	REQUESTED,
	LOOK_AGAIN,
	AWAIT
};

static void fail_home(struct rebalancing *r, struct rebalance_home *home,
		      const char *reason)
{
	home->target = 0;
	if (r->failed++ == 0)
		buf_printf(&r->failure, "%s %.*s stays in group %u: %s",
			   home->is_shared ? "shared folder" : "user",
			   SLICE_FMT(home->name), home->source, reason);
}

/* ---- homes ---- */

static void close_slot(struct rebalancing *r, struct store_txn *txn,
		       const struct rebalance_slot *slot)
{
	struct rebalance_home *home = slot->home;
	const char *reason = directory_move_reason_text(slot->reason);
	uint64_t root;
	uint32_t group =
		directory_home_find(txn, home->name, home->is_shared, &root);

	if (group == 0) /* removed or renamed */
		home->target = 0;
	else if (group == home->target)
		r->moved++;
	else
		fail_home(r, home,
			  *reason ? reason : "the move was rolled back");
}

static enum err read_moves(struct flow *flow, struct store_txn *txn)
{
	struct rebalancing *r = admin_state(flow);
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	unsigned count = directory_moves(txn, &r->intents_after, moves);
	unsigned kept = 0;

	r->switches = placement_read_switches(txn);
	r->open_in_cluster = count;
	for (unsigned i = 0; i < r->open_count; i++) {
		struct rebalance_slot slot = r->open[i];
		unsigned at = 0;

		while (at < count && moves[at].id != slot.move)
			at++;
		if (at == count) {
			close_slot(r, txn, &slot);
			continue;
		}
		slot.reason = moves[at].reason;
		r->open[kept++] = slot;
	}
	r->open_count = kept;
	r->next_is_less_safe =
		r->at < r->plan.home_count &&
		group_is_less_safe(txn, r->plan.homes[r->at].target,
				   r->plan.homes[r->at].source);
	return ERR_NONE;
}

static struct flow_next look_then(struct flow *flow, unsigned next)
{
	if (flow->node->stopping || admin_is_gone(flow->owner))
		return admin_refuse(flow, ERR_UNAVAILABLE,
				    "this node is shutting down; the moves "
				    "that have begun go on");
	return flow_read_on_pool(flow, 0, read_moves, next);
}

static struct flow_next look(struct flow *flow)
{
	return look_then(flow, DECIDE);
}

static bool has_patience(const struct rebalancing *r)
{
	return r->blocked_looks <
	       TUNED(rebalance_blocked_looks, BLOCKED_LOOKS_MAX);
}

/* A new group gets its replicas within seconds. */
static struct flow_next await_target(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);

	if (!has_patience(r)) {
		fail_home(r, &r->plan.homes[r->at++],
			  "its new group lacks replicas; see `murderctl "
			  "status`");
		return flow_go(flow, LOOK);
	}
	r->blocked_looks++;
	admin_progress_step(flow->owner,
			    SLICE_LIT("waiting for the replicas of a group"),
			    r->at - r->open_count, r->plan.home_count);
	return flow_delay(flow, REPLICA_LOOK_MS, LOOK);
}

static struct flow_next begin(struct flow *flow,
			      const struct rebalance_home *home)
{
	const struct directory_move_shared shared = { home->name,
						      home->target };
	const struct directory_move_user user = {
		.action = DIRECTORY_MOVE_BEGIN,
		.name = home->name,
		.group = home->target,
	};

	if (!home->is_shared)
		return admin_propose_user_move(flow, &user, BEGUN);
	return flow_propose(
		flow, 0, DIRECTORY_MOVE_SHARED,
		directory_move_shared_encode(&shared, flow_command(flow)),
		BEGUN);
}

static struct flow_next decide(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);
	bool has_more = r->at < r->plan.home_count && r->failed < FAILURES_MAX;

	if (!has_more && r->open_count == 0) {
		r->blocked_looks = 0;
		return flow_go(flow, REQUEST);
	}
	if (has_more && r->next_is_less_safe)
		return await_target(flow);
	if (has_more && !r->switches.paused &&
	    r->open_count < REBALANCE_PARALLEL &&
	    r->open_in_cluster < DIRECTORY_MOVES_MAX)
		return begin(flow, &r->plan.homes[r->at]);
	admin_progress_step(
		flow->owner,
		slice_str(r->switches.paused
				  ? "placement is paused"
				  : "moving users and shared folders"),
		r->at - r->open_count, r->plan.home_count);
	return flow_delay(flow, HOME_LOOK_MS, LOOK);
}

static struct flow_next begun(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);
	struct rebalance_home *home = &r->plan.homes[r->at];
	struct directory_move_user_result result;

	if (flow->err == ERR_LIMIT)
		return flow_delay(flow, HOME_LOOK_MS, LOOK);
	r->at++;
	if (flow->err == ERR_NOTFOUND || flow->err == ERR_EXISTS)
		home->target = 0; /* it was removed, or is there already */
	else if (flow->err == ERR_INUSE)
		fail_home(r, home, "another command is moving it");
	else if (flow->err)
		return admin_refuse_command(flow);
	else if (directory_move_user_result(flow_result(flow), &result))
		return flow_end(flow, ERR_CORRUPT);
	else
		r->open[r->open_count++] =
			(struct rebalance_slot){ .home = home,
						 .move = result.id };
	return flow_read_index(flow, 0, LOOK);
}

/* ---- replicas ---- */

static struct flow_next conclude(struct flow *flow)
{
	const struct rebalancing *r = admin_state(flow);

	if (r->failed == 0)
		return flow_end(flow, ERR_NONE);
	return admin_refuse(
		flow, ERR_CANCELLED,
		"only %zu of %zu users and shared folders have moved; %.*s",
		r->moved, r->plan.home_count,
		SLICE_FMT(buf_slice(&r->failure)));
}

static struct flow_next request(struct flow *flow)
{
	const struct rebalancing *r = admin_state(flow);

	if (r->before.member_count == 1)
		return conclude(flow);
	if (r->moved > 0) {
		node_peers_tell(flow->node, 0, TOLD_SWEEP, SLICE_NONE);
		upkeep_sweep_soon(flow->node->upkeep);
	}
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT,
			    placement_setting_encode(PLACEMENT_REQUESTED, "yes",
						     flow_command(flow)),
			    REQUESTED);
}

static struct flow_next requested(struct flow *flow)
{
	return flow->err ? admin_refuse_command(flow)
			 : flow_read_index(flow, 0, LOOK_AGAIN);
}

static struct flow_next look_again(struct flow *flow)
{
	return look_then(flow, AWAIT);
}

static struct flow_next await(struct flow *flow)
{
	struct rebalancing *r = admin_state(flow);
	struct placement_progress progress = placement_progress(flow->node);
	struct buf text = { 0 };
	struct flow_next next;

	if (r->switches.cancelled)
		return admin_refuse(flow, ERR_CANCELLED,
				    "`murderctl placement off` has cancelled "
				    "the moves of replicas");
	if (!r->switches.requested)
		return conclude(flow);
	if (progress.state == PLACEMENT_UNKNOWN ||
	    progress.state == PLACEMENT_BLOCKED ||
	    progress.state == PLACEMENT_ABANDONED)
		r->blocked_looks++;
	else
		r->blocked_looks = 0;
	if (progress.moves > r->most_moves)
		r->most_moves = progress.moves;
	placement_describe(r->switches, progress, &text);
	admin_progress_step(flow->owner, buf_slice(&text),
			    r->most_moves - progress.moves, r->most_moves);
	if (has_patience(r))
		next = flow_delay(flow, REPLICA_LOOK_MS, LOOK_AGAIN);
	else
		next = admin_refuse(flow, ERR_UNAVAILABLE,
				    "replicas cannot move now, but will as "
				    "soon as possible: %s; "
				    "see `murderctl status`",
				    buf_cstr(&text));
	buf_fini(&text);
	return next;
}

static const struct flow_step steps[] = {
	[LOOK] = { "look at the moving homes", look, THEN(DECIDE) },
	[DECIDE] = { "begin a move, or wait", decide,
		     THEN(LOOK, BEGUN, REQUEST) },
	[BEGUN] = { "check the result", begun, THEN(LOOK), TAKES_ERRORS },
	[REQUEST] = { "ask for the replicas", request, THEN(REQUESTED) },
	[REQUESTED] = { "check the request", requested, THEN(LOOK_AGAIN),
			TAKES_ERRORS },
	[LOOK_AGAIN] = { "look at the request", look_again, THEN(AWAIT) },
	[AWAIT] = { "wait for the replicas", await, THEN(LOOK_AGAIN) },
};

const struct flow_table rebalance_run_table = FLOW_TABLE("rebalance", steps);
