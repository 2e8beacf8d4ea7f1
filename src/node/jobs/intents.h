/*
 * Intents: what the directory has written down to be done elsewhere, carried
 * out (architecture.md 7, "whatever spans two groups is written down where it
 * starts, and any node can finish it").
 *
 * PURGE  SEAL each mailbox in its group; later, when the time for an undelete
 *        is over, PURGE its rows; then the intent ends
 * REROOT move the usage of renamed mailboxes to their new root
 * FORGET take a removed user out of all access lists
 */
#ifndef SERVER_INTENTS_H
#define SERVER_INTENTS_H

#include <stdint.h>

#include "base/err.h"

struct node;

struct intents_failure {
	uint64_t id; /* of the intent; 0: none */
	uint32_t group;
	enum err err;
	uint64_t progress; /* changes while a running intent advances */
};

/*
 * An intent that has failed in each round since it first did, or else the one
 * that waits for its group. On the main loop.
 */
struct intents_failure intents_failing(const struct node *node);

#endif
