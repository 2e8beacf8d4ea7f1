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
struct purge;
struct replica;

/* In a new cluster; in an upgraded one only after `placement on`. */
bool purge_is_allowed(const struct node *node);

/* All on the main loop. It begins with what earlier runs have left. */
struct purge *purge_new(struct node *node);
void purge_stop(struct purge *purge);
bool purge_is_busy(const struct purge *purge);
void purge_free(struct purge **purgep);

/*
 * `replica` is stopped, and its tables are in `path`. `sweeps` is the
 * upkeep_sweep_count from when it went out of service.
 */
void purge_add(struct purge *purge, struct replica *replica, const char *path,
	       uint64_t sweeps);

#endif
