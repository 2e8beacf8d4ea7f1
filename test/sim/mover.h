/*
 * An operator who moves the clients' users between mail groups all the time,
 * cancels some moves, and kills the node that runs others. The clients' ledger
 * judges the result as in any other seed.
 *
 * Seeds that end in 3, 6 or 9 have one. "tune user_moves=0" or "=1" in a script
 * overrides that.
 *
 * With "replica_moves=1", which a few other seeds have, it changes the nodes'
 * weights instead, so that the balancer moves replicas.
 */
#ifndef TEST_SIM_MOVER_H
#define TEST_SIM_MOVER_H

#include "base/buf.h"
#include "world.h"

/* Appends this seed's knobs for moves, before those of a script. */
void mover_tune(uint64_t seed, struct buf *tune);

/* It moves this user too. The name is borrowed. */
void mover_add_user(const char *name);

/* These do nothing in a seed without a mover. */
void mover_begin(struct world *world);

/* No more moves or kills; before the nemesis starts all nodes. */
void mover_pause(void);

/* Moves again, without kills: clients must not notice them. */
void mover_resume(void);

/* After mover_pause: fails the run unless all moves end within `ms`. */
void mover_settle(uint64_t ms);

#endif
