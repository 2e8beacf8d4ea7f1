/*
 * Watches the intent of a move of folders (folder_move_wait.h).
 *
 * An intent that has ended leaves no record. A rollback keeps its intent for a
 * second, so that is seen; a success shows in the root of the mailbox.
 */
#include "node/flow/folder_move_wait.h"

#include "base/fault.h"
#include "node/core/node.h"

#define LOOK_MS 20

enum {
	BEGIN,
	BEGUN,
	LOOK,
	JUDGE,
	GAVE_UP
};

static struct flow_next begin(struct flow *flow)
{
	struct folder_move_wait *wait = flow->owner;

	buf_add_slice(flow_command(flow), buf_slice(&wait->command));
	return flow_propose(flow, 0, DIRECTORY_MOVE_FOLDERS, ERR_NONE, BEGUN);
}

static struct flow_next begun(struct flow *flow)
{
	struct folder_move_wait *wait = flow->owner;

	if (flow->err) {
		buf_add_slice(&wait->refusal, flow_result(flow));
		return flow_end(flow, flow->err);
	}
	flow->unknown = ERR_TIMEOUT;
	wait->move = (struct directory_move){ .step = DIRECTORY_MOVE_COPYING };
	wait->done = 0;
	wait->advanced_ms = flow_now_ms(flow);
	return flow_check(
		flow,
		directory_move_folders_result(flow_result(flow), &wait->begun),
		LOOK);
}

static enum err read_move(struct flow *flow, struct store_txn *txn)
{
	struct folder_move_wait *wait = flow->owner;
	struct directory_mailbox mailbox;
	struct directory_move move;

	wait->is_open = directory_move_find(txn, wait->begun.move, &move);
	if (wait->is_open)
		wait->move = move;
	else
		wait->has_arrived =
			directory_mailbox_find_id(txn, wait->begun.mailbox,
						  &mailbox) &&
			mailbox.root == wait->begun.root;
	return ERR_NONE;
}

static struct flow_next look(struct flow *flow)
{
	return flow_read_directory(flow, read_move, JUDGE);
}

static struct flow_next rolled_back(struct flow *flow,
				    enum directory_move_reason reason)
{
	static const enum err errors[DIRECTORY_MOVE_DIFFERS + 1] = {
		[DIRECTORY_MOVE_NO_USER] = ERR_STALE,
		[DIRECTORY_MOVE_TARGET_FULL] = ERR_FULL,
		[DIRECTORY_MOVE_IN_USE] = ERR_INUSE,
		[DIRECTORY_MOVE_TOO_SLOW] = ERR_INUSE,
		[DIRECTORY_MOVE_TOO_MANY] = ERR_LIMIT,
	};

	flow->unknown = ERR_NONE;
	return flow_end(flow,
			errors[reason] ? errors[reason] : ERR_UNAVAILABLE);
}

static struct flow_next give_up(struct flow *flow)
{
	struct folder_move_wait *wait = flow->owner;
	const struct directory_move_user command = {
		.action = DIRECTORY_MOVE_ABORT,
		.id = wait->begun.move,
		.reason = wait->move.reason ? wait->move.reason
					    : DIRECTORY_MOVE_UNAVAILABLE,
	};

	wait->move.reason = command.reason;
	return flow_propose(
		flow, 0, DIRECTORY_MOVE_USER,
		directory_move_user_encode(&command, flow_command(flow)),
		GAVE_UP);
}

/* After the switch it waits only so that the quotas are right at once. */
static struct flow_next judge(struct flow *flow)
{
	struct folder_move_wait *wait = flow->owner;
	bool has_switched = wait->move.step == DIRECTORY_MOVE_SWITCHED;
	bool is_late;

	if (wait->move.done != wait->done) {
		wait->done = wait->move.done;
		wait->advanced_ms = flow_now_ms(flow);
	}
	is_late = flow_now_ms(flow) - wait->advanced_ms >=
		  TUNED(folder_move_idle_ms, FOLDER_MOVE_IDLE_MS);
	if (wait->move.step == DIRECTORY_MOVE_ABORTED)
		return rolled_back(flow, wait->move.reason);
	if (!flow->err && !wait->is_open)
		return flow_end(flow, has_switched || wait->has_arrived ||
						      wait->is_deleted
					      ? ERR_NONE
					      : ERR_TIMEOUT);
	if (flow->node->stopping || (is_late && (has_switched || flow->err)))
		return flow_end(flow, has_switched ? ERR_NONE : ERR_TIMEOUT);
	return is_late ? give_up(flow) : flow_delay(flow, LOOK_MS, LOOK);
}

static struct flow_next gave_up(struct flow *flow)
{
	const struct folder_move_wait *wait = flow->owner;

	if (flow->err == ERR_STALE) /* it has been decided */
		return flow_go(flow, LOOK);
	return flow->err ? flow_end(flow, flow->err)
			 : rolled_back(flow, wait->move.reason);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "begin the move", begin, THEN(BEGUN) },
	[BEGUN] = { "read the result", begun, THEN(LOOK), TAKES_ERRORS },
	[LOOK] = { "look at the move", look, THEN(JUDGE) },
	[JUDGE] = { "wait, or give it up", judge, THEN(LOOK, GAVE_UP),
		    TAKES_ERRORS },
	[GAVE_UP] = { "read the result", gave_up, THEN(LOOK), TAKES_ERRORS },
};

static const struct flow_table table =
	FLOW_TABLE("moving a folder to another group", steps);

static void ended(struct flow *flow)
{
	struct folder_move_wait *wait = flow->owner;

	flow_resume_written(wait->caller, flow->err);
}

struct flow_next folder_move_await(struct flow *flow,
				   struct folder_move_wait *wait,
				   const struct directory_move_folders *command,
				   unsigned next)
{
	enum err err;

	buf_clear(&wait->refusal);
	buf_clear(&wait->command);
	err = directory_move_folders_encode(command, &wait->command);
	if (err)
		return flow_check(flow, err, next);
	wait->caller = flow;
	wait->is_deleted = command->deleted != 0;
	flow_init(&wait->flow, flow->node, flow->loop, wait);
	flow_start(&wait->flow, &table, ended);
	return flow_wait(next);
}

void folder_move_wait_fini(struct folder_move_wait *wait)
{
	buf_fini(&wait->refusal);
	buf_fini(&wait->command);
}
