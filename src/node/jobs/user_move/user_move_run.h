/*
 * The runner of one user's move to another mail group
 * (docs/design/user-move.md). It runs on the main loop of a node that has a
 * replica of the source group.
 *
 * Any number of runners may work on one move. Before the decision only the
 * newest has any effect, and after it every step can be repeated.
 */
#ifndef NODE_USER_MOVE_RUN_H
#define NODE_USER_MOVE_RUN_H

#include "cluster/directory/members/directory_move.h"

struct node;
struct user_move_run;

/* The runner has been freed. The move may need another one. */
typedef void user_move_run_ended(void *arg, uint64_t move);

/* `move` is copied. `ended` runs once, from a later turn of the loop. */
struct user_move_run *user_move_run_start(struct node *node,
					  const struct directory_move *move,
					  user_move_run_ended *ended,
					  void *arg);

/* Makes it end soon. It first unblocks the user's writes, if it can. */
void user_move_run_stop(struct user_move_run *run);

#endif
