/*
 * What the mail groups say about objects, held against the bucket.
 *
 * Only a current replica counts: one that has applied as much as any replica of
 * its group ever has. An older state may list what is rightly gone.
 */
#ifndef TEST_SIM_CENSUS_H
#define TEST_SIM_CENSUS_H

#include "../world.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"

/*
 * Fails the run if a group lists an object that was deleted, or has bodies in
 * one that the store has never had whole.
 */
void census_check(struct world *world);

/* How many bodies with messages are placed, in all groups. */
uint64_t census_placed(struct world *world);

/* Where a body with messages is. False: no group has placed it. */
bool census_find(struct world *world, const struct sha256 *hash,
		 struct mailgroup_place *place_r);

/* The key of a stored object in which no group has a live body; or NULL. */
const char *census_garbage(struct world *world);

#endif
