/*
 * Each command of a batch has a flow of its own (command_batch.h).
 */
#include "node/flow/command_batch.h"

#include "base/panic.h"

struct batched_command *command_batch_add(struct command_batch *batch,
					  uint16_t kind)
{
	MUST(batch->count < COMMAND_BATCH_MAX && batch->pending == 0);
	batch->at[batch->count] =
		(struct batched_command){ .batch = batch, .kind = kind };
	return &batch->at[batch->count++];
}

static struct flow_next propose(struct flow *flow)
{
	const struct batched_command *command = flow->owner;

	buf_add_slice(flow_command(flow), buf_slice(&command->body));
	return flow_propose(flow, 0, command->kind, command->err, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "commit it", propose, THEN_END },
};

static const struct flow_table table =
	FLOW_TABLE("a command of a batch", steps);

static void ended(struct flow *flow)
{
	struct batched_command *command = flow->owner;
	struct command_batch *batch = command->batch;

	command->err = flow->err;
	if (--batch->pending == 0)
		flow_resume(batch->waiter, ERR_NONE);
}

struct flow_next command_batch_await(struct flow *flow,
				     struct command_batch *batch, unsigned next)
{
	if (batch->count == 0)
		return flow_go(flow, next);
	batch->waiter = flow;
	batch->pending = batch->count;
	for (unsigned i = 0; i < batch->count; i++) {
		struct batched_command *command = &batch->at[i];

		flow_init(&command->flow, flow->node, flow->loop, command);
		flow_start(&command->flow, &table, ended);
	}
	return flow_wait(next);
}

void command_batch_clear(struct command_batch *batch)
{
	MUST(batch->pending == 0);
	while (batch->count > 0)
		buf_fini(&batch->at[--batch->count].body);
}
