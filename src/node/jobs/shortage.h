/*
 * Decides whether a lack of space justifies destroying a group's kept mail.
 */
#ifndef NODE_SHORTAGE_H
#define NODE_SHORTAGE_H

#include <stdbool.h>

struct node;
struct replica;

/*
 * True if `replica` leads, and so many voters are out of space that the others
 * are no majority. A voter that is down does not count as out of space.
 */
bool shortage_blocks_group(const struct node *node, struct replica *replica);

#endif
