/*
 * Serial executors that share threads: the WAL writer and the appliers.
 *
 * A strand runs its tasks one after another, in the order of posting, on any
 * thread of its crew. One thread works through all strands that are ready, so
 * a sync that commits entries of twelve groups wakes no thread instead of
 * twelve. Tasks may block: the crew has a thread for each strand, and a strand
 * waits at most two CREW_WATCH_MS for a slow one.
 *
 * Shared loops (io_loop_share) are woken for what a task posts when the task
 * ends, so a task must not wait for them. The threads get no signals.
 */
#ifndef IO_CREW_H
#define IO_CREW_H

#include "base/task.h"
#include "io/loop.h"

#define CREW_WATCH_MS 10

enum io_strand_kind {
	IO_STRAND_QUICK,  /* most tasks take microseconds */
	IO_STRAND_BLOCKS, /* each task waits for the disk; never waits itself */
};

enum io_share {
	/* It wakes crews and shared loops when its turn ends, as they do it. */
	IO_SHARE_WAKEUPS,

	/*
	 * Also, while its thread waits, theirs run its tasks instead of waking
	 * it, one thread at a time. The tasks that these post may run in the
	 * same turn. Its own thread never visits another loop. For a loop whose
	 * tasks are all short.
	 */
	IO_SHARE_THREAD,
};

/* Before the loop starts. Its tasks must not wait for another executor. */
void io_loop_share(struct io_loop *loop, enum io_share how);

/*
 * Starts what the calling thread has posted, without waiting for the end of its
 * turn. Batching wake-ups pays for small tasks. With bulk data it would leave
 * the next thread idle, and the data would drop out of the processor's cache.
 *
 * Tasks of a loop that admits guests may run inside the call, so hold no lock.
 */
void io_hand_over(void);

struct io_crew;
struct io_strand;

/* The first 15 bytes of `name` name its threads. */
struct io_crew *io_crew_new(const char *name);

/* All its strands have been freed. */
void io_crew_free(struct io_crew **crewp);

/* From any thread. */
struct io_strand *io_strand_new(struct io_crew *crew, enum io_strand_kind kind);

/* Waits for what is queued and for what that posts to the strand. */
void io_strand_free(struct io_strand **strandp);

/* Valid as long as the strand. */
struct executor *io_strand_executor(struct io_strand *strand);

#endif
