/*
 * A full node reports its frontiers to a witness, which releases bodies on that
 * ground (model step B23 of test/model/bodies.c).
 *
 * TOLD_FRONTIERS_ASKED is a nonce (u64). TOLD_FRONTIERS repeats it, followed by
 * a report (report.h) with only the groups, Raft ids and frontiers.
 */
#ifndef NODE_CONTROL_PEER_FRONTIERS_H
#define NODE_CONTROL_PEER_FRONTIERS_H

#include <stdint.h>

#include "base/slice.h"

struct node;

/* The handler of TOLD_FRONTIERS_ASKED. */
void peer_frontiers_on_request(struct node *node, uint32_t from,
			       struct slice payload);

#endif
