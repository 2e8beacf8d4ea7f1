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
#include "server/mailbox/op_copy.h"

#include "base/mem.h"
#include "server/mailbox/imap_op.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "node/core/node.h"
#include "server/mailbox/administration.h"
#include "server/mailbox/imap_reroute.h"

static void copy_fini(struct imap_op *base)
{
	struct copy_op *op = (struct copy_op *)base;

	uidset_fini(&op->rest);
	uidset_fini(&op->chunk);
	if (op->across)
		copy_across_free(&op->across);
	if (op->move)
		move_across_free(&op->move);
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
	uidset_add_set(&ask->source, source);
	uidset_add(&ask->copies, first_uid, (uint32_t)(first_uid + count - 1));
}

struct mailgroup_target copy_target(const struct copy_op *op)
{
	return (struct mailgroup_target){ op->found.id, op->found.root,
					  op->quota_octets,
					  op->quota_messages };
}

uint64_t copy_source(struct copy_op *op)
{
	return node_feature_level(op->op.access->loop->node) >=
			       MAILGROUP_LEVEL_SOURCES
		       ? copy_ask(op)->mailbox_id
		       : 0;
}

/* What the user may not set at the target. */
struct mailgroup_left_out copy_left_out(const struct copy_op *op)
{
	uint32_t rights = op->found.rights;
	uint8_t allowed = imap_flags_to(imap_flags_allowed(rights));

	return (struct mailgroup_left_out){
		.flags = MAILGROUP_FLAGS_ALL & (uint8_t)~allowed,
		.keywords = !(rights & RIGHT_WRITE),
		.user = op->op.access->user.id,
		.names_user = node_feature_level(op->op.access->loop->node) >=
			      mailgroup_command_level(MAILGROUP_SHARE_SEEN),
	};
}

/* ---- one command, or chunks of MOVE ---- */

static void copy_chunk(struct copy_op *op);

static void copy_answered(struct imap_op *base)
{
	struct copy_op *op = (struct copy_op *)base;
	struct mailgroup_copy_result result = { 0 };
	enum err err = base->proposal.err;

	if (!err)
		err = command_payload_err(mailgroup_copy_result(
			buf_slice(&base->proposal.result), &result));
	if (!err)
		copy_add_pairs(op, &result.copied, result.first_uid);
	uidset_fini(&result.copied);
	if (err)
		imap_op_end(base, err);
	else
		copy_chunk(op);
}

static void copy_chunk(struct copy_op *op)
{
	const struct imap_ask_copy *ask = copy_ask(op);
	struct mailgroup_copy command = {
		.source = ask->mailbox_id,
		.target = copy_target(op),
		.move = ask->move,
		.left_out = copy_left_out(op),
	};
	enum err err;

	if (!imap_op_next_chunk(&op->rest, &op->chunk)) {
		imap_op_end(&op->op, ERR_NONE);
		return;
	}
	command.uids = op->chunk;
	err = mailgroup_copy_encode(&command, imap_op_body(&op->op));
	if (err)
		imap_op_end(&op->op, err);
	else
		imap_op_propose(&op->op, op->found.group, MAILGROUP_COPY,
				copy_answered);
}

/* ---- STAGE ... REVEAL, or DROP ---- */

static void drop(struct copy_op *op);

static void dropped(struct imap_op *base)
{
	struct copy_op *op = (struct copy_op *)base;
	struct mailgroup_more_result result = { 0 };
	enum err err = base->proposal.err;

	if (!err)
		err = command_payload_err(mailgroup_more_result(
			buf_slice(&base->proposal.result), &result));
	if (!err && result.more) {
		drop(op);
		return;
	}
	/* Nobody ever saw the copies, dropped or not: the COPY was not done. */
	uidset_clear(&copy_ask(op)->source);
	uidset_clear(&copy_ask(op)->copies);
	imap_op_end(base, op->refusal);
}

static void drop(struct copy_op *op)
{
	struct mailgroup_copy_drop command = {
		.copy = op->copy,
		.mailbox = op->found.id,
	};
	enum err err =
		mailgroup_copy_drop_encode(&command, imap_op_body(&op->op));

	if (err)
		imap_op_end(&op->op, err);
	else
		imap_op_propose(&op->op, op->found.group, MAILGROUP_COPY_DROP,
				dropped);
}

/* Ends a staged copy that cannot be finished. */
void copy_give_up(struct copy_op *op, enum err err)
{
	op->refusal = err;
	if (op->copy.turn && err_outcome(err) == OUTCOME_NOT_DONE)
		drop(op);
	else
		imap_op_end(&op->op, err);
}

static void revealed(struct imap_op *base)
{
	if (base->proposal.err)
		copy_give_up((struct copy_op *)base, base->proposal.err);
	else
		imap_op_end(base, ERR_NONE);
}

void copy_reveal(struct copy_op *op)
{
	struct mailgroup_copy_reveal command = {
		.copy = op->copy,
		.target = copy_target(op),
		.staged = op->staged,
		.source = copy_source(op),
	};
	enum err err =
		mailgroup_copy_reveal_encode(&command, imap_op_body(&op->op));

	if (err)
		copy_give_up(op, err);
	else
		imap_op_propose(&op->op, op->found.group, MAILGROUP_COPY_REVEAL,
				revealed);
}

static void stage(struct copy_op *op);

static void staged(struct imap_op *base)
{
	struct copy_op *op = (struct copy_op *)base;
	struct mailgroup_copy_stage_result result = { 0 };
	enum err err = base->proposal.err;

	if (!err && op->copy.turn == 0)
		op->copy = base->proposal.op;
	if (!err)
		err = command_payload_err(mailgroup_copy_stage_result(
			buf_slice(&base->proposal.result), &result));
	if (!err) {
		op->staged = result.staged;
		copy_add_pairs(op, &result.copied, result.first_uid);
	}
	uidset_fini(&result.copied);
	if (err)
		copy_give_up(op, err);
	else
		stage(op);
}

static void stage(struct copy_op *op)
{
	struct mailgroup_copy_stage command = {
		.copy = op->copy,
		.source = copy_ask(op)->mailbox_id,
		.target = copy_target(op),
		.staged = op->staged,
		.left_out = copy_left_out(op),
	};
	enum err err;

	if (!imap_op_next_chunk(&op->rest, &op->chunk)) {
		copy_reveal(op);
		return;
	}
	command.uids = op->chunk;
	err = mailgroup_copy_stage_encode(&command, imap_op_body(&op->op));
	if (err)
		copy_give_up(op, err);
	else
		imap_op_propose(&op->op, op->found.group, MAILGROUP_COPY_STAGE,
				staged);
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
	const struct access access = administration_access(handle->access, txn);

	return source->root == op->found.root ||
	       (op->found.root == handle->access->user.id &&
		(access_rights(&access, source) & RIGHT_DELETE_MESSAGE) != 0);
}

static void copy_go(struct copy_op *op, bool deletes)
{
	struct imap_ask_copy *ask = copy_ask(op);
	struct mail_handle *handle = op->op.handle;
	bool has_quota = op->quota_octets > 0 || op->quota_messages > 0;

	if (op->found.rights & RIGHT_READ) /* RFC 4315 section 5 */
		ask->uidvalidity = op->found.uidvalidity;
	op->proposer =
		node_proposer(handle->access->loop->node, op->found.group);
	if ((deletes || !has_quota) && op->found.id != ask->mailbox_id &&
	    directory_is_trash(op->found.name, op->found.special_use)) {
		/* This is how clients delete, so no quota may refuse it. */
		op->quota_octets = 0;
		op->quota_messages =
			!ask->move && op->found.group == handle->group
				? MAILGROUP_QUOTA_TRASH
				: 0;
	}
	if (op->found.group != handle->group && ask->move)
		move_across(op);
	else if (op->found.group != handle->group)
		copy_across(op);
	else if (!ask->move && uidset_size(&op->rest) > MAILGROUP_ROWS_MAX)
		stage(op);
	else
		copy_chunk(op);
}

static void copy_find(struct imap_op *base)
{
	struct copy_op *op = (struct copy_op *)base;
	struct imap_ask_copy *ask = copy_ask(op);
	struct directory_mailbox source;
	struct store_txn *txn;
	bool deletes = false;
	enum err err;

	if (!imap_op_read(base, node_directory(base->access->loop->node), &txn))
		return;
	err = imap_find_target(base->access, txn, ask->target, ask->ask.by_id,
			       ask->ask.arena, &op->found);
	if (!err)
		imap_find_quota(txn, &op->found, &op->quota_octets,
				&op->quota_messages);
	if (directory_mailbox_find_id(txn, ask->mailbox_id, &source)) {
		mail_access_saw_mailbox(base->access, &source);
		deletes = !err && may_be_deleting(op, txn, &source);
	}
	if (!imap_op_read_end(base, &txn))
		return;
	if (!err)
		err = imap_found_needs(&op->found, RIGHT_INSERT);
	if (!err && base->handle->moved)
		err = ERR_MOVED;
	/* A MOVE that goes on after a reroute keeps its target. */
	if (!err && ask->source.count > 0 && ask->uidvalidity != 0 &&
	    ask->uidvalidity != op->found.uidvalidity)
		err = ERR_NOTFOUND;
	if (err)
		imap_op_end(base, err);
	else
		copy_go(op, deletes);
}

void op_copy_begin(struct mail_handle *handle, struct imap_ask *ask)
{
	struct copy_op *op = imap_op_new(handle, ask, sizeof(*op));
	const struct uidset *done = &copy_ask(op)->source;

	op->op.fini = copy_fini;
	uidset_copy(&op->rest, copy_ask(op)->uids);
	if (done->count > 0) /* the chunks of a MOVE before a reroute */
		uidset_remove(&op->rest, 1, done->ranges[done->count - 1].last);
	imap_op_read_index(&op->op, node_directory(handle->access->loop->node),
			   copy_find);
}
