/*
 * MOVE to a mailbox of another group (architecture.md 7).
 *
 * The node claims the messages in the source's group, and runs the claim:
 * claim_run.c appends them at the target and commits END.
 *
 * A node without a copy of the source's group cannot read what it has claimed,
 * nor can one whose copy leaves meanwhile. It calls those that have one, whose
 * leader runs the claim, and asks for CLAIM's result until it has ended.
 *
 * The client hears what stands in the result of CLAIM's op id, whoever has put
 * it there (model step M10, test/model/move.pml); the slot is kept until then.
 * A target that cannot be asked at all leaves the MOVE unknown: the connection
 * ends without a tagged answer, the messages stay readable here, and the
 * leader's runner (claims.c) goes on.
 *
 * More messages than one claim takes are moved in chunks; one that is refused
 * ends the MOVE, and what the chunks before have done is told (RFC 6851 section
 * 3.3).
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/pools/fixed_pool.h"
#include "raft/apply/slots.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "node/jobs/claim_run.h"
#include "node/jobs/claims.h"
#include "server/mail/mailbox/imap_copy.h"
#include "node/core/node.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/ops/op_copy.h"

#define MOVE_AGAIN_MS 200    /* between two passes, or questions */
#define MOVE_FIRST_MS 30     /* before the first question */
#define MOVE_CALL_MS 2000    /* between two calls */
#define MOVE_APPEND_MS 10000 /* then CANCEL */
#define MOVE_WAIT_MS 60000   /* then the client is not told */

/*
 * Of a node at a time. Each keeps a slot in its source's group; if a target is
 * gone, those that wait for it must not take all of them.
 */
#define MOVES_MAX (COMMAND_SLOTS / 4)

struct move_across {
	struct replica *source;    /* NULL: this node has no copy */
	struct proposer *proposer; /* of the source's group */
	bool kept; /* the slot of the claim, which is flow->proposal */
	struct claim_run run;
	uint64_t begun_ms;
	uint64_t called_ms;
};

static void release_slot(struct flow *flow, struct move_across *move)
{
	if (move->kept)
		proposer_release(move->proposer, &flow->proposal);
	move->kept = false;
}

/*
 * NULL: there is no copy here, or it has left meanwhile. One that has can still
 * be read, but nothing comes to it any more.
 */
static struct store_env *source_env(struct flow *flow, struct move_across *move)
{
	struct imap_op *op = flow->owner;
	bool is_here = move->source &&
		       node_replica(flow->node, op->group) == move->source;
	struct store_env *env = is_here ? imap_op_env(op, move->source) : NULL;

	if (!env)
		move->source = NULL;
	return env;
}

/* What did not fit into the claim is left for the next one. */
static void put_back(struct copy_op *op, uint32_t last)
{
	if (last > 0)
		uidset_remove(&op->chunk, 1, last);
	uidset_add_set(&op->rest, &op->chunk);
}

/* Model step M3: what END has put into CLAIM's op id. */
static enum err read_result(struct flow *flow, struct store_txn *txn,
			    struct mailgroup_claim_result *result)
{
	struct slice payload;
	enum err refusal;
	enum err err;

	if (!slots_result(txn, &flow->proposal.op, &refusal, &payload))
		return ERR_FENCED; /* another life of this node */
	if (refusal)
		return refusal == ERR_GONE ? ERR_NOTFOUND : refusal;
	err = command_payload_err(mailgroup_claim_result(payload, result));
	return !err && !result->ended ? ERR_IO : err;
}

/*
 * The claim has ended, this way or the other: what cannot be read now is not
 * known, and no error of reading may look as if nothing had happened.
 */
static enum err find_result(struct flow *flow, struct store_env *env,
			    struct mailgroup_claim_result *result)
{
	struct store_txn *txn;
	enum err err;

	if (store_read_begin(env, &txn))
		return ERR_IO;
	err = read_result(flow, txn, result);
	if (store_txn_error(txn))
		err = ERR_IO;
	store_end(&txn);
	return err;
}

static bool is_overdue(const struct flow *flow, const struct copy_op *op)
{
	return op->op.access->loop->stop ||
	       flow_now_ms(flow) >=
		       op->move->begun_ms + TUNED(move_wait_ms, MOVE_WAIT_MS);
}

static void ran(struct claim_run *run)
{
	flow_resume(run->owner, run->err);
}

static void asked(struct proposal *proposal)
{
	flow_resume_written(proposal->owner, proposal->err);
}

/* After BEGIN, every path leads to FINISH. */
enum {
	BEGIN,
	CLAIM,
	CLAIMED,
	RUN,
	RESULT,
	CALL,
	POLL,
	POLLED,
	FINISH,
};

static struct flow_next begin(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct proposer *proposer = node_proposer(flow->node, op->op.group);

	if (!proposer || !node_proposer(flow->node, op->found.group))
		return flow_end(flow, ERR_UNAVAILABLE);
	op->move = mem_zalloc(1, sizeof(*op->move));
	op->move->proposer = proposer;
	if (!channel_is_far(op->op.access, op->op.group))
		op->move->source = node_replica(flow->node, op->op.group);
	if (!fixed_pool_admits(
		    POOL_MOVES,
		    __atomic_fetch_add(&flow->node->server->mail->moves, 1,
				       __ATOMIC_SEQ_CST),
		    TUNED(moves_max, MOVES_MAX)))
		return flow_check(flow, ERR_BUSY, FINISH);
	return flow_go(flow, CLAIM);
}

/* Model step M1. */
static struct flow_next claim(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct move_across *move = op->move;
	struct mailgroup_claim command = {
		.source = copy_ask(op)->mailbox_id,
		.group = op->found.group,
		.target = op->found.target,
		.user = op->op.access->user.id,
		.left_out = copy_left_out(op),
	};
	enum err err;

	release_slot(flow, move);
	if (!imap_op_next_chunk(&op->rest, &op->chunk))
		return flow_go(flow, FINISH);
	command.uids = op->chunk;
	err = permit_allows(&op->op.permit, ACTION_REMOVE) &&
			      permit_allows(&op->found.permit, ACTION_INSERT)
		      ? mailgroup_claim_encode(&command, flow_command(flow))
		      : ERR_DENIED;
	flow->proposal.keep = true;
	return flow_propose(flow, op->op.group, MAILGROUP_CLAIM, err, CLAIMED);
}

static struct flow_next claimed(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct move_across *move = op->move;
	struct mailgroup_claim_result result = { 0 };
	enum err err = flow->err;

	move->kept = flow->proposal.recorded;
	if (!err)
		err = command_payload_err(
			mailgroup_claim_result(flow_result(flow), &result));
	uidset_fini(&result.uids);
	if (err)
		return flow_check(flow, err, FINISH);
	put_back(op, result.last);
	if (result.turn == 0) /* none of them is there any more */
		return flow_go(flow, CLAIM);
	CRASH_POINT("move_claimed");
	move->run.slot = result.slot;
	move->run.turn = result.turn;
	move->begun_ms = flow_now_ms(flow);
	return flow_go(flow, RUN);
}

static struct flow_next run_claim(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct move_across *move = op->move;
	const struct claim_run run = {
		.node = flow->node,
		.home = flow->home,
		.owner = flow,
		.source_group = op->op.group,
		.group = op->found.group,
		.slot = move->run.slot,
		.turn = move->run.turn,
		.cancel =
			flow_now_ms(flow) >=
			move->begun_ms + TUNED(move_append_ms, MOVE_APPEND_MS),
	};

	if (!source_env(flow, move))
		return flow_go(flow, CALL);
	move->run = run;
	claim_run_start(&move->run, ran);
	return flow_wait(RESULT);
}

static struct flow_next take_result(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct move_across *move = op->move;
	struct mailgroup_claim_result result = { 0 };
	struct store_env *env;
	enum err err;

	if (flow->err)
		return is_overdue(flow, op)
			       ? flow_check(flow, ERR_TIMEOUT, FINISH)
			       : flow_delay(flow, MOVE_AGAIN_MS, RUN);
	env = source_env(flow, move);
	if (!env)
		return flow_go(flow, CALL);
	err = find_result(flow, env, &result);
	mail_access_wrote(op->op.access, op->op.group,
			  replica_applied(move->source));
	if (!err)
		copy_add_pairs(op, &result.uids, result.first_uid);
	uidset_fini(&result.uids);
	return flow_check(flow, err, err ? FINISH : CLAIM);
}

static struct flow_next call(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct move_across *move = op->move;

	move->called_ms = flow_now_ms(flow);
	claims_call(flow->node);
	return flow_delay(flow, MOVE_FIRST_MS, POLL);
}

/* A call may be lost, or have come when the group had no leader. */
static struct flow_next poll_result(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct move_across *move = op->move;

	if (flow_now_ms(flow) >= move->called_ms + MOVE_CALL_MS) {
		move->called_ms = flow_now_ms(flow);
		claims_call(flow->node);
	}
	proposer_ask_again(move->proposer, &flow->proposal, asked);
	return flow_wait(POLLED);
}

static struct flow_next polled(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct move_across *move = op->move;
	struct mailgroup_claim_result result = { 0 };
	enum err err = flow->err == ERR_GONE ? ERR_NOTFOUND : flow->err;

	move->kept = flow->proposal.recorded;
	if (!err)
		err = command_payload_err(
			mailgroup_claim_result(flow_result(flow), &result));
	if (!err && result.ended)
		copy_add_pairs(op, &result.uids, result.first_uid);
	uidset_fini(&result.uids);
	if (!err && !result.ended)
		return is_overdue(flow, op)
			       ? flow_check(flow, ERR_TIMEOUT, FINISH)
			       : flow_delay(flow, MOVE_AGAIN_MS, POLL);
	mail_access_wrote(op->op.access, op->op.group, flow->proposal.index);
	return flow_check(flow, err, err ? FINISH : CLAIM);
}

static struct flow_next finish(struct flow *flow)
{
	struct copy_op *op = flow->owner;

	release_slot(flow, op->move);
	__atomic_sub_fetch(&flow->node->server->mail->moves, 1,
			   __ATOMIC_SEQ_CST);
	mem_free(op->move);
	op->move = NULL;
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "count the move", begin, THEN(CLAIM, FINISH) },
	[CLAIM] = { "claim the next messages", claim, THEN(CLAIMED, FINISH) },
	[CLAIMED] = { "read the claim", claimed, THEN(CLAIM, RUN, FINISH),
		      TAKES_ERRORS },
	[RUN] = { "append them at the target", run_claim, THEN(RESULT, CALL) },
	[RESULT] = { "read the result", take_result,
		     THEN(CLAIM, RUN, CALL, FINISH), TAKES_ERRORS },
	[CALL] = { "call the leader", call, THEN(POLL) },
	[POLL] = { "request the result", poll_result, THEN(POLLED) },
	[POLLED] = { "read the leader's result", polled,
		     THEN(CLAIM, POLL, FINISH), TAKES_ERRORS },
	[FINISH] = { "release the slot", finish, THEN_END, TAKES_ERRORS },
};

const struct flow_table move_to_group =
	FLOW_TABLE("MOVE to another group", steps);
