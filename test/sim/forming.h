/*
 * A cluster that forms itself from the setting `bootstrap`. The first three
 * nodes are listed, and a fourth is a later one. No operator helps, and at no
 * time may two disks belong to different clusters.
 */
#ifndef TEST_SIM_FORMING_H
#define TEST_SIM_FORMING_H

#include "world.h"

/*
 * Starts the empty nodes in the order that the seed chooses, among partitions,
 * crashes and lost disks. Returns the number of faults once all are members.
 */
unsigned forming_run(struct world *world, uint64_t seed);

/*
 * A node of the settled cluster loses its disk, and is cut off for a while. It
 * must come back in its former place.
 */
void forming_lose_disk(struct world *world);

/* Ends a run: two listed disks are lost, and the third is cut off at first. */
void forming_lose_all_but_one(struct world *world);

#endif
