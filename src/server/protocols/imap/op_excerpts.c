/*
 * The job depends on the message alone, so a failure counts for all users.
 */
#include "server/protocols/imap/op_excerpts.h"

#include "imap/request/excerpts.h"
#include "node/bodies/excerpts.h"

static enum err work(struct flow *flow)
{
	struct imap_op *op = flow->owner;

	return excerpts_run(
		container_of(op->ask, struct imap_ask_excerpts, ask)->batch, 0);
}

static struct flow_next run(struct flow *flow)
{
	return imap_op_on_worker(flow, work, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "run a job in the sandbox", run, THEN_END },
};

const struct imap_op_type op_excerpts =
	IMAP_OP("FETCH", steps, struct imap_op, NULL);
