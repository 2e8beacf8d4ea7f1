/*
 * Destroys kept expunged messages (mailgroup_kept.h): those whose time is over,
 * and all of a group's when this node has no space left for it.
 */
#ifndef NODE_EXPIRY_H
#define NODE_EXPIRY_H

#include "node/jobs/shortage.h"

struct expiry;
struct node;

/* On the main loop. The work begins by itself. */
struct expiry *expiry_new(struct node *node, shortage_counts *counts);

/* On the main loop. No new step begins. */
void expiry_stop(struct expiry *expiry);

/* Whether a step is under way, so that the groups cannot be closed yet. */
bool expiry_is_busy(const struct expiry *expiry);

/* After the main loop has ended. */
void expiry_free(struct expiry **expiryp);

#endif
