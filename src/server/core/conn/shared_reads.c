/*
 * Shared read indexes (shared_reads.h). Requests are numbered, and a mark is
 * the number of the newest one.
 */
#include "server/core/conn/shared_reads.h"

#include "base/mem.h"

struct shared_round {
	struct read_index read;
	struct shared_reads *reads;
	uint64_t number;
	uint64_t began_ms;
	struct list waiting; /* struct shared_read, by their tasks */
};

uint64_t shared_reads_mark(const struct shared_reads *reads)
{
	return reads->requested;
}

static void round_ended(struct read_index *read)
{
	struct shared_round *round = read->owner;
	struct shared_reads *reads = round->reads;
	struct list *link;

	if (reads->newest == round)
		reads->newest = NULL;
	if (!read->err && round->number > reads->succeeded) {
		reads->succeeded = round->number;
		reads->succeeded_began_ms = round->began_ms;
	}
	while ((link = list_take(&round->waiting))) {
		struct shared_read *wait =
			LIST_ENTRY(link, struct shared_read, task.link);

		wait->err = read->err;
		wait->task.run(&wait->task);
	}
	mem_free(round);
}

static void round_begin(struct shared_reads *reads)
{
	struct shared_round *round = mem_zalloc(1, sizeof(*round));

	round->read.home = reads->home;
	round->read.owner = round;
	round->reads = reads;
	round->number = ++reads->requested;
	round->began_ms = clock_mono_ms(reads->clock);
	list_init(&round->waiting);
	reads->newest = round;
	reads->request(reads->arg, &round->read, round_ended);
}

static bool is_recent(const struct shared_reads *reads, uint64_t began_ms)
{
	return clock_mono_ms(reads->clock) - began_ms <= SHARED_READ_AGE_MS;
}

void shared_reads_await(struct shared_reads *reads, uint64_t mark,
			struct shared_read *wait, task_run *run)
{
	const struct shared_round *newest = reads->newest;

	if (reads->succeeded > mark &&
	    is_recent(reads, reads->succeeded_began_ms)) {
		wait->err = ERR_NONE;
		task_post(reads->home, &wait->task, run);
		return;
	}
	if (!newest || newest->number <= mark ||
	    !is_recent(reads, newest->began_ms))
		round_begin(reads);
	wait->task.run = run;
	list_append(&reads->newest->waiting, &wait->task.link);
}
