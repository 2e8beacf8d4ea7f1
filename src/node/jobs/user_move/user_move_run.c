/*
 * The runner of a user's move: it takes the move, copies until the switch or a
 * rollback (user_move_copy.c), and ends it (user_move_end.c). "Model step" is a
 * step of test/model/user_move.pml.
 *
 * After a failure the source is thawed, and the copy goes on after a delay.
 */
#include "node/jobs/user_move/user_move_run.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "node/jobs/user_move/user_move_runner.h"

/* A freeze is given up after this time. It doubles with each such failure. */
#define USER_MOVE_FREEZE_MS 700
#define USER_MOVE_FREEZE_MAX_MS 5600

/* A move is rolled back when no rows could be copied for this long. */
#define USER_MOVE_STUCK_MS (10 * 60 * 1000)

#define BATCH_ITEMS 500
#define RETRY_MAX_MS 3000
#define PROGRESS_MS 1000

static struct timers *timers_of(const struct user_move_run *run)
{
	return io_loop_timers(run->flow.loop);
}

/* ---- waits ---- */

static void pause_ended(struct timer *timer)
{
	struct user_move_run *run =
		container_of(timer, struct user_move_run, pause);

	flow_resume(&run->flow, run->stopped ? ERR_STALE : ERR_NONE);
}

struct flow_next move_run_pause(struct flow *flow, uint64_t ms, unsigned next)
{
	struct user_move_run *run = flow->owner;

	timer_set(timers_of(run), &run->pause,
		  run->stopped && ms > CLOSING_MS ? CLOSING_MS : ms);
	return flow_wait(next);
}

struct flow_next move_run_back_off(struct flow *flow, unsigned next)
{
	struct user_move_run *run = flow->owner;
	uint64_t ms = run->retry_ms;

	run->retry_ms = 2 * ms < RETRY_MAX_MS ? 2 * ms : RETRY_MAX_MS;
	return move_run_pause(flow, ms, next);
}

static enum err encode_step(const struct user_move_run *run,
			    struct mailgroup_move_step command, struct buf *out)
{
	command.move = run->move.id;
	command.attempt = run->move.attempt;
	return mailgroup_move_step_encode(&command, out);
}

struct flow_next move_run_tell_group(struct flow *flow, uint32_t group,
				     struct mailgroup_move_step command,
				     unsigned next)
{
	return flow_propose(
		flow, group, MAILGROUP_MOVE_STEP,
		encode_step(flow->owner, command, flow_command(flow)), next);
}

enum err move_run_has_more(const struct proposal *proposal, bool *more_r)
{
	struct mailgroup_more_result result = { 0 };
	enum err err = command_payload_err(
		mailgroup_more_result(buf_slice(&proposal->result), &result));

	*more_r = result.more;
	return err;
}

struct flow_next move_run_tell_directory(struct flow *flow,
					 enum directory_move_action action,
					 unsigned next)
{
	const struct user_move_run *run = flow->owner;
	const struct directory_move_user command = {
		.action = action,
		.id = run->move.id,
		.attempt = run->move.attempt,
		.done = run->move.done,
		.total = run->move.total,
		.reason = run->move.reason,
		.digest = run->set.digest,
	};

	if (run->stopped)
		return flow_check(flow, ERR_STALE, next);
	return flow_propose(
		flow, 0, DIRECTORY_MOVE_USER,
		directory_move_user_encode(&command, flow_command(flow)), next);
}

/* ---- thawing ---- */

static void thawed(struct proposal *proposal)
{
	struct user_move_run *run = proposal->owner;
	enum err err = proposal->err;

	/*
	 * After STALE or an unknown outcome it is the next runner's job, and
	 * after DENIED: this node has become a witness.
	 */
	run->thawing = err && err != ERR_STALE && err != ERR_DENIED &&
		       !run->stopped && err_outcome(err) == OUTCOME_NOT_DONE;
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
	proposal_fini(&run->thaw);
	proposal_init(&run->thaw, run->flow.home, run);
	MUST(encode_step(run, open, &run->thaw.body) == ERR_NONE);
	run->thaw.kind = MAILGROUP_MOVE_STEP;
	run->thaw.version = MAILGROUP_COMMAND_VERSION;
	proposer_propose(node_proposer(run->flow.node, run->move.source),
			 &run->thaw, thawed);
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

void move_run_limit_freeze(struct user_move_run *run, uint64_t ms)
{
	MUST(run->frozen && !run->thawing);
	timer_set(timers_of(run), &run->watchdog, ms);
}

void move_run_keep_freeze(struct user_move_run *run)
{
	MUST(run->frozen && !run->thawing);
	timer_stop(timers_of(run), &run->watchdog);
}

/* ---- progress ---- */

enum {
	SEND_REPORT,
	REPORT_SENT
};

static struct flow_next send_report(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	uint64_t now = flow_now_ms(&run->flow);

	if (run->frozen || now < run->reported_ms + PROGRESS_MS)
		return flow_end(flow, ERR_NONE);
	run->reported_ms = now;
	return move_run_tell_directory(flow, DIRECTORY_MOVE_PROGRESS,
				       REPORT_SENT);
}

static struct flow_next report_sent(struct flow *flow)
{
	return flow_end(flow, flow->err == ERR_STALE ? ERR_STALE : ERR_NONE);
}

static const struct flow_step report_steps[] = {
	[SEND_REPORT] = { "send it", send_report, THEN(REPORT_SENT) },
	[REPORT_SENT] = { "read the result", report_sent, THEN_END,
			  TAKES_ERRORS },
};

const struct flow_table move_run_reporting =
	FLOW_TABLE("the progress of a move", report_steps);

/* ---- the steps ---- */

enum {
	TAKE,
	TAKEN,
	COPY,
	COPIED,
	REPORT,
	ROLLED_BACK,
	END
};

/* Model step U1. */
static struct flow_next take(struct flow *flow)
{
	const struct directory_move *move =
		&((struct user_move_run *)flow->owner)->move;

	if (move->step == DIRECTORY_MOVE_COPYING)
		return move_run_tell_directory(flow, DIRECTORY_MOVE_TAKE,
					       TAKEN);
	if (move->step == DIRECTORY_MOVE_ABORTED)
		LOG_WARN("rolling back the move of %s %s to group %u: %s",
			 directory_move_noun(move), move->user, move->target,
			 directory_move_reason_text(move->reason));
	return flow_go(flow, END);
}

static struct flow_next taken(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	struct directory_move_user_result result;

	if (directory_move_user_result(flow_result(flow), &result))
		return flow_end(flow, ERR_STALE);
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
	return flow_go(flow, COPY);
}

static struct flow_next copy(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	MUST(!run->frozen);
	run->cause = DIRECTORY_MOVE_FINE;
	return flow_call(flow, &move_run_copying, COPIED);
}

/* Why the move is rolled back after this error; FINE: it may pass. */
static enum directory_move_reason final_reason(enum err err)
{
	if (err == ERR_FULL)
		return DIRECTORY_MOVE_TARGET_FULL;
	if (err == ERR_LIMIT)
		return DIRECTORY_MOVE_TOO_MANY;
	return err == ERR_EXISTS || err == ERR_NOTFOUND ? DIRECTORY_MOVE_DIFFERS
							: DIRECTORY_MOVE_FINE;
}

static bool is_stuck(struct user_move_run *run)
{
	uint64_t now = flow_now_ms(&run->flow);

	if (!run->stuck_since_ms)
		run->stuck_since_ms = now;
	return now >= run->stuck_since_ms +
			      TUNED(user_move_stuck_ms, USER_MOVE_STUCK_MS);
}

/* After a failure: leaves the move to another runner, rolls back, or retries.
 */
static struct flow_next copied(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	enum err err = flow->err;

	if (!err)
		return flow_go(flow, END);
	if (run->stopped || err == ERR_STALE || err == ERR_DENIED ||
	    err_outcome(err) == OUTCOME_UNKNOWN ||
	    node_replica(flow->node, run->move.source) != run->source)
		return flow_end(flow, err);
	if (run->frozen)
		thaw(run);
	if (run->cause)
		run->move.reason = run->cause;
	else if (final_reason(err))
		run->move.reason = final_reason(err);
	else
		run->move.reason = err == ERR_INUSE
					   ? DIRECTORY_MOVE_IN_USE
					   : DIRECTORY_MOVE_UNAVAILABLE;
	if (final_reason(err) || is_stuck(run))
		return move_run_tell_directory(flow, DIRECTORY_MOVE_ABORT,
					       ROLLED_BACK);
	return move_run_back_off(flow, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	return flow_call(flow, &move_run_reporting, COPY);
}

/* The directory now says what the next runner has to do. */
static struct flow_next rolled_back(struct flow *flow)
{
	CRASH_POINT("user_move_aborted");
	return flow_end(flow, ERR_NONE);
}

static struct flow_next end(struct flow *flow)
{
	MUST(!((struct user_move_run *)flow->owner)->frozen);
	return flow_call(flow, &move_run_ending, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[TAKE] = { "take the move", take, THEN(TAKEN, END) },
	[TAKEN] = { "begin an attempt", taken, THEN(COPY) },
	[COPY] = { "copy the mail", copy, THEN(COPIED) },
	[COPIED] = { "decide how to go on", copied,
		     THEN(END, ROLLED_BACK, REPORT), TAKES_ERRORS, WAITS_LONG },
	[REPORT] = { "report the failure", report, THEN(COPY) },
	[ROLLED_BACK] = { "end the attempt", rolled_back, THEN_END },
	[END] = { "end the move", end, THEN_END },
};

static const struct flow_table table = FLOW_TABLE("a user's move", steps);

/* ---- life ---- */

static struct flow_next await_thaw(struct flow *flow)
{
	return move_run_pause(flow, CLOSING_MS, FLOW_DONE);
}

static const struct flow_step thaw_steps[] = {
	{ "wait for the thaw", await_thaw, THEN_END },
};

static const struct flow_table thawing =
	FLOW_TABLE("the end of a move's runner", thaw_steps);

/* However the flow has ended, the runner lives until the source is thawed. */
static void finish(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	user_move_run_ended *ended = run->ended;
	uint64_t move = run->move.id;
	void *arg = run->arg;

	if (run->frozen)
		thaw(run);
	if (run->thawing) {
		flow_start(flow, &thawing, finish);
		return;
	}
	proposal_fini(&run->thaw);
	mailgroup_export_free(&run->export);
	mailgroup_batch_fini(&run->batch);
	mem_free(run->set.ids);
	mem_free(run);
	ended(arg, move);
}

static void emails_done(void *flow, enum err err)
{
	flow_resume(flow, err);
}

struct user_move_run *user_move_run_start(struct node *node,
					  const struct directory_move *move,
					  user_move_run_ended *ended, void *arg)
{
	struct user_move_run *run = mem_zalloc(1, sizeof(*run));

	flow_init(&run->flow, node, node->main, run);
	run->source = node_replica(node, move->source);
	run->move = *move;
	run->ended = ended;
	run->arg = arg;
	run->retry_ms = RETRY_FIRST_MS;
	run->freeze_ms = TUNED(user_move_freeze_ms, USER_MOVE_FREEZE_MS);
	run->export = mailgroup_export_new(
		(unsigned)TUNED(user_move_batch, BATCH_ITEMS));
	if (directory_move_is_partial(move))
		mailgroup_export_leave_user(
			run->export, move->kind == DIRECTORY_MOVE_OF_FOLDERS
					     ? move->part.root
					     : 0);
	timer_init(&run->pause, pause_ended);
	timer_init(&run->watchdog, watchdog_fired);
	proposal_init(&run->thaw, run->flow.home, run);
	user_move_emails_init(&run->emails, node, &run->move, emails_done,
			      &run->flow);
	flow_start(&run->flow, &table, finish);
	return run;
}

void user_move_run_stop(struct user_move_run *run)
{
	run->stopped = true;
	run->emails.stopped = true;
	if (timer_is_set(&run->pause))
		timer_set(timers_of(run), &run->pause, 0);
	/* The watchdog is not set while FREEZE or SWITCH is under way. */
	if (run->frozen && timer_is_set(&run->watchdog))
		thaw(run);
}
