/*
 * The steps of a user's move after the decision: U6 to U9 of
 * test/model/user_move.pml. Each can be repeated.
 *
 *   switched:     LEAVE  -> ARRIVE -> CLEAN both -> the intent ends
 *   rolled back:  CANCEL -> CANCEL -> CLEAN both -> the intent ends
 *
 * Email indexes are announced before ARRIVE and copied after it
 * (user_move_emails.h).
 */
#include "base/fault.h"
#include "base/log.h"
#include "node/jobs/user_move/user_move_runner.h"

#define ROLLBACK_SHOWN_MS 1000 /* a waiting murderctl reads the reason */

enum {
	TELL,
	TOLD,
	END_INTENT,
	INTENT_ENDED
};

/* ---- what follows each command ---- */

static struct flow_next source_cancelled(struct flow *flow)
{
	CRASH_POINT("user_move_cancelled");
	return move_run_pause(flow, ROLLBACK_SHOWN_MS, TELL);
}

static struct flow_next cancelled(struct flow *flow)
{
	CRASH_POINT("user_move_cancelled");
	return move_run_pause(flow, 0, TELL);
}

static struct flow_next left(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	CRASH_POINT("user_move_left");
	user_move_emails_announce(&run->emails, flow->proposal.index);
	return flow_wait(TELL);
}

/* If the indexes fail, the next runner begins again with LEAVE. */
static struct flow_next arrived(struct flow *flow)
{
	struct user_move_run *run = flow->owner;

	CRASH_POINT("user_move_arrived");
	if (run->frozen_since_ms)
		LOG_INFO("%s %s moved from group %u to group %u; writes "
			 "paused for %llu ms",
			 directory_move_noun(&run->move), run->move.user,
			 run->move.source, run->move.target,
			 (unsigned long long)(flow_now_ms(&run->flow) -
					      run->frozen_since_ms));
	else
		LOG_INFO("%s %s moved from group %u to group %u",
			 directory_move_noun(&run->move), run->move.user,
			 run->move.source, run->move.target);
	user_move_emails_copy(&run->emails);
	return flow_wait(TELL);
}

static struct flow_next cleaned(struct flow *flow)
{
	return flow_go(flow, TELL);
}

#define ENDINGS 4

/* The commands after the decision, in their order. */
static const struct ending {
	enum mailgroup_move_action action;
	bool at_target;
	struct flow_next (*then)(struct flow *flow);
} after_switch[ENDINGS] = {
	{ MAILGROUP_MOVE_LEAVE, false, left },
	{ MAILGROUP_MOVE_ARRIVE, true, arrived },
	{ MAILGROUP_MOVE_CLEAN, false, cleaned },
	{ MAILGROUP_MOVE_CLEAN, true, cleaned },
}, after_rollback[ENDINGS] = {
	{ MAILGROUP_MOVE_CANCEL, false, source_cancelled },
	{ MAILGROUP_MOVE_CANCEL, true, cancelled },
	{ MAILGROUP_MOVE_CLEAN, false, cancelled },
	{ MAILGROUP_MOVE_CLEAN, true, cancelled },
};

static const struct ending *ending_of(const struct user_move_run *run)
{
	return run->move.step == DIRECTORY_MOVE_SWITCHED
		       ? &after_switch[run->ending]
		       : &after_rollback[run->ending];
}

/* ---- the steps ---- */

static struct flow_next tell(struct flow *flow)
{
	const struct user_move_run *run = flow->owner;
	struct mailgroup_move_step command = {
		.expected = run->move.mailboxes,
	};

	if (run->ending == ENDINGS)
		return flow_go(flow, END_INTENT);
	command.action = ending_of(run)->action;
	return move_run_tell_group(flow,
				   ending_of(run)->at_target ? run->move.target
							     : run->move.source,
				   command, TOLD);
}

static struct flow_next told(struct flow *flow)
{
	struct user_move_run *run = flow->owner;
	const struct ending *ending = ending_of(run);
	bool more = false;

	if (flow->err == ERR_STALE && run->retry_ms == RETRY_FIRST_MS)
		LOG_ERROR("cannot finish moving %s %s: group %u has lost the "
			  "copy; the mail is kept in group %u",
			  directory_move_noun(&run->move), run->move.user,
			  run->move.target, run->move.source);
	if (flow->err || move_run_has_more(&flow->proposal, &more))
		return move_run_back_off(flow, TELL);
	if (more) {
		CRASH_POINT("user_move_cleaning");
		return move_run_pause(flow, 0, TELL);
	}
	run->retry_ms = RETRY_FIRST_MS;
	run->ending++;
	return ending->then(flow);
}

static struct flow_next end_intent(struct flow *flow)
{
	const struct user_move_run *run = flow->owner;
	const struct directory_intent_step command = {
		.id = run->move.id,
		.from = (uint8_t)run->move.step,
		.end = true,
	};

	CRASH_POINT("user_move_cleaned");
	return flow_propose(
		flow, 0, DIRECTORY_INTENT_STEP,
		directory_intent_step_encode(&command, flow_command(flow)),
		INTENT_ENDED);
}

static struct flow_next intent_ended(struct flow *flow)
{
	if (flow->err && flow->err != ERR_NOTFOUND)
		return move_run_back_off(flow, END_INTENT);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[TELL] = { "tell a group", tell, THEN(TOLD, END_INTENT) },
	[TOLD] = { "read the result", told, THEN(TELL), TAKES_ERRORS,
		   WAITS_LONG },
	[END_INTENT] = { "end the intent", end_intent, THEN(INTENT_ENDED) },
	[INTENT_ENDED] = { "read the result", intent_ended, THEN(END_INTENT),
			   TAKES_ERRORS },
};

const struct flow_table move_run_ending =
	FLOW_TABLE("the end of a user's move", steps);
