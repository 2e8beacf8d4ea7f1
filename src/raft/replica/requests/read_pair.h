/*
 * The read indexes of two groups at once, such as the directory and a mail
 * group. Both requests reach the log loop in one task, so they leave in one
 * write, and the caller is woken once.
 */
#ifndef RAFT_READ_PAIR_H
#define RAFT_READ_PAIR_H

#include <stdatomic.h>

#include "raft/replica/replica.h"

struct read_pair;

typedef void read_pair_done(struct read_pair *pair);

/* The caller's storage until `done` runs. */
struct read_pair {
	void *owner;
	struct read_index reads[2]; /* results: `err` and `index` */

	/* private */
	struct executor *home;
	read_pair_done *done;
	struct executor gather; /* the home of both reads */
	struct task task;
	atomic_uint waiting;
};

/*
 * As replica_read_index for each replica. `done` runs on `home` when both have
 * a result. From any executor.
 */
void read_pair_begin(struct read_pair *pair, struct replica *first,
		     struct replica *second, struct executor *home, void *owner,
		     read_pair_done *done);

#endif
