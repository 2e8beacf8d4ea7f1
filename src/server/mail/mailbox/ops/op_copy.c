/*
 * COPY and MOVE.
 *
 * DIRECTORY (read index) -> FIND the target
 *   same group: up to MAILGROUP_ROWS_MAX messages: COPY, one command
 *               more: STAGE ... STAGE -> REVEAL (COPY), or chunks of MOVE
 *   other group: COPY reads the rows, takes holds on their bodies and appends
 *               them there, or stages them if they are many
 *               (op_copy_across.c); MOVE claims them, appends and ends, claim
 *               by claim (op_move.c)
 *
 * COPY is all or nothing; a MOVE of more than one chunk may be done in part,
 * and says so by the UIDs that it gives (RFC 6851 section 3.3).
 */
#include "server/mail/mailbox/ops/op_copy.h"

#include "base/fault.h"
#include "base/mem.h"
#include "cluster/events/event_queue.h"
#include "node/core/account_bounds.h"
#include "node/settings/special_use.h"
#include "server/mail/mailbox/imap_op.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "node/core/node.h"
#include "server/mail/mailbox/imap_reroute.h"
#include "server/mail/mailbox/mail_log.h"

/* If the outcome is unknown, any of the remaining messages may have moved. */
static void log_failed_move(struct copy_op *op)
{
	const struct imap_ask_copy *ask = copy_ask(op);

	uidset_add_set(&op->chunk, ask->uids);
	uidset_remove_set(&op->chunk, &ask->source);
	mail_log_move(op->op.access, ask->mailbox_id, &op->chunk,
		      op->found.name, 0, ask->ask.err);
}

static void copy_fini(struct imap_op *base)
{
	struct copy_op *op = (struct copy_op *)base;

	if (base->ask->err && copy_ask(op)->move)
		log_failed_move(op);
	uidset_fini(&op->rest);
	uidset_fini(&op->chunk);
	if (op->across)
		copy_across_free(&op->across);
}

struct imap_ask_copy *copy_ask(struct copy_op *op)
{
	return container_of(op->op.ask, struct imap_ask_copy, ask);
}

/* Adds n-th source -> n-th copy. */
void copy_add_pairs(struct copy_op *op, const struct uidset *source,
		    uint32_t first_uid)
{
	struct imap_ask_copy *ask = copy_ask(op);
	uint64_t count = uidset_size(source);

	if (count == 0)
		return;
	if (ask->move)
		mail_log_move(op->op.access, ask->mailbox_id, source,
			      op->found.name, first_uid, ERR_NONE);
	uidset_add_set(&ask->source, source);
	uidset_add(&ask->copies, first_uid, (uint32_t)(first_uid + count - 1));
}

/* What the user may not set at the target. */
struct mailgroup_left_out copy_left_out(const struct copy_op *op)
{
	const struct permit *permit = &op->found.permit;
	uint8_t allowed = mail_flags_allowed(permit);

	return (struct mailgroup_left_out){
		.flags = MAILGROUP_FLAGS_ALL & (uint8_t)~allowed,
		.keywords = !permit_allows(permit, ACTION_WRITE),
		.user = op->op.access->user.id,
		.names_user = op->op.access->user.id != 0,
	};
}

/* ---- the target ---- */

/*
 * Can the user be deleting, by a copy to the Trash of the source's owner or to
 * the user's own? Anything else brings new mail to the target's owner.
 */
static bool may_be_deleting(const struct copy_op *op, struct store_txn *txn,
			    const struct directory_mailbox *source)
{
	const struct mail_handle *handle = op->op.handle;
	const struct permit permit =
		permit_for_mailbox(txn, &handle->access->user.actor, source);

	return source->root == op->found.root ||
	       (op->found.root == handle->access->user.id &&
		permit_allows(&permit, ACTION_MARK_DELETED));
}

/* A copy to the Trash is how clients delete, so it may exceed the quota. */
static void exempt_trash(struct copy_op *op, struct store_txn *txn,
			 bool deletes)
{
	const struct node *node = op->op.access->loop->node;
	const struct imap_ask_copy *ask = copy_ask(op);
	struct mailgroup_target *target = &op->found.target;
	bool has_quota = target->quota_octets > 0 || target->quota_messages > 0;

	if ((has_quota && !deletes) || op->found.id == ask->mailbox_id ||
	    !directory_is_trash(op->found.name, op->found.special_use))
		return;
	if (has_quota) {
		quota_for_command(trash_limits(account_limits(
					  node->settings, txn, op->found.name)),
				  &target->quota_octets,
				  &target->quota_messages);
		target->purpose = MAILGROUP_TRASHED;
		return;
	}
	if (!ask->move && op->found.group == op->op.group)
		target->quota_messages = MAILGROUP_QUOTA_TRASH;
}

/* For events. A user who deletes spam does not say that it is wanted. */
static enum mailgroup_purpose purpose_of(const struct settings *settings,
					 struct store_txn *txn,
					 const struct directory_mailbox *source,
					 const struct imap_found *target)
{
	uint8_t uses = target->special_use |
		       special_use_by_name(settings, txn, target->name);
	bool to_junk = mail_is_junk(target->name, uses);

	if (to_junk == mail_is_junk(
			       source->name,
			       special_use_for_owner(settings, txn, source)) ||
	    directory_is_trash(target->name, uses))
		return MAILGROUP_ORDINARY;
	return to_junk ? MAILGROUP_JUNK : MAILGROUP_NOT_JUNK;
}

static enum err find_target(struct flow *flow, struct store_txn *txn)
{
	struct copy_op *op = flow->owner;
	struct imap_ask_copy *ask = copy_ask(op);
	struct directory_mailbox source;
	bool has_source =
		directory_mailbox_find_id(txn, ask->mailbox_id, &source);
	enum err err =
		imap_find_target(op->op.access, txn, ask->target,
				 ask->ask.by_id, ask->ask.arena, &op->found);

	if (has_source)
		mail_access_saw_mailbox(op->op.access, &source);
	if (err)
		return err;
	if (op->op.handle->moved)
		return ERR_MOVED;
	/* A MOVE that goes on after a reroute keeps its target. */
	if (ask->source.count > 0 && ask->uidvalidity != 0 &&
	    ask->uidvalidity != op->found.uidvalidity)
		return ERR_NOTFOUND;
	if (has_source)
		op->found.target.purpose = purpose_of(flow->node->settings, txn,
						      &source, &op->found);
	exempt_trash(op, txn, has_source && may_be_deleting(op, txn, &source));
	return ERR_NONE;
}

/* ---- the steps ---- */

enum {
	REFRESH,
	FIND,
	COPY_MORE,
	COPIED_MORE,
	COPY,
	COPIED,
	STAGE,
	STAGED,
	REVEAL,
	CHECK,
	DROP,
	DROPPED,
};

static struct flow_next refresh(struct flow *flow)
{
	return imap_op_refresh(flow, FIND);
}

static struct flow_next find(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct imap_ask_copy *ask = copy_ask(op);
	const struct uidset *done = &ask->source;
	enum err err = op->op.stale ? ERR_UNAVAILABLE
				    : imap_op_read_names(flow, find_target);

	if (!err && ask->move)
		err = open_name_confirm(op->op.handle);
	if (err)
		return flow_end(flow, err);
	if (permit_allows(&op->found.permit,
			  ACTION_READ)) /* RFC 4315 section 5 */
		ask->uidvalidity = op->found.uidvalidity;
	uidset_copy(&op->rest, ask->uids);
	if (MUTANT("copy_only_first") && !ask->move && op->rest.count > 0)
		uidset_remove(&op->rest, op->rest.ranges[0].last + 1,
			      UINT32_MAX);
	if (done->count > 0) /* the chunks of a MOVE before a reroute */
		uidset_remove(&op->rest, 1, done->ranges[done->count - 1].last);
	op->stages = !ask->move && uidset_size(&op->rest) > MAILGROUP_ROWS_MAX;
	if (op->found.group == op->op.group && ask->more && done->count == 0)
		return flow_go(flow, COPY_MORE);
	if (op->found.group == op->op.group)
		return flow_go(flow, op->stages ? STAGE : COPY);
	if (ask->move)
		return flow_call(flow, &move_to_group, FLOW_DONE);
	return flow_call(flow, &copy_to_group, REVEAL);
}

static struct flow_next propose_chunk(struct flow *flow, unsigned next)
{
	struct copy_op *op = flow->owner;
	struct imap_ask_copy *ask = copy_ask(op);
	struct mailgroup_copy command = {
		.source = ask->mailbox_id,
		.target = op->found.target,
		.move = ask->move,
		.left_out = copy_left_out(op),
		.uids = op->chunk,
	};

	return imap_op_propose(
		flow, &op->found.permit, ACTION_INSERT, op->found.group,
		MAILGROUP_COPY,
		mailgroup_copy_encode(&command, flow_command(flow)), next);
}

static struct flow_next copy_more(struct flow *flow)
{
	struct copy_op *op = flow->owner;

	uidset_copy(&op->chunk, &op->rest);
	uidset_add_set(&op->chunk, copy_ask(op)->more);
	return propose_chunk(flow, COPIED_MORE);
}

/* The additional messages may be the cause of a refusal, as with a quota. */
static struct flow_next copied_more(struct flow *flow)
{
	struct copy_op *op = flow->owner;

	if (flow->err == ERR_OVERQUOTA || flow->err == ERR_LIMIT)
		return flow_go(flow, op->stages ? STAGE : COPY);
	uidset_clear(&op->rest);
	return flow_check(flow, flow->err, COPIED);
}

static struct flow_next copy(struct flow *flow)
{
	struct copy_op *op = flow->owner;

	if (!imap_op_next_chunk(&op->rest, &op->chunk))
		return flow_end(flow, ERR_NONE);
	return propose_chunk(flow, COPIED);
}

static struct flow_next copied(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct mailgroup_copy_result result = { 0 };
	enum err err = command_payload_err(
		mailgroup_copy_result(flow_result(flow), &result));

	if (!err)
		copy_add_pairs(op, &result.copied, result.first_uid);
	uidset_fini(&result.copied);
	return flow_check(flow, err, COPY);
}

static struct flow_next stage(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct imap_ask_copy *ask = copy_ask(op);
	struct mailgroup_copy_stage command = {
		.copy = op->copy,
		.source = ask->mailbox_id,
		.target = op->found.target,
		.staged = op->staged,
		.left_out = copy_left_out(op),
	};

	if (!imap_op_next_chunk(&op->rest, &op->chunk))
		return flow_go(flow, REVEAL);
	command.uids = op->chunk;
	return imap_op_propose(
		flow, &op->found.permit, ACTION_INSERT, op->found.group,
		MAILGROUP_COPY_STAGE,
		mailgroup_copy_stage_encode(&command, flow_command(flow)),
		STAGED);
}

static struct flow_next staged(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct mailgroup_copy_stage_result result = { 0 };
	enum err err = flow->err;

	if (!err && op->copy.turn == 0)
		op->copy = flow->proposal.op;
	if (!err)
		err = command_payload_err(mailgroup_copy_stage_result(
			flow_result(flow), &result));
	if (!err) {
		op->staged = result.staged;
		copy_add_pairs(op, &result.copied, result.first_uid);
	}
	uidset_fini(&result.copied);
	return flow_check(flow, err, err ? CHECK : STAGE);
}

static struct flow_next reveal(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct mailgroup_copy_reveal command = {
		.copy = op->copy,
		.target = op->found.target,
		.staged = op->staged,
		.source = copy_ask(op)->mailbox_id,
	};

	if (flow->err || op->copy.turn == 0)
		return flow_check(flow, flow->err, CHECK);
	return imap_op_propose(
		flow, &op->found.permit, ACTION_INSERT, op->found.group,
		MAILGROUP_COPY_REVEAL,
		mailgroup_copy_reveal_encode(&command, flow_command(flow)),
		CHECK);
}

static struct flow_next check(struct flow *flow)
{
	struct copy_op *op = flow->owner;

	if (!flow->err || op->copy.turn == 0 ||
	    err_outcome(flow->err) != OUTCOME_NOT_DONE)
		return flow_end(flow, flow->err);
	op->refusal = flow->err;
	return flow_go(flow, DROP);
}

static struct flow_next drop(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct mailgroup_copy_drop command = {
		.copy = op->copy,
		.mailbox = op->found.id,
	};

	return imap_op_propose(
		flow, &op->found.permit, ACTION_INSERT, op->found.group,
		MAILGROUP_COPY_DROP,
		mailgroup_copy_drop_encode(&command, flow_command(flow)),
		DROPPED);
}

static struct flow_next dropped(struct flow *flow)
{
	struct copy_op *op = flow->owner;
	struct imap_ask_copy *ask = copy_ask(op);
	struct mailgroup_more_result result = { 0 };

	if (!flow->err && !mailgroup_more_result(flow_result(flow), &result) &&
	    result.more)
		return flow_go(flow, DROP);
	/* No client saw the copies, dropped or not: the COPY was not done. */
	flow->unknown = ERR_NONE;
	uidset_clear(&ask->source);
	uidset_clear(&ask->copies);
	return flow_end(flow, op->refusal);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(FIND) },
	[FIND] = { "find the target", find,
		   THEN(COPY_MORE, COPY, STAGE, REVEAL) },
	[COPY_MORE] = { "copy or move for several commands", copy_more,
			THEN(COPIED_MORE) },
	[COPIED_MORE] = { "fall back to the first command", copied_more,
			  THEN(COPY, COPIED, STAGE), TAKES_ERRORS },
	[COPY] = { "copy or move a chunk", copy, THEN(COPIED) },
	[COPIED] = { "note the new UIDs", copied, THEN(COPY) },
	[STAGE] = { "stage a chunk", stage, THEN(STAGED, REVEAL) },
	[STAGED] = { "note the staged UIDs", staged, THEN(STAGE, CHECK),
		     TAKES_ERRORS },
	[REVEAL] = { "reveal the staged copies", reveal, THEN(CHECK),
		     TAKES_ERRORS },
	[CHECK] = { "check the result", check, THEN(DROP), TAKES_ERRORS },
	[DROP] = { "drop the staged copies", drop, THEN(DROPPED) },
	[DROPPED] = { "report the refusal", dropped, THEN(DROP), TAKES_ERRORS },
};

const struct imap_op_type op_copy =
	IMAP_OP("COPY", steps, struct copy_op, copy_fini);
