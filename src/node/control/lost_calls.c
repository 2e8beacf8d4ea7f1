/*
 * After `recover` on both sides of a partition, each side has removed the
 * other, and no link is dialled again. So this job of the directory's leader
 * calls the nodes that were given up as lost, as a removed node does
 * (returned.h). The side that answers reports the caller.
 *
 * It calls one at a time and in turn. A failed call is the usual case.
 */
#include <string.h>

#include "cluster/directory/undo/lost_nodes.h"
#include "node/core/restart/removed.h"
#include "node/flow/job.h"

/* The pause grows with the time since the first call. */
#define PAUSE_MIN_MS 2000
#define PAUSE_MAX_MS (5 * 60 * 1000)
#define PAUSE_DIVISOR 20

struct lost_calls {
	struct job job;
	uint32_t last;  /* the node that was called last */
	unsigned round; /* chooses one of its addresses */

	struct buf address;
	struct sha256 key;
	struct peers_join call;
};

static bool is_callable(struct store_txn *txn,
			const struct directory_member *member)
{
	return member->state == DIRECTORY_MEMBER_REMOVED &&
	       member->address_count > 0 &&
	       member->key_hash.len == SHA256_SIZE &&
	       lost_node_get(txn, member->node) != LOST_NODE_NONE;
}

static bool choose_after(struct lost_calls *calls, struct store_txn *txn,
			 uint32_t after)
{
	struct directory_member member;
	struct directory_walk walk;
	bool found = false;

	directory_member_walk(&walk, txn);
	while (!found && directory_member_next(&walk, &member))
		found = member.node > after && is_callable(txn, &member);
	if (found) {
		calls->last = member.node;
		memcpy(calls->key.octets, member.key_hash.data, SHA256_SIZE);
		buf_clear(&calls->address);
		buf_add_slice(
			&calls->address,
			member.addresses[calls->round % member.address_count]);
	}
	directory_walk_end(&walk);
	return found;
}

static enum err choose(struct flow *flow, struct store_txn *txn)
{
	struct lost_calls *calls = flow->owner;

	if (choose_after(calls, txn, calls->last))
		return ERR_NONE;
	calls->round++;
	return choose_after(calls, txn, 0) ? ERR_NONE : ERR_END;
}

static bool is_wanted(struct job *job)
{
	const struct node *node = job->node;

	return node_leads(node, 0) && !node->identity.copy_of[0] &&
	       !atomic_load(&node->outbound_off);
}

enum {
	CALL,
	PAUSE
};

static void called(struct peers_join *join)
{
	buf_fini(&join->answer);
	flow_resume(join->owner, ERR_NONE);
}

/* A call ends with the links, when the node stops. */
static struct flow_next call(struct flow *flow)
{
	struct lost_calls *calls = flow->owner;
	enum err err = ERR_END;

	if (is_wanted(&calls->job))
		err = flow->node->serving ? flow_read(flow, 0, choose)
					  : ERR_UNAVAILABLE;
	if (err)
		return flow_end(flow, err);
	calls->call = (struct peers_join){
		.address = buf_cstr(&calls->address),
		.pin = &calls->key,
		.ask = SLICE_LIT(REMOVED_CALL),
		.home = flow->home,
		.owner = flow,
	};
	peers_join(flow->node->peers, &calls->call, called);
	return flow_wait(PAUSE);
}

static struct flow_next pause_calls(struct flow *flow)
{
	const struct job *job = job_of(flow);
	uint64_t ms = PAUSE_MIN_MS +
		      (job_now_ms(job) - job->began_ms) / PAUSE_DIVISOR;

	return job_pause(flow, ms < PAUSE_MAX_MS ? ms : PAUSE_MAX_MS, CALL);
}

static const struct flow_step steps[] = {
	[CALL] = { "call one", call, THEN(PAUSE), WAITS_LONG },
	[PAUSE] = { "pause", pause_calls, THEN(CALL) },
};

static const struct flow_table table = FLOW_TABLE("lost nodes", steps);

static void fini(struct job *job)
{
	struct lost_calls *calls = job->state;

	buf_fini(&calls->address);
}

const struct job_type lost_calls_job = {
	.name = "lost-nodes",
	JOB_STATE(struct lost_calls),
	.table = &table,
	.is_wanted = is_wanted,
	.first_ms = PAUSE_MIN_MS,
	.wakes = JOB_ON(DIRECTORY_ADVANCED) | JOB_ON(OUTBOUND_CHANGED),
	.gather_ms = PAUSE_MIN_MS,
	.is_basic = true,
	.fini = fini,
};
