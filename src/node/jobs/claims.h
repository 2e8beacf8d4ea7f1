/*
 * Claims that nobody carries out any more.
 *
 * A MOVE to another group is claimed, appended there and ended here
 * (architecture.md 7). The node with the client carries it out; if that node
 * dies, or the target cannot be asked for long, the messages stay claimed: they
 * can be read, and nothing else. So the leader of the source's group carries
 * open claims out: those of dead proposers at once, others when they are old.
 *
 * A node without a copy of the source's group, or with one that is not ready,
 * can claim, and not read what it has claimed: it calls the leader, which
 * carries such claims out at once.
 */
#ifndef SERVER_CLAIMS_H
#define SERVER_CLAIMS_H

#include <stdint.h>

#include "store/tables/env.h"

/* A claim that is open for so long is shown by `status`. */
#define CLAIMS_LONG_MS 60000

struct node;

/* `caller` waits for a claim of its own that it cannot run. Main loop. */
void claims_called(struct node *node, uint32_t caller);

/* On the way to whoever leads: a claim waits that this node cannot run. */
void claims_call(struct node *node);

/* For people: how many claims are open, and how many of them for long. */
struct claims_count {
	uint64_t open;
	uint64_t messages;
	uint64_t open_long;
};

void claims_count(struct store_txn *txn, uint64_t now_ms,
		  struct claims_count *count_r);

#endif
