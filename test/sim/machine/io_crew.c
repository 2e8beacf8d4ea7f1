/*
 * io/crew.h on virtual time: each strand is a thread of its own.
 *
 * A crew and a shared loop only choose which thread runs a task, and when it is
 * woken. The simulator draws those delays anyway.
 */
#include "io/crew.h"

#include "base/attr.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/thread.h"

struct io_crew {
	unsigned strand_count;
};

struct io_strand {
	struct io_crew *crew;
	struct io_thread *thread;
};

void io_loop_share(unused_arg struct io_loop *loop,
		   unused_arg enum io_share how)
{
}

void io_hand_over(void)
{
}

void io_loop_allow_spin(unused_arg struct io_loop *loop,
			unused_arg enum spin_kind kind)
{
}

struct io_crew *io_crew_new(unused_arg const char *name)
{
	return mem_zalloc(1, sizeof(struct io_crew));
}

void io_crew_free(struct io_crew **crewp)
{
	MUST((*crewp)->strand_count == 0);
	mem_free(*crewp);
	*crewp = NULL;
}

struct io_strand *io_strand_new(struct io_crew *crew,
				unused_arg enum io_strand_kind kind)
{
	struct io_strand *strand = mem_zalloc(1, sizeof(*strand));

	strand->crew = crew;
	strand->thread = io_thread_new("strand");
	crew->strand_count++;
	return strand;
}

void io_strand_free(struct io_strand **strandp)
{
	io_thread_free(&(*strandp)->thread);
	(*strandp)->crew->strand_count--;
	mem_free(*strandp);
	*strandp = NULL;
}

struct executor *io_strand_executor(struct io_strand *strand)
{
	return io_thread_executor(strand->thread);
}
