/*
 * Frees the disk space of replicas that have left this node (retire.h).
 *
 * Their files are closed, and the tables of a replica that was healthy are
 * deleted from the quarantine. Both wait for a sweep: until that has removed
 * the bodies, the tables are of use to `murderctl salvage`. The first sweep
 * after a replica has left is always a full one (sweeper.c).
 */
#ifndef NODE_PURGE_H
#define NODE_PURGE_H

#include <stdbool.h>
#include <stdint.h>

/* The flag file of a replica that may be deleted. */
#define PURGE_FLAG_FILE "moved"

struct node;
struct replica;

/* In a new cluster; in an upgraded one only after `placement on`. */
bool purge_is_allowed(const struct node *node);

/*
 * `replica` is stopped, and its tables are in `path`. `sweeps` is the
 * upkeep_sweep_count from when it went out of service. On the main loop.
 */
void purge_add(struct node *node, struct replica *replica, const char *path,
	       uint64_t sweeps);

#endif
