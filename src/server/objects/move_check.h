/*
 * A move sends places, but a target that has such a body already keeps its own
 * object or copy. This check reads that one, and replaces it if it is lost,
 * before the source gives up what may be the only good one.
 */
#ifndef SERVER_OBJECTS_MOVE_CHECK_H
#define SERVER_OBJECTS_MOVE_CHECK_H

#include "node/jobs/user_move/user_move_run.h"

user_move_check move_check_start;

#endif
