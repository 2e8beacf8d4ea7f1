/*
 * Whether groups are here.
 *
 * Happy path: a read index that the replica itself has answered says that it
 * has everything; from then on it is used.
 *
 * Failures: as long as it cannot answer it is asked again.
 */
#include "node/core/presence.h"

#include "base/log.h"
#include "base/mem.h"
#include "node/core/node.h"
#include "node/core/remotes.h"
#include "node/bodies/repair.h"

#define PRESENCE_AGAIN_MS 250

static void ask(struct node_group *group);

static void ask_again(struct timer *timer)
{
	ask(container_of(timer, struct node_group, presence.again));
}

/* On the main loop: it has the rows, now the bodies are brought. */
static void wake_repair(struct task *task)
{
	const struct node_group *group =
		container_of(task, struct node_group, presence.task);

	repair_wake(group->node->repair);
}

static void arrive(struct node_group *group)
{
	replica_carry(atomic_load(&group->replica));
	atomic_store(&group->presence.here, true);
	LOG_INFO("group %u: the local replica has caught up", group->number);
	task_post(io_loop_executor(group->node->main), &group->presence.task,
		  wake_repair);
}

static void answered(struct read_index *read)
{
	struct node_group *group = read->owner;
	struct presence *presence = &group->presence;

	presence->asking = false;
	if (presence->over || presence->diverted)
		return;
	if (read->err == ERR_NONE)
		arrive(group);
	else
		timer_set(io_loop_timers(group->node->log), &presence->again,
			  PRESENCE_AGAIN_MS);
}

static void ask(struct node_group *group)
{
	struct presence *presence = &group->presence;

	presence->asking = true;
	presence->read = (struct read_index){
		.home = io_loop_executor(group->node->log),
		.owner = group,
	};
	replica_read_index(atomic_load(&group->replica), &presence->read,
			   answered);
}

void presence_init(struct node_group *group)
{
	timer_init(&group->presence.again, ask_again);
}

void presence_begin(struct node_group *group)
{
	replica_carry(atomic_load(&group->replica));
	atomic_store(&group->presence.here, true);
}

void presence_seek(struct node_group *group)
{
	struct presence *presence = &group->presence;

	if (atomic_load(&presence->here) || presence->asking ||
	    presence->over || timer_is_set(&presence->again))
		return;
	ask(group);
}

/* False: it was not here. */
static bool depart(struct node_group *group)
{
	if (!atomic_exchange(&group->presence.here, false))
		return false;
	LOG_INFO("group %u: served by other nodes until the local replica has "
		 "caught up",
		 group->number);
	remotes_carry(group->node->remotes, group->number);
	return true;
}

void presence_lose(struct node_group *group)
{
	if (depart(group))
		node_announce(&group->node->events, NODE_EVENT_REPLICA_LOST);
}

void presence_divert(struct node_group *group, bool on)
{
	struct presence *presence = &group->presence;

	if (presence->over || presence->diverted == on)
		return;
	presence->diverted = on;
	if (on)
		presence_lose(group);
	else
		presence_seek(group);
}

void presence_stop(struct node_group *group)
{
	group->presence.over = true;
	timer_stop(io_loop_timers(group->node->log), &group->presence.again);
}

void presence_end(struct node_group *group)
{
	(void)depart(group);
	presence_stop(group);
	/* Other nodes' sessions may watch it even if it was not here. */
	node_announce(&group->node->events, NODE_EVENT_REPLICA_LOST);
}
