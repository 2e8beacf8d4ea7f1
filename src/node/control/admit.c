/*
 * Answers those who want to join (admit.h): one flow for each, on the main
 * loop.
 *
 * Failures are told to the joiner as a sentence for the person who tries. What
 * was done before stays: the member exists, and its next try goes on here.
 */
#include "node/control/admit.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "cluster/directory/directory_command.h"
#include "cluster/plan/welcome.h"
#include "node/control/returned.h"
#include "node/core/cluster_clock.h"
#include "node/core/node.h"
#include "node/core/restart/removed.h"
#include "node/core/roster.h"

/* Others change the record meanwhile: so often it is looked at again. */
#define ADMIT_TRIES 20

struct admit {
	struct node *node;
	struct peers_asked *asked;
	struct welcome_ask ask;
	uint32_t joiner; /* its node id */
	uint64_t raft_id;
	unsigned tries;
	struct proposal proposal;
	struct read_index read;
	struct task task;
};

static void admit_free(struct admit *admit)
{
	proposal_fini(&admit->proposal);
	mem_free(admit);
}

static void refuse(struct admit *admit, const char *text)
{
	LOG_WARN("refused a join request: %s", text);
	peers_refuse(admit->node->peers, admit->asked, text);
	admit_free(admit);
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

static void look(struct admit *admit);

static void propose(struct admit *admit, uint16_t kind, enum err err,
		    proposal_done *done)
{
	if (err) {
		refuse(admit, err_text(err));
		return;
	}
	if (kind == DIRECTORY_JOIN) /* its time decides on the token */
		admit->proposal.time_ms = node_guarded_time_ms(admit->node);
	admit->proposal.kind = kind;
	admit->proposal.version = DIRECTORY_COMMAND_VERSION;
	replica_propose(node_directory(admit->node), &admit->proposal, done);
}

static struct buf *body_of(struct admit *admit)
{
	proposal_fini(&admit->proposal);
	proposal_init(&admit->proposal, io_loop_executor(admit->node->main),
		      admit);
	return &admit->proposal.body;
}

/* ---- the answer ---- */

static void answer(struct admit *admit, struct store_txn *txn)
{
	struct node *node = admit->node;
	struct buf octets = { 0 };
	enum err err = roster_encode(node, txn, admit->joiner, admit->raft_id,
				     &octets);

	store_end(&txn);
	if (err) {
		refuse(admit, err == ERR_LIMIT ? "the reply is too large"
					       : refusal_text(err));
	} else {
		LOG_INFO("node %u is joining", admit->joiner);
		peers_answer(node->peers, admit->asked, buf_slice(&octets));
		admit_free(admit);
	}
	buf_fini(&octets);
}

/* ---- RECORD ---- */

static void recorded(struct proposal *proposal)
{
	struct admit *admit = proposal->owner;
	enum err err = proposal->err;

	/* Somebody else was faster, perhaps with the very same. */
	if (err == ERR_NONE || err == ERR_STALE || err == ERR_CANNOT)
		look(admit);
	else
		refuse(admit, refusal_text(ERR_UNAVAILABLE));
}

static void record(struct admit *admit, struct directory_group *row)
{
	struct directory_group_put command = { .group = *row };
	struct directory_group *group = &command.group;
	enum err err = ERR_LIMIT;

	if (group->replica_count < DIRECTORY_REPLICAS_MAX) {
		group->replicas[group->replica_count++] =
			(struct directory_replica){
				.node = admit->joiner,
				.role = DIRECTORY_REPLICA_STANDBY,
				.state = DIRECTORY_REPLICA_JOINING,
			};
		err = directory_group_put_encode(&command, body_of(admit));
	}
	propose(admit, DIRECTORY_GROUP_PUT, err, recorded);
}

/* ---- LOOK ---- */

static uint64_t raft_id_of(const struct directory_group *row, uint32_t node)
{
	for (unsigned i = 0; i < row->replica_count; i++)
		if (row->replicas[i].node == node)
			return row->replicas[i].raft_id;
	return 0;
}

static void looked(struct read_index *read)
{
	struct admit *admit = read->owner;
	struct store_env *env = replica_env(node_directory(admit->node));
	struct directory_group *row;
	struct store_txn *txn;

	if (read->err || !env || store_read_begin(env, &txn)) {
		refuse(admit, refusal_text(ERR_UNAVAILABLE));
		return;
	}
	row = mem_zalloc(1, sizeof(*row));
	if (!directory_group_find(txn, 0, row)) {
		store_end(&txn);
		refuse(admit,
		       "the directory has no placement record yet: try again");
	} else if ((admit->raft_id = raft_id_of(row, admit->joiner))) {
		answer(admit, txn);
	} else {
		record(admit, row); /* encoded before its slices go */
		store_end(&txn);
	}
	mem_free(row);
}

static void look(struct admit *admit)
{
	if (admit->tries++ == ADMIT_TRIES) {
		refuse(admit, refusal_text(ERR_UNAVAILABLE));
		return;
	}
	admit->read = (struct read_index){
		.home = io_loop_executor(admit->node->main),
		.owner = admit,
	};
	replica_read_index(node_directory(admit->node), &admit->read, looked);
}

/* ---- JOIN ---- */

static void joined(struct proposal *proposal)
{
	struct admit *admit = proposal->owner;
	struct directory_join_result result;

	if (proposal->err) {
		refuse(admit, refusal_text(proposal->err));
		return;
	}
	if (directory_join_result(buf_slice(&proposal->result), &result)) {
		refuse(admit, refusal_text(ERR_UNAVAILABLE));
		return;
	}
	admit->joiner = result.node;
	look(admit);
}

static void join(struct admit *admit, const struct welcome_ask *ask)
{
	struct directory_join command = {
		.secret = ask->secret,
		.name = ask->name,
		.key_hash =
			slice_of(admit->asked->key_hash.octets, SHA256_SIZE),
		.address_count = ask->address_count,
		.feature_level = ask->feature_level,
	};

	for (unsigned i = 0; i < ask->address_count; i++)
		command.addresses[i] = ask->addresses[i];
	propose(admit, DIRECTORY_JOIN,
		directory_join_encode(&command, body_of(admit)), joined);
}

static void pass_on(struct admit *admit)
{
	returned_answer(admit->node, admit->asked);
	admit_free(admit);
}

static void begin(struct task *task)
{
	struct admit *admit = container_of(task, struct admit, task);
	struct node *node = admit->node;

	if (!node->serving || !node->identity.ready || node->stopping)
		refuse(admit, "the contacted node is not a serving member");
	else if (slice_eq(admit->asked->ask, SLICE_LIT(REMOVED_CALL)))
		pass_on(admit);
	else if (node->awaits_upgrade)
		refuse(admit, "the cluster's upgrade has not ended; see "
			      "`murderctl status` there");
	else if (welcome_ask_decode(admit->asked->ask, &admit->ask))
		refuse(admit,
		       "the join request is from an incompatible release");
	else
		join(admit, &admit->ask);
}

static struct admit *admit_new(struct node *node, struct peers_asked *asked)
{
	struct admit *admit = mem_zalloc(1, sizeof(*admit));

	admit->node = node;
	admit->asked = asked;
	proposal_init(&admit->proposal, io_loop_executor(node->main), admit);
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
	join(admit_new(node, asked), ask);
}

void admit_again(struct node *node, struct peers_asked *asked, uint32_t joiner)
{
	struct admit *admit = admit_new(node, asked);

	admit->joiner = joiner;
	look(admit);
}
