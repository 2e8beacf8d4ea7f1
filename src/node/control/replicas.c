/*
 * A job that makes this node's replicas follow the directory, one at a time. A
 * new replica begins empty, and takes part as soon as its leader adds it.
 *
 * A copy of the directory that is behind must not be believed: after a start it
 * may be one from before a replica came, or from before it went.
 *
 * The identity comes first: a node that dies on the way opens the replica at
 * its next start, under the id that the directory has given. A failed write is
 * tried again later; a disk that cannot make the files ends the process (R5).
 */
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/members/vacant_group.h"
#include "cluster/directory/directory.h"
#include "node/core/body_volume.h"
#include "node/core/keeper.h"
#include "node/core/node_groups.h"
#include "node/core/remotes.h"
#include "node/control/reports.h"
#include "node/control/retire.h"
#include "node/flow/flow_directory.h"
#include "node/flow/job.h"
#include "node/jobs/upkeep/upkeep.h"

/* Free bytes without which no replica is added. */
#define REPLICAS_ROOM_MIN ((uint64_t)1024 * 1024)

#define REPLICAS_RETRY_MS 1000 /* after a failure */

struct replicas {
	struct job job;
	uint64_t delays; /* for tests: changes that were put off */

	/* What the last look has found; at most one of the three. */
	struct node_group *made; /* its `make` is to be cleared */
	struct node_group *unwanted;
	struct identity_replica wanted; /* raft_id 0: nothing is missing */
	bool no_room; /* on the disk, for the files of a new replica */

	struct keeper_write write;
	struct node_group *opened;
};

enum {
	CATCH_UP,
	COMPARE,
	CHANGE,
	MADE,
	PREPARE,
	OPEN,
	PUBLISH
};

/* ---- comparing, on a worker ---- */

/* The replica of this node that the row names; NULL: none. */
static const struct directory_replica *ours(const struct directory_group *row,
					    uint32_t node)
{
	for (unsigned i = 0; i < row->replica_count; i++)
		if (row->replicas[i].node == node)
			return &row->replicas[i];
	return NULL;
}

/* Nobody else has it and it never served: there is nothing that it lacks. */
static bool is_new(const struct directory_group *row,
		   const struct directory_replica *replica)
{
	return row->replica_count == 1 &&
	       replica->role == DIRECTORY_REPLICA_VOTER &&
	       replica->state == DIRECTORY_REPLICA_JOINING;
}

/* True: it is to be changed. The directory itself comes with a start only. */
static bool differs(struct replicas *replicas,
		    const struct directory_group *row)
{
	const struct node *node = replicas->job.node;
	const struct directory_replica *replica =
		ours(row, node->identity.node);
	struct node_group *here = node_group_find(node, row->group);
	bool same;

	if (row->group == 0 || (!here && !replica))
		return false;
	same = here && replica && here->raft_id == replica->raft_id;
	if (same && replica->state == DIRECTORY_REPLICA_SERVING)
		atomic_store(&here->provisional, false); /* if a read failed */
	if (here && here->make && !atomic_load(&here->provisional) &&
	    !(same && replica->state == DIRECTORY_REPLICA_JOINING)) {
		replicas->made = here;
		return true;
	}
	if (same)
		return false;
	if (here)
		replicas->unwanted = here;
	else
		replicas->wanted = (struct identity_replica){
			.group = row->group,
			.raft_id = replica->raft_id,
			.make = is_new(row, replica),
		};
	return true;
}

/* A record can also be missing after a recovery: that replica is kept. */
static struct node_group *find_dissolved(const struct node *node,
					 struct store_txn *txn)
{
	for (unsigned i = 1; i < atomic_load(&node->group_count); i++)
		if (group_was_dissolved(txn, node_group(node, i)->number))
			return node_group(node, i);
	return NULL;
}

static enum err find_difference(struct flow *flow, struct store_txn *txn)
{
	struct replicas *replicas = flow->owner;
	struct directory_group *row = mem_zalloc(1, sizeof(*row));
	struct directory_walk walk;

	replicas->no_room = volumes_lack(flow->node, REPLICAS_ROOM_MIN);
	replicas->made = NULL;
	replicas->wanted = (struct identity_replica){ 0 };
	replicas->unwanted = find_dissolved(flow->node, txn);
	directory_group_walk(&walk, txn);
	while (!replicas->unwanted && directory_group_next(&walk, row) &&
	       !differs(replicas, row))
		;
	directory_walk_end(&walk);
	mem_free(row);
	return replicas->made || replicas->unwanted || replicas->wanted.raft_id
		       ? ERR_NONE
		       : ERR_END;
}

/* ---- the steps ---- */

static struct flow_next compare(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, find_difference, CHANGE);
}

static void written(struct keeper_write *write)
{
	flow_resume(write->owner, write->err);
}

static struct flow_next put_in_identity(struct flow *flow,
					const struct identity_replica *replica,
					unsigned next)
{
	struct replicas *replicas = flow->owner;

	identity_put_replica(&flow->node->identity, replica);
	replicas->write.owner = flow;
	keeper_write(flow->node->keeper, &replicas->write, written);
	return flow_wait(next);
}

/*
 * The group exists. If its first replica kept `make` and lost or discarded its
 * log, the next start would create the group again, empty and with a second
 * leader. So this is durable before the replica can be retired. A provisional
 * one keeps `make`, or it would serve after a crash during its retirement.
 */
static struct flow_next clear_make(struct flow *flow)
{
	const struct replicas *replicas = flow->owner;
	const struct identity_replica replica = {
		.group = replicas->made->number,
		.raft_id = replicas->made->raft_id,
	};

	return put_in_identity(flow, &replica, MADE);
}

static struct flow_next change(struct flow *flow)
{
	struct replicas *replicas = flow->owner;
	struct node *node = flow->node;

	if (replicas->delays != TUNED(replicas_delays, 0)) {
		replicas->delays++;
		return flow_end(flow, ERR_BUSY);
	}
	if (replicas->made)
		return clear_make(flow);
	if (replicas->unwanted) {
		retire_begin(node->retire, replicas->unwanted, flow);
		upkeep_groups_changed(node->upkeep);
		return flow_wait(CATCH_UP);
	}
	if (atomic_load(&node->group_count) == NODE_GROUPS_MAX) {
		LOG_ERROR("group %u: cannot add a local replica: this node has "
			  "reached the limit of %u groups",
			  replicas->wanted.group, NODE_GROUPS_MAX);
		return flow_end(flow, ERR_LIMIT);
	}
	if (replicas->no_room)
		return flow_end(flow, ERR_FULL);
	return put_in_identity(flow, &replicas->wanted, PREPARE);
}

static struct flow_next made(struct flow *flow)
{
	struct replicas *replicas = flow->owner;

	replicas->made->make = false;
	return flow_go(flow, CATCH_UP);
}

static enum err open_proposer(struct flow *flow)
{
	const struct replicas *replicas = flow->owner;

	(void)remotes_open(flow->node->remotes, replicas->wanted.group);
	return ERR_NONE;
}

/* Proposers belong to the log loop. */
static struct flow_next prepare(struct flow *flow)
{
	return flow_on(flow, io_loop_executor(flow->node->log), open_proposer,
		       OPEN);
}

static enum err open_files(struct flow *flow)
{
	struct replicas *replicas = flow->owner;

	CRASH_POINT("replica_open");
	return node_group_open(flow->node, &replicas->wanted,
			       &replicas->opened);
}

static struct flow_next open_replica(struct flow *flow)
{
	return flow_on_pool(flow, open_files, PUBLISH);
}

static struct flow_next publish(struct flow *flow)
{
	const struct replicas *replicas = flow->owner;
	struct node *node = flow->node;
	struct node_group *group = replicas->opened;

	if (flow->err)
		fail_stop("cannot create a replica: %s", err_text(flow->err));
	CRASH_POINT("replica_opened");
	/* A sweep must not drop what its rows will name (model step B8). */
	upkeep_groups_changed(node->upkeep);
	node_group_publish(node, group);
	LOG_INFO("group %u: added a local replica (raft id %llx)",
		 group->number, (unsigned long long)group->raft_id);
	if (replicas->job.is_stopped) /* the next start begins with it */
		return flow_end(flow, ERR_NONE);
	node_group_start(group);
	reports_hurry(node->reports);
	return flow_go(flow, CATCH_UP);
}

static const struct flow_step steps[] = {
	[CATCH_UP] = { "catch up", flow_refresh, THEN(COMPARE) },
	[COMPARE] = { "read the groups", compare, THEN(CHANGE) },
	[CHANGE] = { "add or remove a replica", change,
		     THEN(MADE, CATCH_UP, PREPARE), WAITS_LONG },
	[MADE] = { "note that its group exists", made, THEN(CATCH_UP) },
	[PREPARE] = { "make its proposer", prepare, THEN(OPEN) },
	[OPEN] = { "open it", open_replica, THEN(PUBLISH) },
	[PUBLISH] = { "start it", publish, THEN(CATCH_UP), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("the replicas", steps);

const struct job_type replicas_job = {
	.name = "replicas",
	JOB_STATE(struct replicas),
	.table = &table,
	.wakes = JOB_ON(GROUPS_CHANGED),
	.retry_ms = REPLICAS_RETRY_MS,
	.longest_ms = REPLICAS_RETRY_MS,
	.is_basic = true,
};
