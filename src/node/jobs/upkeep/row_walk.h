/*
 * Walks the bodies that one mail group refers to, in short transactions.
 *
 * It gives every body that the group refers to from the first step to the last,
 * even if its message is moved. It may give others, and some more than once.
 * It passes over placed bodies.
 */
#ifndef NODE_JOBS_ROW_WALK_H
#define NODE_JOBS_ROW_WALK_H

#include "cluster/mailgroup/mailgroup.h"

struct node_group;
struct row_walk;

struct row_walk *row_walk_new(const struct node_group *group);
void row_walk_free(struct row_walk **walkp);

/*
 * Gives `rows` rows, and possibly more in the last step. Blocks.
 * ERR_UNAVAILABLE: the tables are parked or were replaced.
 */
must_use enum err row_walk_step(struct row_walk *walk, unsigned rows,
				mailgroup_body *each, void *arg, bool *more_r);

#endif
