/*
 * Quiet groups: a replica is quiet only while that hides nothing, and an idle
 * cluster becomes quiet without losing its failover.
 */
#include <inttypes.h>

#include "../fail.h"
#include "../machine/net.h"
#include "judge_impl.h"
#include "raft/replica/replica_impl.h"

#define QUIET_MS 20000 /* after the last client, until each group was quiet */
#define FAILOVER_MS 10000 /* several split votes on a slow network */

/* A report and the next heartbeat have arrived by then, or the leader wakes. */
#define REPORT_STEPS 100

/* Steps in a row in which a quiet leader lacked this follower's report. */
static unsigned lacking[WORLD_NODES_MAX + 1][JUDGE_GROUPS_MAX];

/* Later than this, an awake replica might have timed out. */
static bool is_overdue(struct replica *replica, uint64_t heard_ms)
{
	const struct replica_pace *pace = replica->options.pace;

	return replica_now(replica) - heard_ms >
	       pace->election_ms + HEARTBEAT_MS - pace->heartbeat_ms;
}

static void check_leader(const struct world_node *own, struct replica *replica,
			 const struct compat_view *view)
{
	const struct raft_configuration *conf = compat_conf(&replica->raft);
	uint32_t group = replica->options.group;

	if (compat_is_transferring(&replica->raft))
		fail("n%u: group %u is quiet during a transfer", own->number,
		     group);
	for (unsigned i = 0; i < conf->n; i++) {
		uint64_t id = conf->servers[i].id;

		if (id == replica->options.raft_id)
			continue;
		if (replica_io_matched(&replica->io, id) == 0 ||
		    is_overdue(replica,
			       replica_report_heard(replica, id)->followed_ms))
			fail("n%u: group %u is quiet, and server %" PRIx64
			     " is silent",
			     own->number, group, id);
		if (replica_io_matched(&replica->io, id) < view->commit_index)
			fail("n%u: group %u is quiet, and server %" PRIx64
			     " is behind",
			     own->number, group, id);
	}
}

static bool lacks_report(struct world *world, struct replica *follower)
{
	const struct world_node *own =
		world_member(world, proposer_node(follower->leader));
	struct replica *leader =
		own ? node_replica(own->node, follower->options.group) : NULL;
	const struct replica_heard *heard =
		leader ? replica_report_heard(leader, follower->options.raft_id)
		       : NULL;

	/* A leader that is paused or deaf renews no report. */
	return heard && replica_is_quiet(leader) &&
	       own->process->paused_us < sim_now_us() &&
	       heard->hash != follower->reports.sent_hash;
}

void judge_quiet(struct world *world, unsigned node, struct replica *replica)
{
	uint32_t group = replica->options.group;
	struct compat_view view;

	if (!replica_is_quiet(replica) || !lacks_report(world, replica))
		lacking[node][group] = 0;
	if (!replica_is_quiet(replica))
		return;
	replica_view(replica, &view);
	/* The barrier of an idle log is noticed by the next tick. */
	if (view.last_stored == view.last_index &&
	    (view.commit_index != view.last_index ||
	     view.last_index != replica->quiet.index))
		fail("n%u: group %u is quiet, and its log has moved on", node,
		     group);
	if (view.state == RAFT_LEADER)
		check_leader(&world->nodes[node], replica, &view);
	else if (view.state != RAFT_FOLLOWER || replica->leader == 0 ||
		 is_overdue(replica, replica->quiet.heard_ms))
		fail("n%u: group %u is quiet without a leader", node, group);
	if (++lacking[node][group] > REPORT_STEPS)
		fail("n%u: group %u is quiet, and its leader has an old report",
		     node, group);
}

/* ---- when the clients have gone ---- */

static bool is_quiet(struct world *world, void *arg)
{
	const uint32_t *group = arg;

	for (unsigned i = 1; i <= world->count; i++) {
		const struct world_node *own = &world->nodes[i];
		const struct replica *replica =
			own->is_up ? node_replica(own->node, *group) : NULL;

		if (replica && !replica_is_quiet(replica))
			return false;
	}
	return true;
}

static void await_quiet(struct world *world, uint32_t group)
{
	if (world_await(world, QUIET_MS, is_quiet, &group))
		return;
	judge_tell(world);
	fail("group %u is idle, and does not go quiet", group);
}

void judge_silence(struct world *world)
{
	for (uint32_t group = 0; group < JUDGE_GROUPS_MAX; group++)
		await_quiet(world, group);
}

static bool has_other_leader(struct world *world, void *arg)
{
	const unsigned *node = arg;

	for (unsigned i = 1; i <= world->count; i++)
		if (i != *node && node_replica(world->nodes[i].node, 0)->led)
			return true;
	return false;
}

void judge_failover(struct world *world, bool is_deaf)
{
	unsigned node;

	await_quiet(world, 0);
	node = world_leader(world, 0);
	trace("n%u leads the quiet directory, and becomes %s", node,
	      is_deaf ? "deaf" : "mute");
	for (unsigned other = 1; other <= world->count; other++)
		net_cut(is_deaf ? other : node, is_deaf ? node : other, true);
	if (!world_await(world, FAILOVER_MS, has_other_leader, &node))
		fail("the quiet directory keeps a leader that is %s",
		     is_deaf ? "deaf" : "mute");
}
