/*
 * The trouble of users whose hold has nearly reached its limit.
 */
#ifndef SERVER_HEALTH_FULL_HOLDS_H
#define SERVER_HEALTH_FULL_HOLDS_H

#include "base/buf.h"

struct node;

void full_holds_describe(const struct node *node, struct buf *out);

#endif
