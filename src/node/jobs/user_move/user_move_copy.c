/*
 * The steps of a user's move up to the switch: U2 to U5 of
 * test/model/user_move.pml.
 *
 *   OPEN both groups -> LIST -> RESET -> pass: READ, SEND, ...
 *                        ^                 |
 *                        |-- much changed -|
 *                        |                 v
 *                        '---- thaw <--- FREEZE -> last pass -> SWITCH
 *
 * A failure ends the table, and the runner starts it again at `again_at`. A
 * pass is never abandoned, because the next one relies on where it began.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/objects/objects_command.h"
#include "node/core/node_read.h"
#include "node/jobs/save.h"
#include "node/jobs/user_move/user_move_runner.h"

/*
 * Kept mailboxes move too, until the set has this size. Their ids take nine
 * bytes each, and FREEZE must name all in one command.
 */
#define USER_MOVE_WITH_KEPT_MAX 14000

#define QUIET_BATCHES 2  /* a pass this short is followed by the freeze */
#define PASSES_MAX 8     /* then the freeze is tried anyway */
#define PREPARE_ROWS 256 /* each may cost the applier a page from the disk */

enum {
	OPEN_SOURCE,
	OPEN_TARGET,
	CATCH_UP,
	LIST,
	LISTED,
	RESET,
	RESET_DONE,
	BEGIN_PASS,
	READ,
	SEND,
	SENT,
	CHECK,
	ACCEPT,
	PREPARE,
	PREPARED,
	END_BATCH,
	END_PASS,
	FREEZE,
	FROZEN,
	CARRY_HOLD,
	SWITCH,
	SWITCHED
};

static struct flow_next tell(struct flow *flow, uint32_t group,
			     struct mailgroup_move_step command, unsigned next)
{
	if (((struct user_move_run *)flow->owner)->stopped)
		return flow_end(flow, ERR_STALE);
	return move_run_tell_group(flow, group, command, next);
}

/* Like flow_read, but never of a newer replica, which may be behind. */
static enum err read_replica(struct flow *flow, struct replica *replica,
			     flow_reader *reader)
{
	struct store_txn *txn;
	enum err err;

	if (!node_read_replica(replica, &txn))
		return ERR_UNAVAILABLE;
	err = reader(flow, txn);
	if (!node_read_end(&txn))
		err = ERR_UNAVAILABLE;
	return err;
}

/* ---- OPEN: U2 ---- */

static const struct mailgroup_move_step opening = {
	.action = MAILGROUP_MOVE_OPEN,
};

static struct flow_next open_source(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	if (run->again_at != OPEN_SOURCE)
		return flow_go(flow, run->again_at);
	return tell(flow, run->move.source, opening, OPEN_TARGET);
}

static struct flow_next open_target(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	CRASH_POINT("user_move_opened");
	run->again_at = OPEN_TARGET;
	return tell(flow, run->move.target, opening, CATCH_UP);
}

/* ---- LIST and RESET ---- */

static struct flow_next catch_up(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	MUST(!run->frozen);
	run->again_at = CATCH_UP;
	run->frozen_since_ms = 0;
	return flow_read_index(flow, 0, LIST);
}

static enum err find_mailboxes(struct flow *flow, struct store_txn *txn)
{
	struct user_move_run *run = flow->owner;
	struct directory_move now;

	if (!directory_move_find(txn, run->move.id, &now) ||
	    now.step != DIRECTORY_MOVE_COPYING ||
	    now.attempt != run->move.attempt)
		return ERR_STALE;
	if (!directory_move_is_partial(&now) &&
	    group_is_less_safe(txn, now.target, now.source))
		return ERR_UNAVAILABLE;
	return directory_move_set_find(txn, &run->move, &run->set);
}

static bool is_held(const struct user_move_run *run, struct store_txn *txn)
{
	return mailgroup_hold_get(txn, run->move.user_id).on;
}

/* Their ids are above all others, so the set stays in order. */
static enum err add_kept(struct flow *flow, struct store_txn *txn)
{
	struct user_move_run *run = flow->owner;
	struct directory_move_set *set = &run->set;

	run->named = set->count;
	set->ids =
		mem_realloc(set->ids, (2 * set->count + 1) * sizeof(uint64_t));
	for (size_t i = 0; i < run->named; i++) {
		if (!mailgroup_kept_exists(txn, set->ids[i]))
			continue;
		if (set->count >= USER_MOVE_WITH_KEPT_MAX)
			return is_held(run, txn) ? ERR_LIMIT : ERR_NONE;
		set->ids[set->count++] = mailgroup_kept_id(set->ids[i]);
	}
	return ERR_NONE;
}

static enum err count_messages(struct flow *flow, struct store_txn *txn)
{
	struct user_move_run *run = flow->owner;
	struct mailgroup_status status;

	for (size_t i = 0; i < run->set.count; i++) {
		mailgroup_status_get(txn, run->set.ids[i], 0, &status);
		run->move.total += status.exists;
	}
	return ERR_NONE;
}

static enum err list_work(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	enum err err =
		read_replica(flow, node_directory(flow->node), find_mailboxes);

	if (!err && run->set.count > MAILGROUP_MOVE_MAILBOXES_MAX)
		return ERR_LIMIT;
	if (!err)
		err = read_replica(flow, run->source, add_kept);
	if (!err && run->move.total == 0)
		err = read_replica(flow, run->source, count_messages);
	return err;
}

static struct flow_next list(struct flow *flow)
{
	return flow_on_pool(flow, list_work, LISTED);
}

static struct flow_next listed(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	if (flow->err == ERR_NOTFOUND)
		run->cause = DIRECTORY_MOVE_NO_USER;
	if (flow->err)
		return flow_end(flow, flow->err);
	mailgroup_export_set_mailboxes(run->export, run->set.ids,
				       run->set.count);
	return flow_go(flow, RESET);
}

static struct flow_next reset(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	uint64_t ids[MAILGROUP_MOVE_RESET_MAX];
	const struct mailgroup_move_step command = {
		.action = MAILGROUP_MOVE_RESET,
		.mailboxes = ids,
		.count = mailgroup_export_next_reset(run->export, ids),
	};

	if (command.count == 0)
		return flow_call(flow, &move_run_reporting, BEGIN_PASS);
	return tell(flow, run->move.target, command, RESET_DONE);
}

static struct flow_next reset_done(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	bool more;
	enum err err = move_run_has_more(&flow->proposal, &more);

	CRASH_POINT("user_move_reset");
	if (!err && !more)
		mailgroup_export_reset_done(run->export);
	return flow_check(flow, err, RESET);
}

/* ---- a pass: U3 ---- */

static struct flow_next begin_pass(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	run->batches = 0;
	run->again_at = READ;
	mailgroup_export_begin_pass(run->export);
	return flow_go(flow, READ);
}

/* Whether a first expunge between LIST and FREEZE has made a kept mailbox. */
static bool has_unlisted(const struct user_move_run *run, struct store_txn *txn)
{
	size_t kept = 0;

	for (size_t i = 0; i < run->named; i++)
		kept += mailgroup_kept_exists(txn, run->set.ids[i]);
	return run->named + kept > run->set.count &&
	       (run->set.count < USER_MOVE_WITH_KEPT_MAX || is_held(run, txn));
}

static enum err read_rows(struct flow *flow, struct store_txn *txn)
{
	struct user_move_run *run = flow->owner;

	if (!mailgroup_move_is_open(txn, run->move.id, run->move.attempt))
		return ERR_STALE;
	if (run->last_pass && run->batches == 0 && has_unlisted(run, txn))
		return ERR_INUSE;
	mailgroup_export_read(run->export, txn, &run->batch);
	return ERR_NONE;
}

static enum err read_work(struct flow *flow)
{
	return read_replica(flow, ((struct user_move_run *)flow->owner)->source,
			    read_rows);
}

static struct flow_next read_batch(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	run->last_pass = run->frozen;
	return flow_on_pool(flow, read_work, SEND);
}

static enum err encode_rows(const struct user_move_run *run,
			    struct mailgroup_holders holders, struct buf *out)
{
	const struct mailgroup_move_rows command = {
		.move = run->move.id,
		.attempt = run->move.attempt,
		.holders = holders,
		.items = buf_slice(&run->batch.items),
	};

	return mailgroup_move_rows_encode(&command, out);
}

static enum err encode_with_bodies(void *run, struct save_command *command)
{
	command->kind = MAILGROUP_MOVE_ROWS;
	return encode_rows(run, command->holders, command->out);
}

static void saved(void *flow, enum err err)
{
	flow_resume(flow, err);
}

static struct flow_next send_batch(struct flow *flow)
{
	static const struct mailgroup_holders none = { .count = 0 };
	struct user_move_run *run = flow->owner;
	const struct buf *hashes = &run->batch.hashes;
	struct sha256 hash;

	if (run->stopped)
		return flow_end(flow, ERR_STALE);
	if (run->batch.count == 0)
		return flow_go(flow, END_BATCH);
	if (hashes->len == 0)
		return flow_propose(flow, run->move.target, MAILGROUP_MOVE_ROWS,
				    encode_rows(run, none, flow_command(flow)),
				    SENT);
	run->save = save_new(flow->node, flow->loop, NULL);
	if (!directory_move_is_partial(&run->move)) /* else a client waits */
		save_skip_witness(run->save);
	for (size_t at = 0; at < hashes->len; at += SHA256_SIZE) {
		memcpy(hash.octets, hashes->data + at, SHA256_SIZE);
		save_add_stored(run->save, run->move.source, &hash);
	}
	save_commit(run->save, run->move.target, encode_with_bodies, run, saved,
		    flow);
	return flow_wait(SENT);
}

static struct flow_next sent(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	enum err err = flow->err;
	bool differs = false;

	if (!err)
		err = move_run_has_more(run->save ? save_proposal(run->save)
						  : &flow->proposal,
					&differs);
	save_free(&run->save);
	if (err == ERR_END)
		return flow_go(flow, PREPARE);
	if (err || differs)
		return flow_end(flow, err ? err : ERR_EXISTS);
	CRASH_POINT("user_move_rows");
	return flow_go(flow, run->batch.placed > 0 ? CHECK : ACCEPT);
}

/* The target has the batch, so after a failure it is not read again. */
static struct flow_next check_places(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	run->again_at = CHECK;
	flow->node->hooks->check_move(
		flow, &run->move, buf_slice(&run->batch.items), &run->stopped);
	return flow_wait(ACCEPT);
}

static struct flow_next accept_batch(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	run->again_at = READ;
	run->batches++;
	if (!run->batch.last) {
		run->stuck_since_ms = 0;
		run->retry_ms = RETRY_FIRST_MS;
		run->move.reason = DIRECTORY_MOVE_FINE;
	}
	return flow_go(flow, END_BATCH);
}

/* The target needs its reference index before it takes placed bodies. */
static struct flow_next prepare(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	const struct mailgroup_object_prepare command = { PREPARE_ROWS };

	if (run->stopped)
		return flow_end(flow, ERR_STALE);
	return flow_propose(
		flow, run->move.target, MAILGROUP_OBJECT_PREPARE,
		mailgroup_object_prepare_encode(&command, flow_command(flow)),
		PREPARED);
}

static struct flow_next prepared(struct flow *flow)
{
	bool more = false;
	enum err err = move_run_has_more(&flow->proposal, &more);

	return flow_check(flow, err, more ? PREPARE : READ);
}

static struct flow_next end_batch(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	mailgroup_export_commit(run->export);
	run->move.done += run->batch.messages;
	if (run->move.total < run->move.done)
		run->move.total = run->move.done;
	if (run->batch.last)
		return flow_go(flow, END_PASS);
	return flow_call(flow, &move_run_reporting, READ);
}

static struct flow_next end_pass(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	bool was_last = run->frozen_since_ms != 0;

	run->again_at = CATCH_UP;
	if (run->frozen && mailgroup_export_is_exact(run->export))
		return flow_go(flow, CARRY_HOLD);
	if (was_last)
		run->cause = DIRECTORY_MOVE_TOO_SLOW;
	if (was_last || mailgroup_export_has_skipped(run->export))
		return flow_end(flow, ERR_INUSE);
	if (run->batches > QUIET_BATCHES && ++run->passes < PASSES_MAX)
		return flow_go(flow, CATCH_UP);
	if (run->thawing || run->stopped)
		return move_run_pause(flow, CLOSING_MS, CATCH_UP);
	run->passes = 0;
	run->frozen = true;
	run->frozen_since_ms = flow_now_ms(&run->flow);
	return flow_go(flow, FREEZE);
}

/* ---- FREEZE and SWITCH: U4 and U5 ---- */

static struct flow_next freeze(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	const struct mailgroup_move_step command = {
		.action = MAILGROUP_MOVE_FREEZE,
		.mailboxes = run->set.ids,
		.count = run->set.count,
		.leaves_user = directory_move_is_partial(&run->move),
	};

	return tell(flow, run->move.source, command, FROZEN);
}

static struct flow_next frozen(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	uint64_t spent_ms = flow_now_ms(&run->flow) - run->frozen_since_ms;
	uint64_t left_ms =
		spent_ms < run->freeze_ms ? run->freeze_ms - spent_ms : 0;
	bool has_claim;
	enum err err = move_run_has_more(&flow->proposal, &has_claim);

	if (err)
		return flow_end(flow, err);
	if (has_claim && left_ms == 0)
		return flow_end(flow, ERR_INUSE);
	if (has_claim) {
		PROBE("user move: the freeze waits for a claim");
		return move_run_pause(flow, CLOSING_MS, FREEZE);
	}
	/* The leader has answered, and the local replica is behind. */
	if (replica_applied(run->source) < flow->proposal.index)
		return flow_end(flow, ERR_UNAVAILABLE);
	CRASH_POINT("user_move_frozen");
	move_run_limit_freeze(run, left_ms);
	return flow_go(flow, MUTANT("M61") ? SWITCH : BEGIN_PASS);
}

/* ERR_END: the user was never held. A hold that has ended goes along too. */
static enum err encode_hold(struct flow *flow, struct store_txn *txn)
{
	const struct user_move_run *run = flow->owner;
	const struct mailgroup_legal_hold command = {
		.root = run->move.user_id,
		.move = run->move.id,
		.attempt = run->move.attempt,
		.hold = mailgroup_hold_get(txn, run->move.user_id),
	};

	if (command.hold.version == 0 || directory_move_is_partial(&run->move))
		return ERR_END;
	return mailgroup_legal_hold_encode(&command, flow_command(flow));
}

/* The frozen source refuses a change of the hold, and SWITCH awaits one. */
static struct flow_next carry_hold(struct flow *flow)
{
	const struct user_move_run *run = flow->owner;
	enum err err = read_replica(flow, run->source, encode_hold);

	if (err == ERR_END)
		return flow_go(flow, SWITCH);
	return flow_propose(flow, run->move.target, MAILGROUP_LEGAL_HOLD, err,
			    SWITCH);
}

static struct flow_next switch_user(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	CRASH_POINT("user_move_copied");
	move_run_keep_freeze(run);
	run->move.reason = DIRECTORY_MOVE_FINE;
	return move_run_tell_directory(flow, DIRECTORY_MOVE_SWITCH, SWITCHED);
}

static struct flow_next switched(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	enum err err = flow->err;

	/* If it may have been switched, only the directory can say so. */
	run->frozen = err && err_outcome(err) == OUTCOME_NOT_DONE;
	if (err == ERR_INUSE)
		PROBE("user move: the mailboxes change before the switch");
	if (err == ERR_NOTFOUND)
		run->cause = DIRECTORY_MOVE_NO_USER;
	if (err)
		return flow_end(flow, err);
	CRASH_POINT("user_move_switched");
	run->move.step = DIRECTORY_MOVE_SWITCHED;
	run->move.mailboxes = (uint32_t)run->named;
	run->retry_ms = RETRY_FIRST_MS;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[OPEN_SOURCE] = { "open the source", open_source,
			  THEN(OPEN_TARGET, CATCH_UP, READ, CHECK) },
	[OPEN_TARGET] = { "open the target", open_target, THEN(CATCH_UP) },
	[CATCH_UP] = { "refresh the directory", catch_up, THEN(LIST) },
	[LIST] = { "list the mailboxes", list, THEN(LISTED) },
	[LISTED] = { "take the list", listed, THEN(RESET), TAKES_ERRORS },
	[RESET] = { "empty outdated copies", reset,
		    THEN(RESET_DONE, BEGIN_PASS) },
	[RESET_DONE] = { "read the result", reset_done, THEN(RESET) },
	[BEGIN_PASS] = { "begin a pass", begin_pass, THEN(READ) },
	[READ] = { "read rows", read_batch, THEN(SEND) },
	[SEND] = { "send rows", send_batch, THEN(SENT, END_BATCH), WAITS_LONG },
	[SENT] = { "read the result", sent, THEN(CHECK, ACCEPT, PREPARE),
		   TAKES_ERRORS },
	[CHECK] = { "check the target's places", check_places, THEN(ACCEPT),
		    WAITS_LONG },
	[ACCEPT] = { "note the progress", accept_batch, THEN(END_BATCH) },
	[PREPARE] = { "index the target's bodies", prepare, THEN(PREPARED) },
	[PREPARED] = { "read the result", prepared, THEN(PREPARE, READ) },
	[END_BATCH] = { "count the rows", end_batch, THEN(READ, END_PASS) },
	[END_PASS] = { "judge the pass", end_pass,
		       THEN(CATCH_UP, FREEZE, CARRY_HOLD) },
	[FREEZE] = { "freeze the source", freeze, THEN(FROZEN) },
	[FROZEN] = { "read the result", frozen,
		     THEN(FREEZE, BEGIN_PASS, SWITCH) },
	[CARRY_HOLD] = { "carry the hold", carry_hold, THEN(SWITCH) },
	[SWITCH] = { "switch the user", switch_user, THEN(SWITCHED) },
	[SWITCHED] = { "read the result", switched, THEN_END, TAKES_ERRORS },
};

const struct flow_table move_run_copying =
	FLOW_TABLE("copying a user's mail", steps);
