/*
 * The worst day: the majority of some groups is lost for ever, and the cluster
 * goes on with what is left. `murderctl recover`.
 *
 * For each such group of which this node has the newest copy: its replica
 * becomes the only voter (replica_recover.h), those on other nodes that
 * live follow. Nodes that had a replica and are silent are removed: they are
 * refused when they come back, as what they have is another story by then. The
 * managers do the rest, as nodes join.
 *
 * On the main loop.
 */
#ifndef SERVER_RECOVER_H
#define SERVER_RECOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"
#include "raft/replica/libraft/compat.h"

struct node;
struct recover;

/* Nodes that one recovery removes. */
#define RECOVER_LOST_MAX COMPAT_SERVERS_MAX

struct recover_lost {
	uint32_t node;
	char name[COMPAT_ADDRESS_MAX + 1];
};

/* What would be done, for who is asked whether it shall be. */
struct recover_plan {
	unsigned count; /* nodes that are given up, by rising number */
	struct recover_lost lost[RECOVER_LOST_MAX];
	unsigned groups; /* that go on from here */
};

/*
 * ERR_NONE: it can be done. Else `why` says what is in the way: BUSY: this node
 * has listened for others too shortly; STALE: the directory's newest copy is
 * elsewhere; NOTFOUND: nothing is lost, or nothing that could go on from here.
 */
must_use enum err recover_look(const struct node *node,
			       struct recover_plan *plan_r, struct buf *why);

typedef void recover_done(void *arg, enum err err, const char *why);

/*
 * Does what recover_look has said a moment ago; `done` runs late. One that has
 * failed on the way may be begun again: what was done is not lost any more.
 * ERR_INUSE: another one is under way.
 */
void recover_begin(struct node *node, const struct recover_plan *plan,
		   recover_done *done, void *arg);

#endif
