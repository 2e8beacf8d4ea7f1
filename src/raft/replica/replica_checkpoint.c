/*
 * When a group's environment becomes durable (store/tables/checkpoint.h).
 *
 * Happy path: much is dirty, the last one is old, or a marker waits; the group
 * gets its turn among those of the node; the applier takes the pin between two
 * transactions, a worker makes the inline bodies durable and then the state,
 * the marker's record may be written and raft cuts its log.
 *
 * A full disk: the older checkpoint stands, tried again at the next tick. A
 * failed sync ends the process (R5).
 */
#include "raft/replica/replica_checkpoint.h"

#include "base/fault.h"
#include "base/timer_repeat.h"
#include "raft/replica/replica_impl.h"
#include "store/tables/checkpoint.h"

/* Raft may cut its log, but not when the state behind it is damaged. */
static void checkpoint_tell(struct replica *replica, uint64_t index)
{
	if (replica->raft_open && !replica->raft_closed &&
	    !replica->import.renews)
		replica_io_checkpointed(&replica->io, index);
}

static void requests_answer(struct list *requests, enum err err)
{
	struct list *link;

	while ((link = list_take(requests)) != NULL) {
		struct replica_checkpoint *request =
			container_of(link, struct replica_checkpoint, link);

		request->err = err;
		task_post(request->home, &request->task, request->done);
	}
}

static void request_step(struct replica *replica);

static void checkpoint_done(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, checkpoint_task);
	struct store_position position;

	replica->checkpointing = false;
	replica->checkpoint_was_full = replica->checkpoint_err == ERR_FULL;
	if (replica_is_live(replica))
		applier_checkpointed(&replica->applier);
	requests_answer(&replica->checkpoint_served, replica->checkpoint_err);
	replica_turns_leave(replica->options.turns, &replica->turn);
	if (replica->checkpoint_err == ERR_NONE) {
		store_checkpoint_last(replica->env, &position);
		atomic_store(&replica->published.checkpoint_index,
			     position.index);
		checkpoint_tell(replica, position.index);
		replica_checkpoint_kick(replica);
	} else if (replica->checkpoint_err == ERR_CORRUPT) {
		applier_probe(&replica->applier);
	} else if (replica->checkpoint_err != ERR_FULL) {
		replica_die(replica, "cannot write a checkpoint to disk");
		return;
	}
	replica_import_step(replica);
	request_step(replica);
	replica_stop_step(replica);
}

/* ---- on a worker ---- */

static void checkpoint_sync(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, checkpoint_task);

	CRASH_POINT("checkpoint_before_bodies");
	replica->checkpoint_err = inline_bodies_sync(&replica->applier.bodies);
	CRASH_POINT("checkpoint_before_sync");
	if (replica->checkpoint_err == ERR_NONE)
		replica->checkpoint_err = store_checkpoint_sync(replica->env);
	else
		store_checkpoint_cancel(replica->env);
	CRASH_POINT("checkpoint_after_sync");
	task_post(replica->options.log_loop, task, checkpoint_done);
}

/* ---- on the applier, between two transactions ---- */

static void checkpoint_begin(struct task *task)
{
	struct replica *replica =
		container_of(task, struct replica, checkpoint_task);
	const struct meta *meta = &replica->applier.meta;

	replica->checkpoint_err = store_checkpoint_begin(
		replica->env, meta->applied_index, meta->applied_term);
	if (replica->checkpoint_err == ERR_NONE)
		task_post(replica->options.pool, task, checkpoint_sync);
	else
		task_post(replica->options.log_loop, task, checkpoint_done);
}

/* ---- on the loop ---- */

static void checkpoint_granted(struct replica_turn *turn)
{
	struct replica *replica = container_of(turn, struct replica, turn);

	replica->checkpoint_begun_ms = replica_now(replica);
	list_splice(&replica->checkpoint_served, &replica->checkpoint_requests);
	task_post(replica->options.applier, &replica->checkpoint_task,
		  checkpoint_begin);
}

static void checkpoint_ask(struct replica *replica)
{
	if (replica->checkpointing || replica->dead || replica->import.renews ||
	    replica->import.state == IMPORT_SWAPPING)
		return; /* asked again when the other state is there */
	replica->checkpointing = true;
	replica->checkpoint_was_full = false;
	replica_turns_ask(replica->options.turns, &replica->turn,
			  checkpoint_granted);
}

/* A request has come, or a checkpoint has ended. */
static void request_step(struct replica *replica)
{
	if (list_empty(&replica->checkpoint_requests))
		return;
	if (replica_is_live(replica))
		checkpoint_ask(replica);
	if (!replica->checkpointing)
		requests_answer(&replica->checkpoint_requests, ERR_UNAVAILABLE);
}

static void request_run(struct task *task)
{
	struct replica_checkpoint *request =
		container_of(task, struct replica_checkpoint, task);

	list_init(&request->link);
	list_append(&request->replica->checkpoint_requests, &request->link);
	request_step(request->replica);
}

void replica_checkpoint_request(struct replica *replica,
				struct replica_checkpoint *request,
				task_run *done)
{
	request->replica = replica;
	request->done = done;
	task_post(replica->options.log_loop, &request->task, request_run);
}

void replica_checkpoint_want(struct replica *replica, uint64_t index,
			     uint64_t term)
{
	if (index > replica->checkpoint_wanted)
		replica->checkpoint_wanted = index;
	/* Entries that are no commands do not move the state's index. */
	applier_push(&replica->applier, index, term, SLICE_NONE);
}

void replica_checkpoint_kick(struct replica *replica)
{
	struct store_position position;

	if (replica->env == NULL || replica->import.renews)
		return;
	if (replica->checkpoint_was_full &&
	    replica_now(replica) - replica->checkpoint_begun_ms <
		    REPLICA_CHECKPOINT_TICK_MS / 2)
		return;
	if (store_checkpoint_presses(replica->env) ||
	    (replica->applier.awaits_checkpoint && replica_is_live(replica)))
		checkpoint_ask(replica);
	if (replica->checkpoint_wanted == 0)
		return;
	store_checkpoint_last(replica->env, &position);
	if (position.index >= replica->checkpoint_wanted) {
		replica->checkpoint_wanted = 0;
		checkpoint_tell(replica, position.index);
	} else if (replica->applier.done >= replica->checkpoint_wanted) {
		checkpoint_ask(replica);
	}
}

static void checkpoint_fire(struct timer *timer)
{
	struct replica *replica =
		container_of(timer, struct replica, checkpoint_timer);
	uint64_t age = replica_now(replica) - replica->checkpoint_begun_ms;

	timer_repeat(replica->options.timers, timer,
		     REPLICA_CHECKPOINT_TICK_MS);
	if (!replica->import.renews && store_checkpoint_due(replica->env, age))
		checkpoint_ask(replica);
	replica_checkpoint_kick(replica);
}

void replica_checkpoint_init(struct replica *replica)
{
	timer_init(&replica->checkpoint_timer, checkpoint_fire);
	list_init(&replica->checkpoint_requests);
	list_init(&replica->checkpoint_served);
}

void replica_checkpoint_start(struct replica *replica)
{
	replica->checkpoint_begun_ms = replica_now(replica);
	timer_set(replica->options.timers, &replica->checkpoint_timer,
		  REPLICA_CHECKPOINT_TICK_MS);
}

void replica_checkpoint_stop(struct replica *replica)
{
	timer_stop(replica->options.timers, &replica->checkpoint_timer);
}

void replica_checkpoint_last(struct replica *replica)
{
	checkpoint_ask(replica);
}

bool replica_is_checkpointed(struct replica *replica)
{
	struct store_env *env = replica_env(replica);

	/* Some transactions write rows and leave the index as it is. */
	return env != NULL && store_checkpoint_dirty(env) == 0 &&
	       atomic_load(&replica->published.checkpoint_index) ==
		       replica_applied(replica);
}
