/*
 * The steps of a user's move. "Model step" is a step of
 * test/model/user_move.pml.
 *
 *   TAKE -> OPEN both groups -> LIST -> RESET -> pass: READ, SEND, ...
 *                                ^                 |
 *                                |-- much changed -|
 *                                |                 v
 *                                '---- thaw <--- FREEZE -> last pass -> SWITCH
 *
 * user_move_end.c has the steps after the switch or the rollback.
 *
 * A step that fails is repeated after a delay, and the source is thawed first.
 * A pass is never abandoned, because the next one relies on where it began.
 */
#include "node/jobs/user_move/user_move_run.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/directory/members/closed_group.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "node/jobs/save.h"
#include "node/jobs/user_move/user_move_runner.h"
#include "node/core/node.h"

/* A freeze is given up after this time. It doubles with each such failure. */
#define USER_MOVE_FREEZE_MS 700
#define USER_MOVE_FREEZE_MAX_MS 5600

/* A move is rolled back when no rows could be copied for this long. */
#define USER_MOVE_STUCK_MS (10 * 60 * 1000)

/*
 * Kept mailboxes move too, until the set has this size. Their ids take nine
 * bytes each, and FREEZE must name all in one command.
 */
#define USER_MOVE_WITH_KEPT_MAX 14000

#define BATCH_ITEMS 500
#define QUIET_BATCHES 2 /* a pass this short is followed by the freeze */
#define PASSES_MAX 8    /* then the freeze is tried anyway */
#define CLOSING_MS 10   /* between two tries while a claim is open */
#define RETRY_MAX_MS 3000
#define PROGRESS_MS 1000

static void list(struct user_move_run *run);
static void read_batch(struct user_move_run *run);

static struct timers *timers_of(const struct user_move_run *run)
{
	return io_loop_timers(run->node->main);
}

uint64_t move_run_now_ms(const struct user_move_run *run)
{
	return clock_mono_ms(io_loop_clock(run->node->main));
}

/* ---- requests; each continues at `next` from a later turn ---- */

static void resumed(struct task *task)
{
	struct user_move_run *run =
		container_of(task, struct user_move_run, task);

	run->next(run);
}

static void waited(struct timer *timer)
{
	struct user_move_run *run =
		container_of(timer, struct user_move_run, timer);

	if (run->stopped)
		move_run_finish(run);
	else
		run->next(run);
}

void move_run_wait(struct user_move_run *run, uint64_t ms, run_step *next)
{
	run->next = next;
	timer_set(timers_of(run), &run->timer,
		  run->stopped && ms > CLOSING_MS ? CLOSING_MS : ms);
}

static void worked(struct task *task)
{
	struct user_move_run *run =
		container_of(task, struct user_move_run, task);

	run->work(run);
	task_post(run->home, task, resumed);
}

static void on_pool(struct user_move_run *run, run_step *work, run_step *next)
{
	run->work = work;
	run->next = next;
	task_post(io_pool_executor(run->node->pool), &run->task, worked);
}

struct buf *move_run_new_body(struct user_move_run *run,
			      struct proposal *proposal)
{
	proposal_fini(proposal);
	proposal_init(proposal, run->home, run);
	return &proposal->body;
}

static void take_more(struct user_move_run *run,
		      const struct proposal *proposal)
{
	struct mailgroup_more_result result = { 0 };

	if (!run->err && proposal->kind >= MAILGROUP_APPEND)
		run->err = command_payload_err(mailgroup_more_result(
			buf_slice(&proposal->result), &result));
	run->more = result.more;
}

static void answered(struct proposal *proposal)
{
	struct user_move_run *run = proposal->owner;

	run->err = proposal->err;
	take_more(run, proposal);
	run->next(run);
}

void move_run_propose(struct user_move_run *run, uint32_t group, uint16_t kind,
		      enum err err, run_step *next)
{
	struct proposer *proposer = node_proposer(run->node, group);

	run->next = next;
	run->proposal.kind = kind;
	run->proposal.version = 1;
	run->err = err || proposer ? err : ERR_UNAVAILABLE;
	if (run->err)
		task_post(run->home, &run->task, resumed);
	else
		proposer_propose(proposer, &run->proposal, answered);
}

static enum err encode_step(struct user_move_run *run,
			    struct proposal *proposal,
			    struct mailgroup_move_step command)
{
	command.move = run->move.id;
	command.attempt = run->move.attempt;
	return mailgroup_move_step_encode(&command,
					  move_run_new_body(run, proposal));
}

void move_run_tell_group(struct user_move_run *run, uint32_t group,
			 struct mailgroup_move_step command, run_step *next)
{
	move_run_propose(run, group, MAILGROUP_MOVE_STEP,
			 encode_step(run, &run->proposal, command), next);
}

static void tell_directory(struct user_move_run *run,
			   enum directory_move_action action, run_step *next)
{
	const struct directory_move_user command = {
		.action = action,
		.id = run->move.id,
		.attempt = run->move.attempt,
		.done = run->move.done,
		.total = run->move.total,
		.reason = run->move.reason,
		.digest = run->set.digest,
	};

	move_run_propose(
		run, 0, DIRECTORY_MOVE_USER,
		directory_move_user_encode(
			&command, move_run_new_body(run, &run->proposal)),
		next);
}

/* ---- thawing ---- */

static void thawed(struct proposal *proposal)
{
	struct user_move_run *run = proposal->owner;
	enum err err = proposal->err;

	/* After STALE, or an unknown outcome, it is the next runner's job. */
	run->thawing = err && err != ERR_STALE && !run->stopped &&
		       err_outcome(err) == OUTCOME_NOT_DONE;
	if (run->thawing)
		timer_set(timers_of(run), &run->watchdog, RETRY_FIRST_MS);
}

static void thaw(struct user_move_run *run)
{
	const struct mailgroup_move_step open = {
		.action = MAILGROUP_MOVE_OPEN,
	};

	timer_stop(timers_of(run), &run->watchdog);
	run->frozen = false;
	run->thawing = true;
	MUST(encode_step(run, &run->thaw, open) == ERR_NONE);
	run->thaw.kind = MAILGROUP_MOVE_STEP;
	run->thaw.version = MAILGROUP_COMMAND_VERSION;
	proposer_propose(node_proposer(run->node, run->move.source), &run->thaw,
			 thawed);
}

static void watchdog_fired(struct timer *timer)
{
	struct user_move_run *run =
		container_of(timer, struct user_move_run, watchdog);

	if (run->frozen) {
		PROBE("user move: a freeze takes too long");
		run->move.reason = DIRECTORY_MOVE_TOO_SLOW;
		if (run->freeze_ms < USER_MOVE_FREEZE_MAX_MS)
			run->freeze_ms *= 2;
	}
	thaw(run);
}

/* ---- the end of the runner ---- */

void move_run_finish(struct user_move_run *run)
{
	user_move_run_ended *ended = run->ended;
	uint64_t move = run->move.id;
	void *arg = run->arg;

	if (run->frozen)
		thaw(run);
	if (run->thawing) {
		move_run_wait(run, CLOSING_MS, move_run_finish);
		return;
	}
	proposal_fini(&run->proposal);
	proposal_fini(&run->thaw);
	mailgroup_export_free(&run->export);
	mailgroup_batch_fini(&run->batch);
	mem_free(run->set.ids);
	mem_free(run);
	ended(arg, move);
}

void move_run_back_off(struct user_move_run *run, run_step *step)
{
	uint64_t ms = run->retry_ms;

	run->retry_ms = 2 * ms < RETRY_MAX_MS ? 2 * ms : RETRY_MAX_MS;
	move_run_wait(run, ms, step);
}

/* ---- failures before the decision ---- */

/* Whatever the answer, the directory now says what is to be done next. */
static void aborted(struct user_move_run *run)
{
	if (!run->err)
		CRASH_POINT("user_move_aborted");
	move_run_finish(run);
}

static void roll_back(struct user_move_run *run,
		      enum directory_move_reason reason)
{
	run->move.reason = reason;
	tell_directory(run, DIRECTORY_MOVE_ABORT, aborted);
}

static void reported(struct user_move_run *run)
{
	if (run->err == ERR_STALE)
		move_run_finish(run);
	else
		run->after_report(run);
}

/* Tells operators how far it is, now and then, and continues at `next`. */
static void report(struct user_move_run *run, run_step *next)
{
	if (run->frozen ||
	    move_run_now_ms(run) < run->reported_ms + PROGRESS_MS) {
		next(run);
		return;
	}
	run->reported_ms = move_run_now_ms(run);
	run->after_report = next;
	tell_directory(run, DIRECTORY_MOVE_PROGRESS, reported);
}

static void retry_now(struct user_move_run *run)
{
	report(run, run->after_report);
}

static void retry(struct user_move_run *run, enum directory_move_reason reason,
		  run_step *step)
{
	uint64_t now = move_run_now_ms(run);

	if (run->frozen)
		thaw(run);
	run->move.reason = reason;
	if (!run->stuck_since_ms)
		run->stuck_since_ms = now;
	if (now >= run->stuck_since_ms +
			   TUNED(user_move_stuck_ms, USER_MOVE_STUCK_MS)) {
		roll_back(run, reason);
		return;
	}
	run->after_report = step;
	move_run_back_off(run, retry_now);
}

/* True: the request has failed, and `step` is repeated or the runner ends. */
static bool has_failed(struct user_move_run *run, run_step *step)
{
	enum err err = run->err;

	if (!err && !run->stopped)
		return false;
	if (run->stopped || err == ERR_STALE || err == ERR_DENIED ||
	    err_outcome(err) == OUTCOME_UNKNOWN ||
	    node_replica(run->node, run->move.source) != run->source) {
		move_run_finish(run);
		return true;
	}
	if (run->frozen)
		thaw(run);
	if (err == ERR_FULL)
		roll_back(run, DIRECTORY_MOVE_TARGET_FULL);
	else if (err == ERR_LIMIT)
		roll_back(run, DIRECTORY_MOVE_TOO_MANY);
	else if (err == ERR_EXISTS || err == ERR_NOTFOUND)
		roll_back(run, DIRECTORY_MOVE_DIFFERS);
	else
		retry(run,
		      err == ERR_INUSE ? DIRECTORY_MOVE_IN_USE
				       : DIRECTORY_MOVE_UNAVAILABLE,
		      step);
	return true;
}

/* ---- FREEZE and SWITCH: model steps U4 and U5 ---- */

static void switched(struct user_move_run *run)
{
	/* If it may have been switched, only the directory can say so. */
	run->frozen = run->err && err_outcome(run->err) == OUTCOME_NOT_DONE;
	if (run->err == ERR_INUSE)
		PROBE("user move: the mailboxes change before the switch");
	if (run->err) {
		(void)has_failed(run, list);
		return;
	}
	CRASH_POINT("user_move_switched");
	run->move.step = DIRECTORY_MOVE_SWITCHED;
	run->move.mailboxes = (uint32_t)run->named;
	run->retry_ms = RETRY_FIRST_MS;
	move_run_end_next(run);
}

static void switch_user(struct user_move_run *run)
{
	CRASH_POINT("user_move_copied");
	timer_stop(timers_of(run), &run->watchdog);
	run->move.reason = DIRECTORY_MOVE_FINE;
	tell_directory(run, DIRECTORY_MOVE_SWITCH, switched);
}

static void begin_pass(struct user_move_run *run)
{
	run->batches = 0;
	mailgroup_export_begin_pass(run->export);
	read_batch(run);
}

static void freeze_again(struct user_move_run *run);

static void freeze_answered(struct user_move_run *run)
{
	uint64_t spent_ms = move_run_now_ms(run) - run->frozen_since_ms;

	if (!run->err && run->more && spent_ms < run->freeze_ms) {
		PROBE("user move: the freeze waits for a claim");
		move_run_wait(run, CLOSING_MS, freeze_again);
		return;
	}
	if (!run->err && run->more)
		run->err = ERR_INUSE;
	/* The leader has answered, and the local replica is behind. */
	if (!run->err && replica_applied(run->source) < run->proposal.index)
		run->err = ERR_UNAVAILABLE;
	if (has_failed(run, list))
		return;
	CRASH_POINT("user_move_frozen");
	timer_set(timers_of(run), &run->watchdog,
		  spent_ms < run->freeze_ms ? run->freeze_ms - spent_ms : 0);
	if (MUTANT("M61"))
		switch_user(run);
	else
		begin_pass(run);
}

static void freeze_again(struct user_move_run *run)
{
	const struct mailgroup_move_step command = {
		.action = MAILGROUP_MOVE_FREEZE,
		.mailboxes = run->set.ids,
		.count = run->set.count,
	};

	move_run_tell_group(run, run->move.source, command, freeze_answered);
}

static void freeze(struct user_move_run *run)
{
	if (run->thawing) {
		move_run_wait(run, CLOSING_MS, list);
		return;
	}
	run->passes = 0;
	run->frozen = true;
	run->frozen_since_ms = move_run_now_ms(run);
	freeze_again(run);
}

/* ---- a pass: model step U3 ---- */

static void pass_ended(struct user_move_run *run)
{
	bool was_last = run->frozen_since_ms != 0;

	if (run->frozen && mailgroup_export_is_exact(run->export))
		switch_user(run);
	else if (was_last)
		retry(run, DIRECTORY_MOVE_TOO_SLOW, list);
	else if (mailgroup_export_has_skipped(run->export))
		retry(run, DIRECTORY_MOVE_IN_USE, list);
	else if (run->batches <= QUIET_BATCHES || ++run->passes >= PASSES_MAX)
		freeze(run);
	else
		list(run);
}

static void batch_done(struct user_move_run *run)
{
	mailgroup_export_commit(run->export);
	run->move.done += run->batch.hashes.len / SHA256_SIZE;
	if (run->move.total < run->move.done)
		run->move.total = run->move.done;
	if (run->batch.last)
		pass_ended(run);
	else
		report(run, read_batch);
}

static void batch_sent(struct user_move_run *run)
{
	if (!run->err && run->more)
		run->err = ERR_EXISTS;
	if (has_failed(run, read_batch))
		return;
	CRASH_POINT("user_move_rows");
	run->batches++;
	if (!run->batch.last) {
		run->stuck_since_ms = 0;
		run->retry_ms = RETRY_FIRST_MS;
		run->move.reason = DIRECTORY_MOVE_FINE;
	}
	batch_done(run);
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

static void saved(void *arg, enum err err)
{
	struct user_move_run *run = arg;

	run->err = err;
	take_more(run, save_proposal(run->save));
	save_free(&run->save);
	batch_sent(run);
}

static void send_with_bodies(struct user_move_run *run)
{
	const struct buf *hashes = &run->batch.hashes;
	struct sha256 hash;

	run->save = save_new(run->node, run->node->main, NULL);
	save_skip_witness(run->save);
	for (size_t at = 0; at < hashes->len; at += SHA256_SIZE) {
		memcpy(hash.octets, hashes->data + at, SHA256_SIZE);
		save_add_stored(run->save, run->move.source, &hash);
	}
	save_commit(run->save, run->move.target, encode_with_bodies, run, saved,
		    run);
}

static void send_batch(struct user_move_run *run)
{
	static const struct mailgroup_holders none = { .count = 0 };
	struct buf *body = move_run_new_body(run, &run->proposal);

	if (has_failed(run, read_batch))
		return;
	if (run->batch.count == 0)
		batch_done(run);
	else if (run->batch.hashes.len == 0)
		move_run_propose(run, run->move.target, MAILGROUP_MOVE_ROWS,
				 encode_rows(run, none, body), batch_sent);
	else
		send_with_bodies(run);
}

/* On a worker. False: run->err says why not. */
static bool begin_read(struct user_move_run *run, struct replica *replica,
		       struct store_txn **txn_r)
{
	struct store_env *env = replica_env(replica);

	run->err = env && !store_read_begin(env, txn_r) ? ERR_NONE
							: ERR_UNAVAILABLE;
	return run->err == ERR_NONE;
}

static void end_read(struct user_move_run *run, struct store_txn **txnp)
{
	if (store_txn_error(*txnp))
		run->err = ERR_UNAVAILABLE;
	store_end(txnp);
}

/* Whether a first expunge between LIST and FREEZE has made a kept mailbox. */
static bool has_unlisted(const struct user_move_run *run, struct store_txn *txn)
{
	size_t kept = 0;

	for (size_t i = 0; i < run->named; i++)
		kept += mailgroup_kept_exists(txn, run->set.ids[i]);
	return run->named + kept > run->set.count &&
	       run->set.count < USER_MOVE_WITH_KEPT_MAX;
}

static void read_work(struct user_move_run *run)
{
	struct store_txn *txn;

	if (!begin_read(run, run->source, &txn))
		return;
	if (!mailgroup_move_is_open(txn, run->move.id, run->move.attempt))
		run->err = ERR_STALE;
	else if (run->last_pass && run->batches == 0 && has_unlisted(run, txn))
		run->err = ERR_INUSE;
	else
		mailgroup_export_read(run->export, txn, &run->batch);
	end_read(run, &txn);
}

static void read_batch(struct user_move_run *run)
{
	run->last_pass = run->frozen;
	on_pool(run, read_work, send_batch);
}

/* ---- RESET ---- */

static void reset(struct user_move_run *run);

static void reset_answered(struct user_move_run *run)
{
	if (has_failed(run, list))
		return;
	CRASH_POINT("user_move_reset");
	if (!run->more)
		mailgroup_export_reset_done(run->export);
	reset(run);
}

static void reset(struct user_move_run *run)
{
	uint64_t ids[MAILGROUP_MOVE_RESET_MAX];
	const struct mailgroup_move_step command = {
		.action = MAILGROUP_MOVE_RESET,
		.mailboxes = ids,
		.count = mailgroup_export_next_reset(run->export, ids),
	};

	if (command.count > 0)
		move_run_tell_group(run, run->move.target, command,
				    reset_answered);
	else
		report(run, begin_pass);
}

/* ---- LIST ---- */

static void count_messages(struct user_move_run *run)
{
	struct mailgroup_status status;
	struct store_txn *txn;

	if (!begin_read(run, run->source, &txn))
		return;
	for (size_t i = 0; i < run->set.count; i++) {
		mailgroup_status_get(txn, run->set.ids[i], 0, &status);
		run->move.total += status.exists;
	}
	end_read(run, &txn);
}

/* Their ids are above all others, so the set stays in order. */
static void add_kept(struct user_move_run *run)
{
	struct directory_move_set *set = &run->set;
	struct store_txn *txn;

	run->named = set->count;
	if (!begin_read(run, run->source, &txn))
		return;
	set->ids =
		mem_realloc(set->ids, (2 * set->count + 1) * sizeof(uint64_t));
	for (size_t i = 0;
	     i < run->named && set->count < USER_MOVE_WITH_KEPT_MAX; i++)
		if (mailgroup_kept_exists(txn, set->ids[i]))
			set->ids[set->count++] = mailgroup_kept_id(set->ids[i]);
	end_read(run, &txn);
}

static void list_work(struct user_move_run *run)
{
	struct directory_move now;
	struct store_txn *txn;

	if (!begin_read(run, node_directory(run->node), &txn))
		return;
	if (!directory_move_find(txn, run->move.id, &now) ||
	    now.step != DIRECTORY_MOVE_COPYING ||
	    now.attempt != run->move.attempt)
		run->err = ERR_STALE;
	else if (group_is_less_safe(txn, now.target, now.source))
		run->err = ERR_UNAVAILABLE;
	else
		run->err = directory_move_set_find(txn, &run->move, &run->set);
	end_read(run, &txn);
	if (!run->err && run->set.count > MAILGROUP_MOVE_MAILBOXES_MAX)
		run->err = ERR_LIMIT;
	if (!run->err)
		add_kept(run);
	if (!run->err && run->move.total == 0)
		count_messages(run);
}

static void listed(struct user_move_run *run)
{
	if (run->err == ERR_NOTFOUND) {
		roll_back(run, DIRECTORY_MOVE_NO_USER);
		return;
	}
	if (has_failed(run, list))
		return;
	mailgroup_export_set_mailboxes(run->export, run->set.ids,
				       run->set.count);
	reset(run);
}

static void directory_is_current(struct read_index *read)
{
	struct user_move_run *run = read->owner;

	run->err = read->err ? ERR_UNAVAILABLE : ERR_NONE;
	if (!has_failed(run, list))
		on_pool(run, list_work, listed);
}

static void list(struct user_move_run *run)
{
	run->frozen_since_ms = 0;
	run->read = (struct read_index){ .home = run->home, .owner = run };
	replica_read_index(node_directory(run->node), &run->read,
			   directory_is_current);
}

/* ---- TAKE and OPEN: model steps U1 and U2 ---- */

static void open_source(struct user_move_run *run);
static void open_target(struct user_move_run *run);

static void target_opened(struct user_move_run *run)
{
	if (!has_failed(run, open_target))
		list(run);
}

static void open_target(struct user_move_run *run)
{
	move_run_tell_group(
		run, run->move.target,
		(struct mailgroup_move_step){ .action = MAILGROUP_MOVE_OPEN },
		target_opened);
}

static void source_opened(struct user_move_run *run)
{
	if (has_failed(run, open_source))
		return;
	CRASH_POINT("user_move_opened");
	open_target(run);
}

static void open_source(struct user_move_run *run)
{
	move_run_tell_group(
		run, run->move.source,
		(struct mailgroup_move_step){ .action = MAILGROUP_MOVE_OPEN },
		source_opened);
}

static void taken(struct user_move_run *run)
{
	struct directory_move_user_result result;

	if (run->err || directory_move_user_result(
				buf_slice(&run->proposal.result), &result)) {
		move_run_finish(run);
		return;
	}
	CRASH_POINT("user_move_taken");
	if (result.attempt > 1)
		PROBE("user move: another runner takes over");
	run->move.attempt = result.attempt;
	run->move.done = 0;
	run->move.total = 0;
	run->move.reason = DIRECTORY_MOVE_FINE;
	LOG_INFO("moving %s %s from group %u to group %u (attempt %u)",
		 directory_move_noun(&run->move), run->move.user,
		 run->move.source, run->move.target, result.attempt);
	open_source(run);
}

/* ---- life ---- */

struct user_move_run *user_move_run_start(struct node *node,
					  const struct directory_move *move,
					  user_move_run_ended *ended, void *arg)
{
	struct user_move_run *run = mem_zalloc(1, sizeof(*run));

	run->node = node;
	run->home = io_loop_executor(node->main);
	run->source = node_replica(node, move->source);
	run->move = *move;
	run->ended = ended;
	run->arg = arg;
	run->retry_ms = RETRY_FIRST_MS;
	run->freeze_ms = TUNED(user_move_freeze_ms, USER_MOVE_FREEZE_MS);
	run->export = mailgroup_export_new(
		(unsigned)TUNED(user_move_batch, BATCH_ITEMS));
	timer_init(&run->timer, waited);
	timer_init(&run->watchdog, watchdog_fired);
	proposal_init(&run->proposal, run->home, run);
	proposal_init(&run->thaw, run->home, run);
	user_move_emails_init(&run->emails, node, &run->move,
			      move_run_emails_done, run);
	if (move->step == DIRECTORY_MOVE_ABORTED)
		LOG_WARN("rolling back the move of %s %s to group %u: %s",
			 directory_move_noun(move), move->user, move->target,
			 directory_move_reason_text(move->reason));
	if (move->step == DIRECTORY_MOVE_COPYING)
		tell_directory(run, DIRECTORY_MOVE_TAKE, taken);
	else
		move_run_end_next(run);
	return run;
}

void user_move_run_stop(struct user_move_run *run)
{
	run->stopped = true;
	run->emails.stopped = true;
	if (timer_is_set(&run->timer))
		timer_set(timers_of(run), &run->timer, 0);
	/* The watchdog is not set while FREEZE or SWITCH is under way. */
	if (run->frozen && timer_is_set(&run->watchdog))
		thaw(run);
}
