/*
 * The service that gives each user move in the directory a runner
 * (user_move_run.h), on the node that leads the move's source group.
 */
#ifndef NODE_USER_MOVES_H
#define NODE_USER_MOVES_H

#include "node/jobs/user_move/user_move_run.h"

struct user_moves;

/* All on the main loop. */
struct user_moves *user_moves_new(struct node *node, user_move_check *check);
void user_moves_stop(struct user_moves *moves);
bool user_moves_are_busy(const struct user_moves *moves);
void user_moves_free(struct user_moves **movesp);

#endif
