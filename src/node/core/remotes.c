/*
 * Proposers of a node, by group.
 *
 * woken -> LOOK (main loop): the rows of all mail groups -> on the log loop:
 *     unknown so far: opened, and from then on found; told who has it
 *
 * "Taken" and "fenced" are said to the one life that this node has in a group,
 * and mean what they say: a restored disk, a clone, a removed node.
 */
#include "node/core/remotes.h"

#include <stdatomic.h>

#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory.h"
#include "node/core/cluster_clock.h"
#include "raft/replica/requests/remote.h"
#include "node/core/node.h"
#include "node/core/node_groups.h"
#include "node/core/node_peers.h"
#include "node/core/node_read.h"
#include "node/mesh/peers.h"

_Static_assert(REMOTE_REPLICAS_MAX <= DIRECTORY_REPLICAS_MAX,
	       "more than enough are known");

struct remote_group {
	struct remotes *remotes;
	uint32_t number;
	struct remote *remote;
	struct keeper_raise raise; /* the start count is too low */
};

struct remotes {
	struct node *node;
	/* grows only, on the log loop */
	struct remote_group *_Atomic groups[DIRECTORY_GROUPS_MAX];
	_Atomic unsigned count;
	atomic_bool woken;
	struct task task;
	struct task stop_task;
	unsigned left; /* to stop */
	remotes_stopped *stopped;
};

/* Who has a group: from the directory to the log loop. */
struct remote_change {
	struct task task;
	struct remotes *remotes;
	uint32_t group;
	uint64_t raft_ids[REMOTE_REPLICAS_MAX];
	size_t count;
};

static struct executor *log_of(const struct remotes *remotes)
{
	return io_loop_executor(remotes->node->log);
}

static struct executor *main_of(const struct remotes *remotes)
{
	return io_loop_executor(remotes->node->main);
}

static struct remote_group *find(const struct remotes *remotes, uint32_t group)
{
	unsigned count = atomic_load(&remotes->count);

	for (unsigned i = 0; i < count; i++) {
		struct remote_group *found = atomic_load(&remotes->groups[i]);

		if (found->number == group)
			return found;
	}
	return NULL;
}

/* ---- the start count is too low for a group ---- */

static void raised(struct task *task)
{
	struct remote_group *group =
		container_of(task, struct remote_group, raise.task);

	remote_raised(group->remote, node_start_count(group->remotes->node));
}

static void hook_raise(void *arg, struct remote *remote unused_arg,
		       uint32_t at_least)
{
	struct remote_group *group = arg;

	keeper_raise(group->remotes->node, &group->raise, at_least, raised);
}

static void hook_fenced(void *arg, struct remote *remote unused_arg)
{
	const struct remote_group *group = arg;

	node_is_fenced(group->remotes->node);
}

/* ---- opening, on the log loop or before it runs ---- */

static struct remote *open_remote(struct remote_group *group)
{
	struct node *node = group->remotes->node;
	struct remote_options options = {
		.group = group->number,
		.node = node->identity.node,
		.start_count = node_start_count(node),
		.boot = random_u64(node->random) | 1,
		.election_ms = node->settings->election_timeout_ms,
		.net = peers_net(node->peers),
		.log_loop = io_loop_executor(node->log),
		.timers = io_loop_timers(node->log),
		.clock = cluster_clock_for_log(node->clock),
		.hooks = {
			.arg = group,
			.raise = hook_raise,
			.fenced = hook_fenced,
		},
	};

	return remote_open(&options);
}

static struct remote_group *group_get(struct remotes *remotes, uint32_t number)
{
	struct remote_group *group = find(remotes, number);
	unsigned count = atomic_load(&remotes->count);

	if (group)
		return group;
	MUST(count < DIRECTORY_GROUPS_MAX); /* the directory has no more */
	group = mem_zalloc(1, sizeof(*group));
	group->remotes = remotes;
	group->number = number;
	group->remote = open_remote(group);
	node_groups_inherit(remotes->node, remote_proposer(group->remote));
	atomic_store(&remotes->groups[count], group);
	atomic_store(&remotes->count, count + 1);
	return group;
}

struct proposer *remotes_open(struct remotes *remotes, uint32_t group)
{
	return remote_proposer(group_get(remotes, group)->remote);
}

void remotes_carry(struct remotes *remotes, uint32_t group)
{
	struct remote_group *found = find(remotes, group);

	if (found)
		remote_carry(found->remote);
}

static void change_run(struct task *task)
{
	struct remote_change *change =
		container_of(task, struct remote_change, task);
	struct remote_group *group = group_get(change->remotes, change->group);

	remote_set_replicas(group->remote, change->raft_ids, change->count);
	mem_free(change);
}

/* ---- LOOK ---- */

static void add_replicas(struct remote_change *change,
			 const struct directory_group *row,
			 enum directory_replica_role role)
{
	uint32_t self = change->remotes->node->identity.node;

	for (unsigned i = 0; i < row->replica_count; i++)
		if (row->replicas[i].role == role &&
		    row->replicas[i].node != self &&
		    change->count < REMOTE_REPLICAS_MAX)
			change->raft_ids[change->count++] =
				row->replicas[i].raft_id;
}

/* Voters lead; a standby knows who does. */
static void look_at_group(struct remotes *remotes,
			  const struct directory_group *row)
{
	struct remote_change *change;

	if (row->group == 0 || row->replica_count == 0)
		return;
	change = mem_zalloc(1, sizeof(*change));
	change->remotes = remotes;
	change->group = row->group;
	add_replicas(change, row, DIRECTORY_REPLICA_VOTER);
	add_replicas(change, row, DIRECTORY_REPLICA_STANDBY);
	task_post(log_of(remotes), &change->task, change_run);
}

static void look(struct task *task)
{
	struct remotes *remotes = container_of(task, struct remotes, task);
	struct directory_group *row;
	struct directory_walk walk;
	struct store_txn *txn;

	atomic_store(&remotes->woken, false);
	if (remotes->node->stopping || !node_read_begin(remotes->node, 0, &txn))
		return;
	row = mem_zalloc(1, sizeof(*row));
	directory_group_walk(&walk, txn);
	while (directory_group_next(&walk, row))
		look_at_group(remotes, row);
	directory_walk_end(&walk);
	store_end(&txn);
	mem_free(row);
}

void remotes_wake(struct remotes *remotes)
{
	if (!atomic_exchange(&remotes->woken, true))
		task_post(main_of(remotes), &remotes->task, look);
}

/* ---- for the rest of the node ---- */

struct proposer *remotes_proposer(struct remotes *remotes, uint32_t group)
{
	struct remote_group *found = find(remotes, group);

	return found ? remote_proposer(found->remote) : NULL;
}

struct remote *remotes_group(struct remotes *remotes, uint32_t group)
{
	struct remote_group *found = find(remotes, group);

	return found ? found->remote : NULL;
}

struct proposer *remotes_proposer_at(struct remotes *remotes, unsigned n)
{
	if (n >= atomic_load(&remotes->count))
		return NULL;
	return remote_proposer(atomic_load(&remotes->groups[n])->remote);
}

void remotes_receive(struct remotes *remotes, uint32_t group, uint64_t from,
		     uint64_t to, struct slice frame)
{
	struct remote_group *found = find(remotes, group);

	if (found && to == (uint64_t)remotes->node->identity.node << 32)
		remote_receive(found->remote, from, frame);
}

/* ---- life ---- */

struct remotes *remotes_new(struct node *node)
{
	struct remotes *remotes = mem_zalloc(1, sizeof(*remotes));

	remotes->node = node;
	return remotes;
}

static void stopped_on_main(struct task *task)
{
	struct remotes *remotes = container_of(task, struct remotes, stop_task);

	remotes->stopped(remotes->node);
}

static void check_stopped(struct remotes *remotes)
{
	if (--remotes->left == 0)
		task_post(main_of(remotes), &remotes->stop_task,
			  stopped_on_main);
}

static void one_stopped(struct remote *remote unused_arg, void *arg)
{
	check_stopped(arg);
}

static void stop_run(struct task *task)
{
	struct remotes *remotes = container_of(task, struct remotes, stop_task);

	remotes->left = 1;
	for (unsigned i = 0; i < remotes->count; i++) {
		remotes->left++;
		remote_stop(remotes->groups[i]->remote, one_stopped, remotes);
	}
	check_stopped(remotes);
}

void remotes_give_up(struct remotes *remotes)
{
	for (unsigned i = 0; i < remotes->count; i++) {
		struct remote *remote = remotes->groups[i]->remote;

		if (remote)
			proposer_end(remote_proposer(remote), ERR_CLOSED);
	}
}

/* On the main loop: what a look has posted comes before. */
void remotes_stop(struct remotes *remotes, remotes_stopped *stopped)
{
	remotes->stopped = stopped;
	task_post(log_of(remotes), &remotes->stop_task, stop_run);
}

void remotes_free(struct remotes **remotesp)
{
	struct remotes *remotes = *remotesp;

	*remotesp = NULL;
	if (!remotes)
		return;
	for (unsigned i = 0; i < remotes->count; i++) {
		struct remote_group *group = remotes->groups[i];

		remote_close(&group->remote);
		mem_free(group);
	}
	mem_free(remotes);
}
