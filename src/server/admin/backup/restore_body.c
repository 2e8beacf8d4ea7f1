/*
 * restore.body: gives the replicas of a group a body that they have lost. No
 * message changes, so it serves mail, calendar objects and kept mail alike.
 *
 * The request has "hash", "size", and "group" or "mailbox". It is followed by
 * `size` bytes. Bodies are stored by their own hash, so wrong bytes replace
 * nothing. A body that was placed in an object is local again afterwards.
 * An open move may have sent its lost place, so its target gets the body too.
 */
#include "cluster/directory/members/directory_move.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "node/core/node_courier.h"
#include "raft/apply/missing.h"
#include "server/admin/backup/admin_backup.h"
#include "server/admin/backup/fields.h"
#include "server/mail/mailbox/mail_save.h"

struct body_restore {
	struct sha256 hash;
	uint64_t left; /* bytes of input */
	uint32_t group;
	struct save *save;
	struct save_body *body;
	uint32_t targets[DIRECTORY_MOVES_MAX]; /* of moves out of `group` */
	unsigned target_count;
};

enum {
	BEGIN,
	INPUT,
	ADD,
	COMMIT,
	FIND_MOVES,
	FOLLOW
};

static void save_changed(struct save *save, void *call)
{
	admin_wake(call, save_err(save));
}

static struct flow_next begin(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct body_restore *restore = admin_state(flow);

	restore->left = field_number(call->args, "size");
	if (restore->group == 0 || restore->left > BODY_MAX ||
	    !field_to_hash(json_object_get(call->args, "hash"), &restore->hash))
		return flow_end(flow, ERR_SYNTAX);
	restore->save = mail_save_new(flow->node, flow->loop);
	save_add_group(restore->save, restore->group);
	save_listen(restore->save, save_changed, flow->owner);
	restore->body = save_begin(restore->save, SAVE_UPLOAD);
	return flow_check(flow, save_err(restore->save), INPUT);
}

static struct flow_next await_input(struct flow *flow)
{
	struct body_restore *restore = admin_state(flow);

	if (restore->left == 0) {
		save_end(restore->body);
		return flow_go(flow, COMMIT);
	}
	if (!save_has_room(restore->save))
		return admin_await_event(flow, INPUT);
	return admin_await_bytes(flow, restore->left, ADD);
}

static struct flow_next add(struct flow *flow)
{
	const struct admin_call *call = flow->owner;
	struct body_restore *restore = admin_state(flow);

	(void)save_add(restore->body, call->input);
	restore->left -= call->input.len;
	return flow_check(flow, save_err(restore->save), INPUT);
}

static enum err encode_found(void *arg, struct save_command *command)
{
	const struct admin_call *call = arg;
	const struct body_restore *restore = call->state;
	const struct missing_lost_command found = { restore->hash,
						    MISSING_FOUND };

	command->kind = COMMAND_LOST;
	missing_lost_body(&found, command->out);
	return ERR_NONE;
}

static enum err encode_recall(void *arg, struct save_command *command)
{
	const struct admin_call *call = arg;
	const struct body_restore *restore = call->state;
	const struct mailgroup_object_recall recall = {
		.holders = command->holders,
		.hashes = &restore->hash,
		.count = 1,
	};

	command->kind = MAILGROUP_OBJECT_RECALL;
	return mailgroup_object_recall_encode(&recall, command->out);
}

static enum err want_local(struct flow *flow, struct store_txn *txn)
{
	const struct body_restore *restore = admin_state(flow);

	return mailgroup_is_placed(txn, &restore->hash) ? ERR_EXISTS : ERR_NONE;
}

/* RECALL restores any body, so it also serves if this node cannot tell. */
static bool may_be_placed(struct flow *flow)
{
	const struct body_restore *restore = admin_state(flow);

	return flow_read(flow, restore->group, want_local) != ERR_NONE;
}

static struct flow_next commit(struct flow *flow)
{
	struct body_restore *restore = admin_state(flow);
	struct sha256 hash;

	if (!save_is_ready(restore->save))
		return admin_await_event(flow, COMMIT);
	hash = save_message(restore->body).hash;
	if (!sha256_eq(&hash, &restore->hash))
		return flow_end(flow, ERR_INVALID);
	return mail_save_commit(
		flow, restore->save, restore->group,
		may_be_placed(flow) ? encode_recall : encode_found, FIND_MOVES);
}

static enum err read_targets(struct flow *flow, struct store_txn *txn)
{
	struct body_restore *restore = admin_state(flow);
	struct directory_move moves[DIRECTORY_MOVES_MAX];
	uint64_t after = 0;
	const unsigned count = directory_moves(txn, &after, moves);

	restore->target_count = 0;
	for (unsigned i = 0; i < count; i++)
		if (moves[i].source == restore->group &&
		    moves[i].step != DIRECTORY_MOVE_ABORTED)
			restore->targets[restore->target_count++] =
				moves[i].target;
	return ERR_NONE;
}

/* After the commit, so a move that begins later finds the body local. */
static struct flow_next find_moves(struct flow *flow)
{
	if (!flow->node->objects)
		return flow_end(flow, ERR_NONE);
	return flow_read_directory(flow, read_targets, FOLLOW);
}

static struct flow_next follow(struct flow *flow)
{
	struct body_restore *restore = admin_state(flow);

	if (restore->target_count == 0)
		return flow_end(flow, ERR_NONE);
	restore->group = restore->targets[--restore->target_count];
	return mail_save_commit(flow, restore->save, restore->group,
				encode_recall, FOLLOW);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "begin the body", begin, THEN(INPUT) },
	[INPUT] = { "wait for room and input", await_input,
		    THEN(INPUT, ADD, COMMIT), WAITS_LONG },
	[ADD] = { "take its bytes", add, THEN(INPUT) },
	[COMMIT] = { "store it as found", commit, THEN(COMMIT, FIND_MOVES) },
	[FIND_MOVES] = { "look for open moves", find_moves, THEN(FOLLOW) },
	[FOLLOW] = { "give it to their targets", follow, THEN(FOLLOW) },
};

static void finish(struct admin_call *call)
{
	const struct body_restore *restore = call->state;
	enum err err = call->flow.err;

	if (!err) {
		admin_ok(call, NULL);
		return;
	}
	node_run_repair(call->node); /* some replicas may have it now */
	admin_fail(call, err,
		   "cannot restore a message body in group %u: %s; see "
		   "`murderctl status`",
		   restore->group, err_text(err));
}

static void body_fini(struct admin_call *call)
{
	struct body_restore *restore = call->state;

	save_free(&restore->save);
}

void admin_restore_body(struct admin_call *call)
{
	struct body_restore *restore =
		admin_new_state(call, sizeof(*restore), body_fini);

	if (admin_backup_group(call, &restore->group))
		admin_start(call, steps, ARRAY_LEN(steps), finish);
}
