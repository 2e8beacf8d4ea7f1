/*
 * Each run closes or opens at most one group (fill_watch.h).
 *
 * A run needs no read index and ignores failures. If a stale node overwrites
 * or deletes another replica's setting, a later run corrects that.
 */
#include "node/jobs/fill_watch.h"

#include "base/log.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/directory/directory_command.h"
#include "node/flow/job.h"

#define WATCH_MS 1000 /* while a group is closed or a replica is parked */

struct fill_watch {
	struct job job;

	/* the change of this run */
	uint32_t group;     /* 0: none */
	uint64_t closed_by; /* 0: it is opened */
	bool for_halt;      /* and not for its size */
};

enum {
	FIND,
	PROPOSE,
	REPORT
};

static bool is_above(const struct node *node, struct replica *replica,
		     unsigned percent)
{
	struct store_env *env = replica_env(replica);
	uint64_t used;
	uint64_t size;

	if (!env)
		return false;
	store_env_fill(env, &used, &size);
	return used > size / 100 * node->settings->fill_limit / 100 * percent;
}

bool fill_watch_is_near(const struct node *node, struct replica *replica)
{
	return is_above(node, replica, FILL_CLOSE_PERCENT);
}

/* A parked replica sets the mark, and the next leader removes it. */
static bool halt_has_changed(const struct fill_watch *watch,
			     const struct directory_group *group,
			     struct replica *replica, bool is_marked)
{
	const struct node *node = watch->job.node;
	struct replica_status status;

	replica_get_status(replica, &status);
	if (is_marked)
		return status.leader;
	return status.parked && node->hooks->is_halted(node, group);
}

static void check_group(struct fill_watch *watch, struct store_txn *txn,
			const struct directory_group *group)
{
	const struct node *node = watch->job.node;
	struct replica *replica = node_replica(node, group->group);
	uint64_t closed_by;
	uint64_t own = 0;
	bool is_marked;

	for (unsigned i = 0; i < group->replica_count; i++)
		if (group->replicas[i].node == node->identity.node)
			own = group->replicas[i].raft_id;
	if (group->group == 0 || own == 0 || !replica)
		return;
	is_marked = group_is_halted(txn, group);
	closed_by = closed_group_by(txn, group);
	if (is_marked || closed_by != 0 || !replica_is_whole(replica))
		job_run_within(&watch->job, WATCH_MS);
	watch->for_halt = halt_has_changed(watch, group, replica, is_marked);
	if (watch->for_halt) {
		watch->group = group->group;
		watch->closed_by = is_marked ? 0 : own;
	}
	if (watch->for_halt || is_marked || !replica_is_whole(replica))
		return;
	if (closed_by == 0 && fill_watch_is_near(node, replica)) {
		watch->group = group->group;
		watch->closed_by = own;
	} else if (closed_by == own &&
		   !is_above(node, replica, FILL_REOPEN_PERCENT)) {
		watch->group = group->group;
		watch->closed_by = 0;
	}
}

static enum err check_groups(struct flow *flow, struct store_txn *txn)
{
	struct fill_watch *watch = flow->owner;
	struct directory_group group;
	struct directory_walk walk;

	watch->group = 0;
	directory_group_walk(&walk, txn);
	while (watch->group == 0 && directory_group_next(&walk, &group))
		check_group(watch, txn, &group);
	directory_walk_end(&walk);
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	return flow_check(flow, flow_read(flow, 0, check_groups), PROPOSE);
}

static struct flow_next propose(struct flow *flow)
{
	const struct fill_watch *watch = flow->owner;
	struct directory_setting_put command = { 0 };
	struct buf name = { 0 };
	struct buf value = { 0 };
	enum err err;

	if (watch->group == 0)
		return flow_end(flow, ERR_NONE);
	if (watch->for_halt)
		halted_group_add_setting(watch->group, &name);
	else
		closed_group_add_setting(watch->group, &name);
	if (watch->closed_by)
		buf_add_u64(&value, watch->closed_by);
	command.name = buf_slice(&name);
	command.value = buf_slice(&value);
	err = directory_setting_put_encode(&command, flow_command(flow));
	buf_fini(&name);
	buf_fini(&value);
	return flow_propose(flow, 0, DIRECTORY_SETTING_PUT, err, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	const struct fill_watch *watch = flow->owner;

	if (watch->closed_by)
		LOG_INFO("group %u is closed to new users: %s", watch->group,
			 watch->for_halt ? "its replicas are parked"
					 : "it nears its size limit");
	else
		LOG_INFO("group %u is open to new users again", watch->group);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[FIND] = { "find a group to change", find, THEN(PROPOSE) },
	[PROPOSE] = { "close or open it", propose, THEN(REPORT) },
	[REPORT] = { "log the change", report, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("the fill watch", steps);

const struct job_type fill_watch_job = {
	.name = "group-fill",
	JOB_STATE(struct fill_watch),
	.table = &table,
	.first_ms = WATCH_MS,
	.wakes = JOB_ON(MAIL_ADVANCED) | JOB_ON(DIRECTORY_ADVANCED) |
		 JOB_ON(REPORT_WANTED) | JOB_ON(REPLICA_LOST) |
		 JOB_ON(RELOADED) | JOB_ON(SETTINGS_CHANGED),
	.gather_ms = WATCH_MS,
};
