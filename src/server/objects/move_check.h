/*
 * A move sends places, but a target that has such a body already keeps its own
 * object or copy. This check reads that one, and replaces it if it is lost,
 * before the source gives up what may be the only good one.
 */
#ifndef SERVER_OBJECTS_MOVE_CHECK_H
#define SERVER_OBJECTS_MOVE_CHECK_H

#include "cluster/directory/members/directory_move.h"
#include "node/flow/flow.h"

void move_check_start(struct flow *parent, const struct directory_move *move,
		      struct slice items, const bool *stopped);

#endif
