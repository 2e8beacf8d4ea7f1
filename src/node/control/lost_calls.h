/*
 * After `recover` on both sides of a partition, each side has removed the
 * other, and no link is dialled again. So the directory's leader calls the
 * nodes that were given up as lost, as a removed node does (returned.h). The
 * side that answers reports the caller.
 *
 * All calls are made on the main loop.
 */
#ifndef NODE_CONTROL_LOST_CALLS_H
#define NODE_CONTROL_LOST_CALLS_H

struct lost_calls;
struct node;

struct lost_calls *lost_calls_new(struct node *node);

/* A call under way ends with the links, which a stopping node waits for. */
void lost_calls_stop(struct lost_calls *calls);
void lost_calls_free(struct lost_calls **callsp);

#endif
