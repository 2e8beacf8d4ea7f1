/*
 * A replica leaves its node.
 *
 * LEAVE (log loop): not here any more, stopped -> PLACE (worker): where its
 * state goes -> DISCARD: log, then state -> WRITE: the identity -> done
 */
#include "node/control/retire.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/disk.h"
#include "node/flow/flow.h"
#include "node/jobs/quarantine_watch.h"
#include "raft/replica/replica_discard.h"
#include "node/control/purge.h"
#include "node/core/node.h"
#include "node/core/node_groups.h"
#include "node/core/quarantine.h"
#include "store/flag_file.h"
#include "node/core/room.h"
#include "node/core/restart/shown.h"
#include "node/jobs/upkeep/upkeep.h"

struct retire {
	struct node *node;
	struct node_group *group;
	struct flow *flow;
	struct buf path;
	struct buf parent; /* of the quarantined */
	struct buf quarantine;
	struct replica_discard discard;
	struct keeper_write write;
	struct task task;
	enum err err;
	const char *flag; /* the file that marks its tables, or NULL */
	uint64_t sweeps;

	/* the log loop's */
	bool leaving;
	retire_over *over;
	void *over_arg;
};

/* ---- WRITE ---- */

static void written(struct keeper_write *write)
{
	struct retire *retire = write->owner;

	flow_resume(retire->flow, write->err);
}

static void left(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);
	struct node *node = retire->node;

	LOG_INFO("group %u: removed the local replica", retire->group->number);
	/* For sessions that it has still answered while it stopped. */
	node_announce(&node->events, NODE_EVENT_REPLICA_LOST);
	quarantine_move_end(node->quarantine);
	purge_add(node, retire->group->replica, buf_cstr(&retire->quarantine),
		  retire->sweeps);
	identity_drop_replica(&node->identity, retire->group->number);
	retire->write.owner = retire;
	keeper_write(node->keeper, &retire->write, written);
}

/* ---- DISCARD ---- */

static void discarded(struct replica_discard *discard)
{
	struct retire *retire = container_of(discard, struct retire, discard);

	if (discard->err)
		fail_stop("cannot move a replica to quarantine: %s",
			  err_text(discard->err));
	CRASH_POINT("retire_discarded");
	retire->leaving = false;
	if (retire->over)
		retire->over(retire->over_arg);
	task_post(io_loop_executor(retire->node->main), &retire->task, left);
}

static void discard_run(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);
	struct node *node = retire->node;

	if (retire->err)
		fail_stop("cannot use %s: %s", buf_cstr(&retire->parent),
			  err_text(retire->err));
	retire->discard = (struct replica_discard){
		.group = retire->group->number,
		.wal = node->wal,
		.log_loop = io_loop_executor(node->log),
		.pool = io_pool_executor(node->pool),
		.disk = io_disk(),
		.path = buf_cstr(&retire->path),
		.quarantine = buf_cstr(&retire->quarantine),
		.parents = { node->settings->data, buf_cstr(&retire->parent) },
	};
	replica_discard(&retire->discard, discarded);
}

/* ---- PLACE ---- */

/* On a worker. Nothing is applied any more, so its applier goes, too. */
static void place_run(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);
	struct node_group *group = retire->group;
	const char *path = buf_cstr(&retire->path);

	io_strand_free(&group->applier);
	do {
		retire->err = retire->flag ? flag_file_set(io_disk(), path,
							   retire->flag)
					   : ERR_NONE;
	} while (node_make_room(retire->node, retire->err));
	if (retire->err)
		LOG_WARN("%s: cannot mark the replica as %s; the sweep "
			 "will not keep its messages, and its tables stay",
			 path, retire->flag);
	do {
		retire->err = quarantine_place(
			retire->node->settings->data, group->number,
			group->raft_id, &retire->parent, &retire->quarantine);
	} while (node_make_room(retire->node, retire->err));
	task_post(io_loop_executor(retire->node->log), task, discard_run);
}

/* ---- LEAVE ---- */

static void stopped(struct replica *replica unused_arg, void *arg)
{
	struct retire *retire = arg;

	task_post(io_pool_executor(retire->node->pool), &retire->task,
		  place_run);
}

static void leave_run(struct task *task)
{
	struct retire *retire = container_of(task, struct retire, task);

	retire->leaving = true;
	presence_end(retire->group);
	replica_stop(atomic_load(&retire->group->replica), stopped, retire);
}

void retire_begin(struct retire *retire, struct node_group *group,
		  struct flow *flow)
{
	struct replica_status status;

	MUST(group->number != 0);
	replica_get_status(group->replica, &status);
	retire->sweeps = upkeep_sweep_count(retire->node->upkeep);
	retire->flag = NULL;
	if (status.parked) {
		retire->flag = QUARANTINE_PARKED_FILE;
		quarantine_move_begin(retire->node->quarantine, group);
	} else if (purge_is_allowed(retire->node)) {
		retire->flag = PURGE_FLAG_FILE;
	}
	shown_note(retire->node, group->number, status.applied_index);
	node_group_retire(retire->node, group);
	retire->group = group;
	retire->flow = flow;
	node_group_path(retire->node, group->number, &retire->path);
	task_post(io_loop_executor(retire->node->log), &retire->task,
		  leave_run);
}

bool retire_wait(const struct node *node, retire_over *over, void *arg)
{
	struct retire *retire = node->retire;

	if (!retire || !retire->leaving)
		return false;
	retire->over = over;
	retire->over_arg = arg;
	return true;
}

/* ---- life ---- */

struct retire *retire_new(struct node *node)
{
	struct retire *retire = mem_zalloc(1, sizeof(*retire));

	retire->node = node;
	return retire;
}

void retire_free(struct retire **retirep)
{
	struct retire *retire = *retirep;

	*retirep = NULL;
	if (!retire)
		return;
	buf_fini(&retire->path);
	buf_fini(&retire->parent);
	buf_fini(&retire->quarantine);
	mem_free(retire);
}
