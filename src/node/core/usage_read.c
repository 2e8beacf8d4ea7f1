/*
 * Reads usage from the local replica, or through the log (usage_read.h).
 */
#include "node/core/usage_read.h"

#include "base/panic.h"
#include "node/core/remotes.h"
#include "raft/replica/requests/remote.h"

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

static void read_stale(struct task *task)
{
	read_replica(&container_of(task, struct usage_read, task)->read);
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

/* A proposal waits as long as its group is down, but a read index times out. */
static void propose_if_available(struct read_index *index)
{
	struct usage_read *read = index->owner;
	struct mailgroup_read_usage command = { read->roots, read->count };
	struct proposer *proposer = node_proposer(read->node, read->group);
	enum err err;

	if (index->err || !proposer) {
		finish(read, ERR_UNAVAILABLE);
		return;
	}
	proposal_init(&read->proposal, read->home, read);
	read->proposal.kind = MAILGROUP_USAGE;
	read->proposal.version = MAILGROUP_COMMAND_VERSION;
	err = mailgroup_read_usage_encode(&command, &read->proposal.body);
	MUST(!err);
	proposer_propose(proposer, &read->proposal, read_result);
}

/* A sick replica is bypassed, but while it leads, no other node can answer. */
static struct replica *local_replica(const struct usage_read *read)
{
	struct node_group *group = node_group_find(read->node, read->group);

	if (group && !read->node->is_witness && atomic_load(&group->bypassed) &&
	    atomic_load(&group->presence.here))
		return node_replica(read->node, read->group);
	return node_serving_replica(read->node, read->group);
}

void usage_read_start(struct usage_read *read, usage_read_done *done)
{
	struct replica *replica = local_replica(read);
	struct remotes *remotes = atomic_load(&read->node->remotes);
	struct remote *remote =
		remotes ? remotes_group(remotes, read->group) : NULL;

	MUST(read->count <= MAILGROUP_USAGE_ROOTS_MAX);
	read->done = done;
	read->read = (struct read_index){ .home = read->home, .owner = read };
	if (read->stale)
		task_post(read->home, &read->task,
			  replica ? read_stale : finish_unavailable);
	else if (replica)
		replica_read_index(replica, &read->read, read_replica);
	else if (remote)
		remote_read_index(remote, &read->read, propose_if_available);
	else
		task_post(read->home, &read->task, finish_unavailable);
}
