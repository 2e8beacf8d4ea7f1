/*
 * The last part of a full sweep: puts the small bodies of each mailbox side by
 * side. See docs/design/cold.md. All calls are made on the main loop.
 */
#ifndef NODE_JOBS_GATHERER_H
#define NODE_JOBS_GATHERER_H

#include <stdbool.h>

struct gatherer;
struct node;

/* `has_more`: it has made progress, and another one would make more. */
typedef void gatherer_done(void *arg, bool has_more);

/* `done` runs later. The gatherer is freed before that. */
struct gatherer *gatherer_start(struct node *node, gatherer_done *done,
				void *arg);

/* Ends it after the current step. A later one finds what is left. */
void gatherer_stop(struct gatherer *gatherer);

#endif
