/*
 * The steps of a migration: encode, propose, decode.
 */
#include "node/jobs/adopt.h"

#include "node/core/node.h"
#include "node/core/trust/trust.h"

_Static_assert(DIRECTORY_COMMAND_VERSION == MAILGROUP_COMMAND_VERSION,
	       "propose() sends both kinds of command");

void adopt_op_init(struct adopt_op *op, struct node *node,
		   struct executor *home, void *owner)
{
	*op = (struct adopt_op){ .owner = owner, .node = node, .home = home };
	proposal_init(&op->proposal, home, op);
}

void adopt_op_fini(struct adopt_op *op)
{
	proposal_fini(&op->proposal);
	uidset_fini(&op->mail.missing);
}

/* ---- proposing ---- */

/* Clears the proposal. The last results stay: a caller may pass them in. */
static struct buf *body_of(struct adopt_op *op)
{
	proposal_fini(&op->proposal);
	proposal_init(&op->proposal, op->home, op);
	return &op->proposal.body;
}

static void refused_here(struct task *task)
{
	struct adopt_op *op = container_of(task, struct adopt_op, task);

	op->done(op);
}

/* `err` is the encoder's. */
static void propose(struct adopt_op *op, uint16_t kind, enum err err,
		    proposal_done *answered)
{
	struct proposer *proposer = node_proposer(op->node, op->group);

	if (!err && !proposer)
		err = ERR_UNAVAILABLE;
	if (err) {
		op->err = err;
		task_post(op->home, &op->task, refused_here);
		return;
	}
	op->proposal.kind = kind;
	op->proposal.version = MAILGROUP_COMMAND_VERSION;
	trust_propose(op->node, op->group, proposer, &op->proposal, answered);
}

static void take_answer(struct adopt_op *op)
{
	struct slice payload = buf_slice(&op->proposal.result);

	op->err = op->proposal.err;
	op->index = op->proposal.index;
	if (op->err)
		return;
	if (op->group == 0) {
		op->err = command_payload_err(
			directory_migration_result(payload, &op->directory));
		return;
	}
	uidset_fini(&op->mail.missing);
	op->err =
		command_payload_err(mailgroup_adopt_result(payload, &op->mail));
}

static void answered(struct proposal *proposal)
{
	struct adopt_op *op = proposal->owner;

	take_answer(op);
	op->done(op);
}

static struct buf *start(struct adopt_op *op, uint32_t group, adopt_done *done)
{
	op->group = group;
	op->done = done;
	op->changed = 0;
	return body_of(op);
}

/* ---- the directory ---- */

void adopt_begin(struct adopt_op *op,
		 const struct directory_migration_begin *command,
		 adopt_done *done)
{
	propose(op, DIRECTORY_MIGRATION_BEGIN,
		directory_migration_begin_encode(command, start(op, 0, done)),
		answered);
}

static void annotated(struct proposal *proposal)
{
	struct adopt_op *op = proposal->owner;

	op->err = proposal->err;
	op->done(op);
}

void adopt_annotate(struct adopt_op *op,
		    const struct directory_annotate *command, adopt_done *done)
{
	propose(op, DIRECTORY_ANNOTATE,
		directory_annotate_encode(command, start(op, 0, done)),
		annotated);
}

void adopt_set_user(struct adopt_op *op,
		    const struct directory_user_set *command, adopt_done *done)
{
	propose(op, DIRECTORY_USER_SET,
		directory_user_set_encode(command, start(op, 0, done)),
		annotated);
}

void adopt_account(struct adopt_op *op,
		   const struct directory_account_set *command,
		   adopt_done *done)
{
	propose(op, DIRECTORY_ACCOUNT_SET,
		directory_account_set_encode(command, start(op, 0, done)),
		annotated);
}

void adopt_old_copy(struct adopt_op *op,
		    const struct directory_old_copy_put *command,
		    adopt_done *done)
{
	propose(op, DIRECTORY_OLD_COPY_PUT,
		directory_old_copy_put_encode(command, start(op, 0, done)),
		annotated);
}

static void replaced_seen(struct proposal *proposal)
{
	struct adopt_op *op = proposal->owner;

	take_answer(op);
	if (!op->err && op->mail.exists > 0)
		op->err = ERR_EXISTS;
	op->done(op);
}

static void staged(struct proposal *proposal)
{
	struct adopt_op *op = proposal->owner;
	struct mailgroup_adopt_mark look = { 0 };

	take_answer(op);
	uidset_fini(&op->mail.missing);
	op->mail = (struct mailgroup_adopt_result){ 0 };
	if (op->err || op->directory.replaces == 0) {
		op->done(op);
		return;
	}
	look.target.mailbox = op->directory.replaces;
	op->group = op->directory.group;
	propose(op, MAILGROUP_ADOPT_MARK,
		mailgroup_adopt_mark_encode(&look, body_of(op)), replaced_seen);
}

void adopt_stage(struct adopt_op *op,
		 const struct directory_migration_stage *command,
		 adopt_done *done)
{
	propose(op, DIRECTORY_MIGRATION_STAGE,
		directory_migration_stage_encode(command, start(op, 0, done)),
		staged);
}

void adopt_hold(struct adopt_op *op,
		const struct directory_migration_hold *command,
		adopt_done *done)
{
	propose(op, DIRECTORY_MIGRATION_HOLD,
		directory_migration_hold_encode(command, start(op, 0, done)),
		answered);
}

void adopt_switch(struct adopt_op *op,
		  const struct directory_migration_switch *command,
		  adopt_done *done)
{
	propose(op, DIRECTORY_MIGRATION_SWITCH,
		directory_migration_switch_encode(command, start(op, 0, done)),
		answered);
}

void adopt_abort(struct adopt_op *op,
		 const struct directory_migration_abort *command,
		 adopt_done *done)
{
	propose(op, DIRECTORY_MIGRATION_ABORT,
		directory_migration_abort_encode(command, start(op, 0, done)),
		answered);
}

/* ---- a mail group ---- */

static void synced(struct proposal *proposal)
{
	struct adopt_op *op = proposal->owner;
	struct buf body = { 0 };

	take_answer(op);
	op->changed += op->mail.changed;
	op->mail.changed = op->changed;
	if (op->err || !op->mail.more) {
		op->done(op);
		return;
	}
	buf_add_slice(&body, buf_slice(&proposal->body));
	*body_of(op) = body;
	propose(op, MAILGROUP_ADOPT_SYNC, ERR_NONE, synced);
}

void adopt_sync(struct adopt_op *op, uint32_t group,
		const struct mailgroup_adopt_sync *command, adopt_done *done)
{
	propose(op, MAILGROUP_ADOPT_SYNC,
		mailgroup_adopt_sync_encode(command, start(op, group, done)),
		synced);
}

void adopt_mark(struct adopt_op *op, uint32_t group,
		const struct mailgroup_adopt_mark *command, adopt_done *done)
{
	propose(op, MAILGROUP_ADOPT_MARK,
		mailgroup_adopt_mark_encode(command, start(op, group, done)),
		answered);
}

const char *adopt_err_text(enum err err)
{
	static const struct {
		enum err err;
		const char *text;
	} texts[] = {
		{ ERR_DENIED, "another run has taken over" },
		{ ERR_NOTFOUND, "it was aborted, or its source is not known" },
		{ ERR_GONE, "the mailbox was deleted or renamed meanwhile" },
		{ ERR_EXPIRED, "the hold lapsed before the switch" },
		{ ERR_EXISTS, "the cluster has other mail under this name" },
		{ ERR_INUSE, "a move, an import or an undelete is under way" },
		{ ERR_CANNOT, "the mailboxes or their home changed meanwhile" },
		{ ERR_LIMIT, "too many mailboxes, subscriptions or keywords" },
	};

	for (size_t i = 0; i < ARRAY_LEN(texts); i++)
		if (texts[i].err == err)
			return texts[i].text;
	return err_text(err);
}
