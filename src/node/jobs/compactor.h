/*
 * Compacts the node's LMDB files, one at a time: the directory, the mail groups
 * and the body index (store/tables/compaction.h). All calls are on the main
 * loop.
 */
#ifndef NODE_JOBS_COMPACTOR_H
#define NODE_JOBS_COMPACTOR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"

/* How often the files are checked for free pages. */
#define COMPACTOR_LOOK_MS (60u * 1000)

/* How often they are read to find half-empty pages; first after the start. */
#define COMPACTOR_READ_MS (24u * 3600 * 1000)
#define COMPACTOR_READ_FIRST_MS (2u * 3600 * 1000)

/* Nodes that have started together take turns: each has one of these hours. */
#define COMPACTOR_TURNS 8
#define COMPACTOR_TURN_MS (3600u * 1000)

/* Between automatic compactions of one file, since a busy one grows again. */
#define COMPACTOR_PAUSE_MS (3600u * 1000)

struct node;

struct compactor_result {
	unsigned files;      /* that were compacted */
	uint64_t bytes;      /* given back to the disk */
	unsigned failures;   /* files that should have been */
	const char *failure; /* the first one's name and reason, or NULL */
	enum err err;        /* the first one's */
};

struct compactor_client {
	void *arg;
	/* About once a second while `file` is copied. May be NULL. */
	void (*progress)(void *arg, const char *file, uint64_t done,
			 uint64_t total);
	void (*done)(void *arg, const struct compactor_result *result);
	/* Every replica's file is copied, and its old one closed. */
	bool forces;
};

/*
 * Compacts every file that is worth it (a thorough compaction), after the
 * automatic compaction that may be running. The callbacks run later.
 * ERR_BUSY: another client is waiting, or the node is stopping.
 */
must_use enum err compactor_run(struct node *node,
				const struct compactor_client *client);

#endif
