/*
 * A job that gives each user move in the directory a runner (user_move_run.h),
 * on the node that leads the move's source group.
 *
 * It needs no read index. A runner that starts from an outdated intent is
 * refused, or repeats steps that are done.
 */
#include "node/core/trust/trust.h"
#include "node/flow/job.h"
#include "node/jobs/user_move/user_move_run.h"

#define LOOK_MS 500 /* while any move is open */

struct user_moves {
	struct job job;
	uint64_t after;
	struct directory_move found[DIRECTORY_MOVES_MAX];
	unsigned count;

	struct runner {
		uint64_t move;
		struct user_move_run *run; /* NULL: the place is free */
	} runners[DIRECTORY_MOVES_MAX];
};

enum {
	FIND,
	START
};

static void run_ended(void *arg, uint64_t move)
{
	struct user_moves *moves = arg;

	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++)
		if (moves->runners[i].move == move)
			moves->runners[i] = (struct runner){ 0 };
	job_run_within(&moves->job, LOOK_MS);
}

static void start_runner(struct user_moves *moves,
			 const struct directory_move *move)
{
	struct node *node = moves->job.node;
	struct runner *place = NULL;

	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++) {
		if (!moves->runners[i].run)
			place = &moves->runners[i];
		else if (moves->runners[i].move == move->id)
			return;
	}
	if (!place || !node_leads(node, move->source) ||
	    !node_proposer(node, move->source) || trust_only_votes(node))
		return;
	place->move = move->id;
	place->run = user_move_run_start(node, move, run_ended, moves);
}

static enum err list_moves(struct flow *flow, struct store_txn *txn)
{
	struct user_moves *moves = flow->owner;

	moves->count = directory_moves(txn, &moves->after, moves->found);
	return ERR_NONE;
}

static struct flow_next find(struct flow *flow)
{
	return flow_read_on_pool(flow, 0, list_moves, START);
}

static struct flow_next start(struct flow *flow)
{
	struct user_moves *moves = flow->owner;

	for (unsigned i = 0; i < moves->count; i++)
		start_runner(moves, &moves->found[i]);
	if (moves->count > 0)
		job_run_within(&moves->job, LOOK_MS);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[FIND] = { "list the moves", find, THEN(START) },
	[START] = { "start their runners", start, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("user moves", steps);

static void stop(struct job *job)
{
	struct user_moves *moves = job->state;

	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++)
		if (moves->runners[i].run)
			user_move_run_stop(moves->runners[i].run);
}

static bool has_runners(struct job *job)
{
	const struct user_moves *moves = job->state;

	for (size_t i = 0; i < ARRAY_LEN(moves->runners); i++)
		if (moves->runners[i].run)
			return true;
	return false;
}

const struct job_type user_moves_job = {
	.name = "user-moves",
	JOB_STATE(struct user_moves),
	.table = &table,
	.first_ms = LOOK_MS,
	.wakes = JOB_ON(INTENTS_CHANGED) | JOB_ON(LEADING),
	.retry_ms = LOOK_MS,
	.longest_ms = LOOK_MS,
	.stop = stop,
	.is_busy = has_runners,
};
