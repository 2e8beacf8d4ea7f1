/*
 * The addresses of a host name, for this folder only.
 *
 * getaddrinfo cannot be interrupted, and may wait for a silent name server for
 * a long time. So a query has a thread of its own, which nothing waits for: it
 * delays neither other names nor the end of the process.
 */
#ifndef IO_LOOKUP_H
#define IO_LOOKUP_H

#include <netdb.h>

#include "base/task.h"
#include "io/net/addr.h"

/* Lookups of one place share a query that is younger than this. */
#define LOOKUP_SHARED_MS 1000

/* With so many queries for one place under way, they share the newest. */
#define LOOKUP_QUERIES_MAX 8

/* The caller's. Zeroed, it may be passed to lookup_fini. */
struct lookup {
	struct task task;
	/* The result: a list, or why there is none. The text is static. */
	const struct addrinfo *list;
	const char *why;
	/* private */
	struct executor *home;
	struct lookup_query *query;
	struct list link;
};

/* `done` runs on `home`, with lookup->task, and never inside this call. */
void lookup_start(struct lookup *lookup, const struct io_place *place,
		  struct executor *home, task_run *done);

/* True: `done` will not run. False: it is posted already. */
bool lookup_cancel(struct lookup *lookup);

/* After `done`, or a successful lookup_cancel. Frees the list. */
void lookup_fini(struct lookup *lookup);

#endif
