/*
 * Looks at the local directory when its intents change, when this node begins
 * to lead a group, and now and then while any move is open.
 *
 * It needs no read index. A runner that starts from an outdated intent is
 * refused, or repeats steps that are done.
 */
#include "node/jobs/user_move/user_moves.h"

#include "base/mem.h"
#include "base/timer_repeat.h"
#include "node/core/node.h"
#include "node/core/trust/trust.h"

#define LOOK_MS 500

struct user_moves {
	struct node *node;
	user_move_check *check;
	struct executor *home;
	struct timer timer;
	/* Apart from the plain flags: GCC reads those as one word. */
	atomic_bool waking; /* `wake` is posted */
	struct task wake;
	bool looking;
	bool again; /* woken meanwhile */
	bool stopped;

	/* The worker's while `looking`. */
	struct task task;
	uint64_t after;
	struct directory_move found[DIRECTORY_MOVES_MAX];
	unsigned count;
	bool failed;

	struct runner {
		uint64_t move;
		struct user_move_run *run; /* NULL: the place is free */
	} runners[DIRECTORY_MOVES_MAX];
};

static void look_later(struct user_moves *moves)
{
	if (!moves->stopped && !timer_is_set(&moves->timer))
		timer_repeat(io_loop_timers(moves->node->main), &moves->timer,
			     LOOK_MS);
}

static void run_ended(void *arg, uint64_t move)
{
	struct user_moves *moves = arg;

	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++)
		if (moves->runners[i].move == move)
			moves->runners[i] = (struct runner){ 0 };
	look_later(moves);
}

static bool leads(const struct node *node, uint32_t group)
{
	struct replica *replica = node_replica(node, group);
	struct replica_status status;

	if (!replica || !node_proposer(node, group))
		return false;
	replica_get_status(replica, &status);
	return status.leader && !trust_only_votes(node);
}

static void start_runner(struct user_moves *moves,
			 const struct directory_move *move)
{
	struct runner *place = NULL;

	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++) {
		if (!moves->runners[i].run)
			place = &moves->runners[i];
		else if (moves->runners[i].move == move->id)
			return;
	}
	if (!place || !leads(moves->node, move->source))
		return;
	place->move = move->id;
	place->run = user_move_run_start(moves->node, move, moves->check,
					 run_ended, moves);
}

static void look(struct user_moves *moves);

static void looked(struct task *task)
{
	struct user_moves *moves = container_of(task, struct user_moves, task);

	moves->looking = false;
	for (unsigned i = 0; i < moves->count && !moves->stopped; i++)
		start_runner(moves, &moves->found[i]);
	if (moves->again)
		look(moves);
	else if (moves->count > 0 || moves->failed)
		look_later(moves);
}

static void look_work(struct task *task)
{
	struct user_moves *moves = container_of(task, struct user_moves, task);
	struct store_env *env = replica_env(node_directory(moves->node));
	struct store_txn *txn;

	moves->count = 0;
	moves->failed = !env || store_read_begin(env, &txn);
	if (!moves->failed) {
		moves->count =
			directory_moves(txn, &moves->after, moves->found);
		store_end(&txn);
	}
	task_post(moves->home, task, looked);
}

static void look(struct user_moves *moves)
{
	moves->again = moves->looking;
	if (moves->looking || moves->stopped)
		return;
	moves->looking = true;
	task_post(io_pool_executor(moves->node->pool), &moves->task, look_work);
}

static void fired(struct timer *timer)
{
	look(container_of(timer, struct user_moves, timer));
}

static void woken(struct task *task)
{
	struct user_moves *moves = container_of(task, struct user_moves, wake);

	atomic_store(&moves->waking, false);
	look(moves);
}

static void on_event(void *arg, const struct node_event *event unused_arg)
{
	struct user_moves *moves = arg;

	if (!atomic_exchange(&moves->waking, true))
		task_post(moves->home, &moves->wake, woken);
}

struct user_moves *user_moves_new(struct node *node, user_move_check *check)
{
	struct user_moves *moves = mem_zalloc(1, sizeof(*moves));

	moves->node = node;
	moves->check = check;
	moves->home = io_loop_executor(node->main);
	timer_init(&moves->timer, fired);
	look_later(moves);
	node_subscribe(&node->events, NODE_EVENT_INTENTS_CHANGED, on_event,
		       moves);
	node_subscribe(&node->events, NODE_EVENT_LEADING, on_event, moves);
	return moves;
}

void user_moves_stop(struct user_moves *moves)
{
	moves->stopped = true;
	timer_stop(io_loop_timers(moves->node->main), &moves->timer);
	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++)
		if (moves->runners[i].run)
			user_move_run_stop(moves->runners[i].run);
}

bool user_moves_are_busy(const struct user_moves *moves)
{
	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++)
		if (moves->runners[i].run)
			return true;
	return moves->looking;
}

void user_moves_free(struct user_moves **movesp)
{
	struct user_moves *moves = *movesp;

	*movesp = NULL;
	user_moves_stop(moves);
	mem_free(moves);
}
