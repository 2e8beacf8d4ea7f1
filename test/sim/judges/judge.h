/*
 * What must hold of the nodes themselves, whatever clients see.
 */
#ifndef TEST_SIM_JUDGE_H
#define TEST_SIM_JUDGE_H

#include "../world.h"

/*
 * While it runs, as often as one likes: a term has one leader in each group, a
 * replica one vote in it; what is committed is so for ever, on a majority of
 * disks and in the log of each later leader.
 */
void judge_step(struct world *world);

/*
 * From now on, at each applied command: no level falls, none is above what a
 * member's program supports, and the command needs no higher one.
 */
void judge_levels(struct world *world);

/* The process of a node has died; its memory is still there. */
void judge_death(const struct world_node *own);

/* The highest index that a replica of the group has applied, in any life. */
uint64_t judge_most_applied(uint32_t group);

/*
 * A message was acknowledged: two nodes have its text, or may have it, or it is
 * in an object already.
 */
void judge_body(const struct world *world, struct slice text);

/* Into the log, before a run fails that waits in vain: what replicas know. */
void judge_tell(struct world *world);

/*
 * When all is quiet: the replicas of each group have the same state, octet by
 * octet, at the latest after a moment.
 */
void judge_states(struct world *world);

/* Without clients and faults, each group goes quiet. */
void judge_silence(struct world *world);

/* Ends a run: the quiet directory replaces a leader that is deaf or mute. */
void judge_failover(struct world *world, bool is_deaf);

#endif
