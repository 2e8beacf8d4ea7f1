/*
 * Reads usage from the local replica, or through the log (usage_read.h).
 */
#include "node/core/usage_read.h"

#include "base/panic.h"

static void finish(struct usage_read *read, enum err err)
{
	read->err = err ? ERR_UNAVAILABLE : ERR_NONE;
	read->done(read);
}

static void finish_unavailable(struct task *task)
{
	finish(container_of(task, struct usage_read, task), ERR_UNAVAILABLE);
}

static void read_replica(struct read_index *index)
{
	struct usage_read *read = index->owner;
	struct replica *replica = node_replica(read->node, read->group);
	struct store_env *env = replica ? replica_env(replica) : NULL;
	struct store_txn *txn;
	enum err err = env ? store_read_begin(env, &txn) : ERR_UNAVAILABLE;

	if (!err) {
		for (size_t i = 0; i < read->count; i++)
			mailgroup_usage_get(txn, read->roots[i],
					    &read->usages[i]);
		err = store_txn_error(txn);
		store_end(&txn);
	}
	finish(read, err);
}

static void read_result(struct proposal *proposal)
{
	struct usage_read *read = proposal->owner;
	enum err err = proposal->err;

	if (!err)
		err = mailgroup_read_usage_result(buf_slice(&proposal->result),
						  read->usages, read->count);
	proposal_fini(proposal);
	finish(read, err);
}

static void propose(struct usage_read *read, struct proposer *proposer)
{
	struct mailgroup_read_usage command = { read->roots, read->count };
	enum err err;

	proposal_init(&read->proposal, read->home, read);
	read->proposal.kind = MAILGROUP_USAGE;
	read->proposal.version = MAILGROUP_COMMAND_VERSION;
	read->proposal.deadline_ms = REPLICA_READ_MS;
	err = mailgroup_read_usage_encode(&command, &read->proposal.body);
	MUST(!err);
	proposer_propose(proposer, &read->proposal, read_result);
}

void usage_read_start(struct usage_read *read, usage_read_done *done)
{
	struct replica *replica = node_replica(read->node, read->group);
	struct proposer *proposer = node_proposer(read->node, read->group);

	MUST(read->count <= MAILGROUP_USAGE_ROOTS_MAX);
	read->done = done;
	if (replica && replica_is_whole(replica)) {
		read->read = (struct read_index){ .home = read->home,
						  .owner = read };
		replica_read_index(replica, &read->read, read_replica);
	} else if (proposer &&
		   node_feature_level(read->node) >=
			   mailgroup_command_level(MAILGROUP_USAGE)) {
		propose(read, proposer);
	} else {
		task_post(read->home, &read->task, finish_unavailable);
	}
}
