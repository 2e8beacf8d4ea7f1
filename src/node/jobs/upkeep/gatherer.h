/*
 * The last part of a sweep: puts the small bodies of each mailbox side by side.
 * It remembers which mail it has seen, and what is left to copy. See
 * docs/design/cold.md. All calls are made on the main loop.
 */
#ifndef NODE_JOBS_GATHERER_H
#define NODE_JOBS_GATHERER_H

#include <stdbool.h>

struct gatherer;
struct node;

typedef void gatherer_done(void *arg);

/* `done` runs after each gathering, and never inside gatherer_start. */
struct gatherer *gatherer_new(struct node *node, gatherer_done *done,
			      void *arg);
void gatherer_free(struct gatherer **gathererp);

/* Makes the next gathering cover all mail instead of the recent mail. */
void gatherer_want_all(struct gatherer *gatherer);

void gatherer_start(struct gatherer *gatherer);
bool gatherer_is_busy(const struct gatherer *gatherer);

/* Ends the current gathering after its step, and forgets what is left. */
void gatherer_stop(struct gatherer *gatherer);

#endif
