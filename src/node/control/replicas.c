/*
 * Replicas that the directory gives to this node, or takes away.
 *
 * FRESH: the directory, by a read index -> LOOK (worker):
 *     a replica here that has created its group -> MADE: the identity, durable
 *     a replica here that its group's row does not name -> RETIRE (retire.h)
 *     a row that names one which is not open here -> WRITE: the identity with
 *         its raft id, durable -> OPEN (worker) -> published, started
 * -> FRESH, until there is no difference
 *
 * A copy of the directory that is behind must not be believed: after a start it
 * may be one from before a replica came, or from before it went.
 *
 * The identity comes first: a node that dies on the way opens the replica at
 * its next start, under the id that the directory has given. A failed write is
 * tried again later; a disk that cannot make the files ends the process (R5).
 */
#include "node/control/replicas.h"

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
#include "node/jobs/upkeep/upkeep.h"

/* Free bytes without which no replica is added. */
#define REPLICAS_ROOM_MIN ((uint64_t)1024 * 1024)

#define REPLICAS_RETRY_MS 1000 /* after a failure */

struct replicas {
	struct node *node;
	struct executor *home;
	struct timer retry;
	struct task wake;
	unsigned waking; /* atomic: the task is posted */
	bool no_room;    /* on the disk, for the files of a new replica */
	bool busy;
	bool again; /* woken meanwhile */
	bool stopped;
	uint64_t delays; /* for tests: changes that were put off */

	/* the step under way */
	struct task task;
	struct read_index read;
	struct node_group *made; /* its `make` is to be cleared */
	struct node_group *unwanted;
	struct identity_replica wanted; /* raft_id 0: nothing is missing */
	struct keeper_write write;
	struct node_group *group;
	enum err err;
};

static void look(struct replicas *replicas);

/* ---- LOOK ---- */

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
	const struct node *node = replicas->node;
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

static void find_difference(struct replicas *replicas, struct store_txn *txn)
{
	struct directory_group *row = mem_zalloc(1, sizeof(*row));
	struct directory_walk walk;

	replicas->unwanted = find_dissolved(replicas->node, txn);
	directory_group_walk(&walk, txn);
	while (!replicas->unwanted && directory_group_next(&walk, row) &&
	       !differs(replicas, row))
		;
	directory_walk_end(&walk);
	mem_free(row);
}

static void looked(struct task *task);

static void look_run(struct task *task)
{
	struct replicas *replicas = container_of(task, struct replicas, task);
	struct replica *directory = node_directory(replicas->node);
	struct store_env *env = replica_env(directory);
	struct store_txn *txn;

	replicas->no_room = volumes_lack(replicas->node, REPLICAS_ROOM_MIN);
	replicas->made = NULL;
	replicas->unwanted = NULL;
	replicas->wanted = (struct identity_replica){ 0 };
	replicas->err = ERR_UNAVAILABLE;
	if (env && store_read_begin(env, &txn) == ERR_NONE) {
		find_difference(replicas, txn);
		replicas->err = store_txn_error(txn);
		store_end(&txn);
	}
	task_post(replicas->home, task, looked);
}

static void round_end(struct replicas *replicas, enum err err)
{
	struct timers *timers = io_loop_timers(replicas->node->main);

	replicas->busy = false;
	if (replicas->stopped)
		return;
	if (err)
		timer_set(timers, &replicas->retry, REPLICAS_RETRY_MS);
	else if (replicas->again)
		look(replicas);
}

/* ---- FRESH ---- */

static void is_fresh(struct read_index *read)
{
	struct replicas *replicas = read->owner;

	if (read->err)
		round_end(replicas, read->err);
	else
		task_post(io_pool_executor(replicas->node->pool),
			  &replicas->task, look_run);
}

static void look(struct replicas *replicas)
{
	replicas->again = false;
	replicas->busy = true;
	replicas->read = (struct read_index){
		.home = replicas->home,
		.owner = replicas,
	};
	replica_read_index(node_directory(replicas->node), &replicas->read,
			   is_fresh);
}

/* ---- RETIRE ---- */

static void retired(void *arg, enum err err)
{
	struct replicas *replicas = arg;

	if (err || replicas->stopped)
		round_end(replicas, err);
	else
		look(replicas);
}

/* ---- MADE ---- */

static void made_written(struct keeper_write *write)
{
	struct replicas *replicas = write->owner;

	if (!write->err)
		replicas->made->make = false;
	retired(replicas, write->err);
}

/*
 * The group exists. If its first replica kept `make` and lost or discarded its
 * log, the next start would create the group again, empty and with a second
 * leader. So this is durable before the replica can be retired. A provisional
 * one keeps `make`, or it would serve after a crash during its retirement.
 */
static void clear_make(struct replicas *replicas)
{
	const struct identity_replica replica = {
		.group = replicas->made->number,
		.raft_id = replicas->made->raft_id,
	};

	identity_put_replica(&replicas->node->identity, &replica);
	replicas->write.owner = replicas;
	keeper_write(replicas->node->keeper, &replicas->write, made_written);
}

/* ---- OPEN ---- */

static void opened(struct task *task)
{
	struct replicas *replicas = container_of(task, struct replicas, task);
	struct node *node = replicas->node;
	struct node_group *group = replicas->group;

	if (replicas->err)
		fail_stop("cannot create a replica: %s",
			  err_text(replicas->err));
	CRASH_POINT("replica_opened");
	/* A sweep must not drop what its rows will name (model step B8). */
	upkeep_groups_changed(node->upkeep);
	node_group_publish(node, group);
	LOG_INFO("group %u: added a local replica (raft id %llx)",
		 group->number, (unsigned long long)group->raft_id);
	if (replicas->stopped) { /* the next start begins with it */
		round_end(replicas, ERR_NONE);
		return;
	}
	node_group_start(group);
	reports_hurry(node->reports);
	look(replicas);
}

/* On a worker. */
static void open_run(struct task *task)
{
	struct replicas *replicas = container_of(task, struct replicas, task);

	CRASH_POINT("replica_open");
	replicas->err = node_group_open(replicas->node, &replicas->wanted,
					&replicas->group);
	task_post(replicas->home, task, opened);
}

/* On the log loop, to which proposers belong. */
static void propose_run(struct task *task)
{
	struct replicas *replicas = container_of(task, struct replicas, task);
	struct node *node = replicas->node;

	(void)remotes_open(node->remotes, replicas->wanted.group);
	task_post(io_pool_executor(node->pool), task, open_run);
}

/* ---- WRITE ---- */

static void written(struct keeper_write *write)
{
	struct replicas *replicas = write->owner;

	if (write->err || replicas->stopped) {
		round_end(replicas, write->err);
		return;
	}
	task_post(io_loop_executor(replicas->node->log), &replicas->task,
		  propose_run);
}

static void looked(struct task *task)
{
	struct replicas *replicas = container_of(task, struct replicas, task);
	struct node *node = replicas->node;

	if (replicas->err || replicas->stopped ||
	    (!replicas->made && !replicas->unwanted &&
	     !replicas->wanted.raft_id)) {
		round_end(replicas, replicas->err);
		return;
	}
	if (replicas->delays != TUNED(replicas_delays, 0)) {
		replicas->delays++;
		round_end(replicas, ERR_BUSY);
		return;
	}
	if (replicas->made) {
		clear_make(replicas);
		return;
	}
	if (replicas->unwanted) {
		retire_begin(node->retire, replicas->unwanted, retired,
			     replicas);
		upkeep_groups_changed(node->upkeep);
		return;
	}
	if (atomic_load(&node->group_count) == NODE_GROUPS_MAX) {
		LOG_ERROR("group %u: cannot add a local replica: this node has "
			  "reached the limit of %u groups",
			  replicas->wanted.group, NODE_GROUPS_MAX);
		round_end(replicas, ERR_LIMIT);
		return;
	}
	if (replicas->no_room) {
		round_end(replicas, ERR_FULL);
		return;
	}
	identity_put_replica(&node->identity, &replicas->wanted);
	replicas->write.owner = replicas;
	keeper_write(node->keeper, &replicas->write, written);
}

/* ---- life ---- */

static void wake_run(struct task *task)
{
	struct replicas *replicas = container_of(task, struct replicas, wake);

	__atomic_store_n(&replicas->waking, 0u, __ATOMIC_SEQ_CST);
	if (replicas->stopped)
		return;
	replicas->again = true;
	timer_stop(io_loop_timers(replicas->node->main), &replicas->retry);
	if (!replicas->busy)
		look(replicas);
}

void replicas_wake(struct replicas *replicas)
{
	if (!__atomic_exchange_n(&replicas->waking, 1u, __ATOMIC_SEQ_CST))
		task_post(replicas->home, &replicas->wake, wake_run);
}

static void retry(struct timer *timer)
{
	look(container_of(timer, struct replicas, retry));
}

static void on_groups(void *arg, const struct node_event *event unused_arg)
{
	replicas_wake(arg);
}

struct replicas *replicas_new(struct node *node)
{
	struct replicas *replicas = mem_zalloc(1, sizeof(*replicas));

	replicas->node = node;
	replicas->home = io_loop_executor(node->main);
	timer_init(&replicas->retry, retry);
	node_subscribe(&node->events, NODE_EVENT_GROUPS_CHANGED, on_groups,
		       replicas);
	return replicas;
}

void replicas_stop(struct replicas *replicas)
{
	replicas->stopped = true;
	timer_stop(io_loop_timers(replicas->node->main), &replicas->retry);
}

bool replicas_is_busy(const struct replicas *replicas)
{
	return replicas->busy;
}

void replicas_free(struct replicas **replicasp)
{
	mem_free(*replicasp);
	*replicasp = NULL;
}
