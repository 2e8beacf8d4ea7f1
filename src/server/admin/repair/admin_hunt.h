/*
 * The hunt for bodies that are missing here: does any node have them? For
 * `murderctl recover bodies` and `remove`.
 *
 * begin -> what anybody has is brought, and counted; the rest is listed ->
 * admin_hunt_declare, if somebody has said so: the groups give the rest up, and
 * no replica is held back by it any more (F4, raft/apply/missing.h)
 *
 * One at a time of a call, on the main loop. What cannot be decided, as a node
 * that may have it does not answer, stays as it is.
 */
#ifndef SERVER_ADMIN_HUNT_H
#define SERVER_ADMIN_HUNT_H

#include "server/admin/admin_call.h"
#include "node/bodies/courier.h"

/* Bodies of one hunt; the next one sees the rest. */
#define ADMIN_HUNT_MAX 100000

struct admin_hunt_body {
	uint32_t group;
	struct sha256 hash;
};

struct admin_hunt {
	/* results */
	size_t missing; /* here, in all groups that have a replica here */
	size_t waiting; /* not among them: spilled here (inline_body.h) */
	size_t brought;
	size_t unasked; /* nobody can tell: who may have them does not answer,
			   or they are too many for one hunt */
	size_t lost;    /* nobody has them: the first of `list` */
	size_t declared;
	size_t unchecked_groups;      /* their tables here are not complete */
	struct admin_hunt_body *list; /* by group; owned */

	/* its own */
	struct admin_call *call;
	const char *what;
	admin_step *next;
	size_t at;
	uint64_t told_ms;
	struct courier_fetch fetch;
};

/* `hunt` is zeroed; `without`: a node that is given up, 0: none. */
void admin_hunt_begin(struct admin_call *call, struct admin_hunt *hunt,
		      uint32_t without, admin_step *next);

/*
 * LOST for each that nobody has; a failure ends the call, and says `what`. A
 * hunt that never began has none.
 */
void admin_hunt_declare(struct admin_call *call, struct admin_hunt *hunt,
			const char *what, admin_step *next);

void admin_hunt_fini(struct admin_hunt *hunt);

#endif
