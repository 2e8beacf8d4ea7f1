/*
 * Independent commands for the directory, proposed at once so that they share
 * their commits.
 */
#ifndef NODE_FLOW_COMMAND_BATCH_H
#define NODE_FLOW_COMMAND_BATCH_H

#include "node/flow/flow.h"

#define COMMAND_BATCH_MAX 32

struct batched_command {
	struct buf body;
	/* Of its encoder: it is then not proposed. After the wait, its result.
	 */
	enum err err;

	/* private */
	struct command_batch *batch;
	struct flow flow;
	uint16_t kind;
};

/* Zeroed at first. */
struct command_batch {
	struct batched_command at[COMMAND_BATCH_MAX];
	unsigned count;

	/* private */
	struct flow *waiter;
	unsigned pending;
};

/* The caller encodes the command. Any thread, but not during the wait. */
struct batched_command *command_batch_add(struct command_batch *batch,
					  uint16_t kind);

/* Waits for the results of all commands. The wait itself does not fail. */
must_use struct flow_next command_batch_await(struct flow *flow,
					      struct command_batch *batch,
					      unsigned next);

/* Frees the commands. The batch can be used again. */
void command_batch_clear(struct command_batch *batch);

#endif
