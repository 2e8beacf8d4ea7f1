/*
 * How a flow reads and writes Raft groups (flow.h).
 */
#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/core/trust/trust.h"
#include "node/flow/flow_directory.h"
#include "node/flow/flow_fault.h"

_Static_assert(DIRECTORY_COMMAND_VERSION == MAILGROUP_COMMAND_VERSION,
	       "flow_propose serves both");

enum err flow_read(struct flow *flow, uint32_t group, flow_reader *reader)
{
	enum err err = flow_fault(flow, ERR_NONE);
	struct store_txn *txn;

	if (err)
		return err;
	if (!node_read_begin(flow->node, group, &txn))
		return ERR_UNAVAILABLE;
	err = reader(flow, txn);
	return node_read_end(&txn) ? err : ERR_UNAVAILABLE;
}

static enum err read_group(struct flow *flow)
{
	return flow_read(flow, flow->read_group, flow->reader);
}

struct flow_next flow_read_on_pool(struct flow *flow, uint32_t group,
				   flow_reader *reader, unsigned next)
{
	flow->read_group = group;
	flow->reader = reader;
	return flow_on_pool(flow, read_group, next);
}

struct flow_next flow_read_on_worker(struct flow *flow, uint64_t user,
				     flow_reader *reader, unsigned next)
{
	flow->read_group = 0;
	flow->reader = reader;
	return flow_on_worker(flow, user, read_group, next);
}

static void index_read(struct read_index *read)
{
	struct flow *flow = read->owner;
	flow_reader *reader = flow->reader;

	if (read->err)
		flow_resume(flow, ERR_UNAVAILABLE);
	else
		flow_resume(flow,
			    reader ? flow_read(flow, 0, reader) : ERR_NONE);
}

static struct flow_next read_index(struct flow *flow, struct replica *replica,
				   flow_reader *reader, unsigned next)
{
	if (!replica)
		return flow_check(flow, ERR_UNAVAILABLE, next);
	flow->reader = reader;
	flow->read = (struct read_index){
		.home = flow->home,
		.owner = flow,
		.deadline_ms = flow->read_deadline_ms,
	};
	replica_read_index(replica, &flow->read, index_read);
	return flow_wait(next);
}

struct flow_next flow_read_index(struct flow *flow, uint32_t group,
				 unsigned next)
{
	return read_index(flow, node_replica(flow->node, group), NULL, next);
}

struct flow_next flow_read_index_of(struct flow *flow, struct replica *replica,
				    unsigned next)
{
	return read_index(flow, replica, NULL, next);
}

struct flow_next flow_read_directory(struct flow *flow, flow_reader *reader,
				     unsigned next)
{
	return read_index(flow, node_replica(flow->node, 0), reader, next);
}

struct flow_next flow_refresh(struct flow *flow)
{
	const struct flow_frame *frame = &flow->frames[flow->depth - 1];
	uint32_t then = frame->table->steps[frame->step].then;

	MUST(__builtin_popcount(then) == 1);
	return flow_read_index(flow, 0, (unsigned)__builtin_ctz(then));
}

static struct flow_next probe(struct flow *flow)
{
	return flow_read_index(flow, 0, FLOW_DONE);
}

static const struct flow_step probe_steps[] = {
	{ "reach a majority", probe, THEN_END, WAITS_LONG },
};

const struct flow_table flow_majority_probe =
	FLOW_TABLE("a probe", probe_steps);

struct buf *flow_command(struct flow *flow)
{
	proposal_fini(&flow->proposal);
	proposal_init(&flow->proposal, flow->home, flow);
	return &flow->proposal.body;
}

static void proposed(struct proposal *proposal)
{
	flow_resume_written(proposal->owner, proposal->err);
}

struct flow_next flow_propose(struct flow *flow, uint32_t group, uint16_t kind,
			      enum err encoded, unsigned next)
{
	struct proposer *proposer = node_proposer(flow->node, group);

	if (encoded || !proposer)
		return flow_check(flow, encoded ? encoded : ERR_UNAVAILABLE,
				  next);
	flow->proposal.kind = kind;
	flow->proposal.version = MAILGROUP_COMMAND_VERSION;
	trust_propose(flow->node, group, proposer, &flow->proposal, proposed);
	return flow_wait(next);
}

struct flow_next flow_propose_at(struct flow *flow, struct replica *replica,
				 uint16_t kind, enum err encoded, unsigned next)
{
	if (encoded || !replica)
		return flow_check(flow, encoded ? encoded : ERR_UNAVAILABLE,
				  next);
	flow->proposal.kind = kind;
	flow->proposal.version = MAILGROUP_COMMAND_VERSION;
	replica_propose(replica, &flow->proposal, proposed);
	return flow_wait(next);
}
