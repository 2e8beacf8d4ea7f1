/*
 * Answers those who want to join (admit.h): one flow for each, on the main
 * loop.
 *
 * Failures are told to the joiner as a sentence for the person who tries. What
 * was done before stays: the member exists, and its next try goes on here.
 */
#include "node/control/admit.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/directory_command.h"
#include "cluster/plan/welcome.h"
#include "node/control/returned.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/restart/removed.h"
#include "node/core/roster.h"
#include "node/flow/flow.h"

/* Others change the record meanwhile: so often it is looked at again. */
#define ADMIT_TRIES 20

struct admit {
	struct flow flow;
	struct task task;
	struct peers_asked *asked;
	struct welcome_ask ask; /* borrowed until JOIN is encoded */
	uint32_t joiner;        /* its node id */
	unsigned tries;
	struct buf answer;
	const char *refusal; /* NULL: the error tells */
};

enum {
	JOIN,
	JOINED,
	LOOK,
	RECORD,
	RECORDED
};

static void refuse(struct admit *admit, const char *text)
{
	LOG_WARN("refused a join request: %s", text);
	peers_refuse(admit->flow.node->peers, admit->asked, text);
}

static const char *refusal_text(enum err err)
{
	switch ((int)err) {
	case ERR_NOTFOUND:
		return "there is no such token";
	case ERR_EXPIRED:
		return "the token has expired: create a new one";
	case ERR_DENIED:
		return "the token was used already, is for another name, or "
		       "its node was removed";
	case ERR_EXISTS:
		return "another node has this name";
	case ERR_INUSE:
		return "this node's key belongs to another member: move its "
		       "data directory aside, and start it again";
	case ERR_CANNOT:
		return "this release is too old for the cluster: upgrade "
		       "murderd";
	default:
		return "the directory is unavailable: try again";
	}
}

static struct flow_next join(struct flow *flow)
{
	struct admit *admit = flow->owner;
	const struct welcome_ask *ask = &admit->ask;
	struct directory_join command = {
		.secret = ask->secret,
		.name = ask->name,
		.key_hash = sha256_slice(&admit->asked->key_hash),
		.address_count = ask->address_count,
		.feature_level = ask->feature_level,
	};
	enum err err;

	if (admit->joiner)
		return flow_go(flow, LOOK);
	for (unsigned i = 0; i < ask->address_count; i++)
		command.addresses[i] = ask->addresses[i];
	err = directory_join_encode(&command, flow_command(flow));
	if (err)
		admit->refusal = err_text(err);
	/* Its time decides on the token. */
	flow->proposal.time_ms = node_guarded_time_ms(flow->node);
	return flow_propose_at(flow, node_directory(flow->node), DIRECTORY_JOIN,
			       err, JOINED);
}

static struct flow_next joined(struct flow *flow)
{
	struct admit *admit = flow->owner;
	struct directory_join_result result;

	if (directory_join_result(flow_result(flow), &result))
		return flow_end(flow, ERR_UNAVAILABLE);
	admit->joiner = result.node;
	return flow_go(flow, LOOK);
}

/* Encodes the answer, or else the command that gives the joiner a replica. */
static enum err answer_or_place(struct flow *flow, struct store_txn *txn)
{
	struct admit *admit = flow->owner;
	struct directory_group_put command = { 0 };
	struct directory_group *group = &command.group;
	enum err err = ERR_LIMIT;

	if (!directory_group_find(txn, 0, group)) {
		admit->refusal =
			"the directory has no placement record yet: try again";
		return ERR_NOTFOUND;
	}
	for (unsigned i = 0; i < group->replica_count; i++) {
		if (group->replicas[i].node != admit->joiner)
			continue;
		err = roster_encode(flow->node, txn, admit->joiner,
				    group->replicas[i].raft_id, &admit->answer);
		if (err == ERR_LIMIT)
			admit->refusal = "the reply is too large";
		return err;
	}
	if (group->replica_count < DIRECTORY_REPLICAS_MAX) {
		group->replicas[group->replica_count++] =
			(struct directory_replica){
				.node = admit->joiner,
				.role = DIRECTORY_REPLICA_STANDBY,
				.state = DIRECTORY_REPLICA_JOINING,
			};
		err = directory_group_put_encode(&command, flow_command(flow));
	}
	if (err)
		admit->refusal = err_text(err);
	return err;
}

static struct flow_next look(struct flow *flow)
{
	struct admit *admit = flow->owner;

	if (admit->tries++ == ADMIT_TRIES)
		return flow_end(flow, ERR_UNAVAILABLE);
	return flow_read_directory(flow, answer_or_place, RECORD);
}

static struct flow_next record(struct flow *flow)
{
	const struct admit *admit = flow->owner;

	if (admit->answer.len > 0)
		return flow_end(flow, ERR_NONE);
	return flow_propose_at(flow, node_directory(flow->node),
			       DIRECTORY_GROUP_PUT, ERR_NONE, RECORDED);
}

/* Another node may have been faster, perhaps with the very same change. */
static struct flow_next recorded(struct flow *flow)
{
	if (flow->err && flow->err != ERR_STALE && flow->err != ERR_CANNOT)
		return flow_end(flow, ERR_UNAVAILABLE);
	return flow_go(flow, LOOK);
}

static const struct flow_step steps[] = {
	[JOIN] = { "add the member", join, THEN(JOINED, LOOK) },
	[JOINED] = { "read its id", joined, THEN(LOOK) },
	[LOOK] = { "find its replica", look, THEN(RECORD) },
	[RECORD] = { "record a replica", record, THEN(RECORDED) },
	[RECORDED] = { "read the result", recorded, THEN(LOOK), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("a join request", steps);

static void ended(struct flow *flow)
{
	struct admit *admit = flow->owner;

	if (flow->err) {
		refuse(admit, admit->refusal ? admit->refusal
					     : refusal_text(flow->err));
	} else {
		LOG_INFO("node %u is joining", admit->joiner);
		peers_answer(flow->node->peers, admit->asked,
			     buf_slice(&admit->answer));
	}
	buf_fini(&admit->answer);
	mem_free(admit);
}

static void begin(struct task *task)
{
	struct admit *admit = container_of(task, struct admit, task);
	struct node *node = admit->flow.node;

	if (!node->serving || !node->identity.ready || node->stopping) {
		refuse(admit, "the contacted node is not a serving member");
	} else if (slice_eq(admit->asked->ask, SLICE_LIT(REMOVED_CALL))) {
		returned_answer(node, admit->asked);
	} else if (node->awaits_upgrade) {
		refuse(admit, "the cluster's upgrade has not ended; see "
			      "`murderctl status` there");
	} else if (welcome_ask_decode(admit->asked->ask, &admit->ask)) {
		refuse(admit,
		       "the join request is from an incompatible release");
	} else {
		flow_start(&admit->flow, &table, ended);
		return;
	}
	mem_free(admit);
}

static struct admit *admit_new(struct node *node, struct peers_asked *asked)
{
	struct admit *admit = mem_zalloc(1, sizeof(*admit));

	flow_init(&admit->flow, node, node->main, admit);
	admit->asked = asked;
	return admit;
}

void admit_ask(struct node *node, struct peers_asked *asked)
{
	task_post(io_loop_executor(node->main), &admit_new(node, asked)->task,
		  begin);
}

void admit_join(struct node *node, struct peers_asked *asked,
		const struct welcome_ask *ask)
{
	struct admit *admit = admit_new(node, asked);

	admit->ask = *ask;
	flow_start(&admit->flow, &table, ended);
}

void admit_again(struct node *node, struct peers_asked *asked, uint32_t joiner)
{
	struct admit *admit = admit_new(node, asked);

	MUST(joiner != 0);
	admit->joiner = joiner;
	flow_start(&admit->flow, &table, ended);
}
