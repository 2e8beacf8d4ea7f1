/*
 * Two read indexes with one hand-off in each direction (read_pair.h).
 */
#include "raft/replica/requests/read_pair.h"

#include "raft/replica/replica_impl.h"

static void done_run(struct task *task)
{
	struct read_pair *pair = container_of(task, struct read_pair, task);

	pair->done(pair); /* may free it */
}

/* Receives the task of each finished read, on the thread that finished it. */
static void gather(struct executor *executor, unused_arg struct task *task)
{
	struct read_pair *pair =
		container_of(executor, struct read_pair, gather);

	if (atomic_fetch_sub(&pair->waiting, 1) == 1)
		task_post(pair->home, &pair->task, done_run);
}

static void begin_run(struct task *task)
{
	struct read_pair *pair = container_of(task, struct read_pair, task);

	replica_read_add(&pair->reads[0]);
	replica_read_add(&pair->reads[1]);
}

void read_pair_begin(struct read_pair *pair, struct replica *first,
		     struct replica *second, struct executor *home, void *owner,
		     read_pair_done *done)
{
	struct replica *replicas[] = { first, second };

	MUST(first->options.log_loop == second->options.log_loop);
	*pair = (struct read_pair){
		.owner = owner,
		.home = home,
		.done = done,
		.gather = { gather },
		.waiting = 2,
	};
	for (unsigned i = 0; i < 2; i++) {
		pair->reads[i].home = &pair->gather;
		pair->reads[i].source = replicas[i];
		list_init(&pair->reads[i].link);
	}
	if (!atomic_load(&first->published.settled) &&
	    !atomic_load(&second->published.settled)) {
		task_post(first->options.log_loop, &pair->task, begin_run);
		return;
	}
	/* A sole voter answers at once, so there is no round to share. */
	replica_read_index(first, &pair->reads[0], NULL);
	replica_read_index(second, &pair->reads[1], NULL);
}
