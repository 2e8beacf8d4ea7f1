/*
 * Room for the few files without which a node cannot start or go on.
 */
#ifndef NODE_ROOM_H
#define NODE_ROOM_H

#include <stdbool.h>

#include "base/err.h"

#define NODE_RESERVE_NAME "reserve" /* in the data directory */

struct node;

/*
 * If `err` is ERR_FULL, deletes a file of the reserve, or else the log's
 * ballast. True: the caller should try again. Blocks; any thread.
 */
bool node_make_room(const struct node *node, enum err err);

/* After the retry: keeps other programs from taking what it has not used. */
void node_take_back_room(const struct node *node);

#endif
