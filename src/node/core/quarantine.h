/*
 * <data>/quarantine: the tables of replicas that were taken out of service.
 *
 * A replica that was parked may have mail that no other has, so the sweep keeps
 * its bodies. One that has diverged is also reported as a trouble. Both last
 * until the operator deletes its directory. The functions block.
 */
#ifndef NODE_QUARANTINE_H
#define NODE_QUARANTINE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/err.h"

#define QUARANTINE_NAME "quarantine"

/* The flag file of a replica that was parked when it was set aside. */
#define QUARANTINE_PARKED_FILE "parked"

struct node;

struct quarantine_entry {
	const char *path; /* borrowed for the call, like `name` */
	const char *name; /* "g1-100000002" */
	uint32_t group;
	bool parked;
	bool diverged;
	bool partial;
};

typedef enum err quarantine_visit(void *arg,
				  const struct quarantine_entry *entry);

/* Visits each replica in the quarantine of `data`, up to the first error. */
must_use enum err quarantine_list(const char *data, quarantine_visit *visit,
				  void *arg);

/* Creates the quarantine. Sets `parent` to it, and `path` to a free name. */
must_use enum err quarantine_place(const char *data, uint32_t group,
				   uint64_t raft_id, struct buf *parent,
				   struct buf *path);

/*
 * At a start, when the log is open and no loop runs: moves a directory replica
 * that has diverged here. The node then catches up as if it had lost its log.
 */
must_use enum err quarantine_directory(struct node *node, struct buf *why);

#endif
