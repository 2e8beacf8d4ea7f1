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

static void intent_ended(struct user_move_run *run)
{
	if (run->err && run->err != ERR_NOTFOUND)
		move_run_back_off(run, move_run_end_next);
	else
		move_run_finish(run);
}

static void end_intent(struct user_move_run *run)
{
	const struct directory_intent_step command = {
		.id = run->move.id,
		.from = (uint8_t)run->move.step,
		.end = true,
	};

	CRASH_POINT("user_move_cleaned");
	move_run_propose(
		run, 0, DIRECTORY_INTENT_STEP,
		directory_intent_step_encode(
			&command, move_run_new_body(run, &run->proposal)),
		intent_ended);
}

/* After a failure, the next runner begins again with LEAVE. */
void move_run_emails_done(void *run, enum err err)
{
	if (err)
		move_run_finish(run);
	else
		move_run_end_next(run);
}

static void source_cancelled(struct user_move_run *run)
{
	CRASH_POINT("user_move_cancelled");
	move_run_wait(run, ROLLBACK_SHOWN_MS, move_run_end_next);
}

static void cancelled(struct user_move_run *run)
{
	CRASH_POINT("user_move_cancelled");
	move_run_wait(run, 0, move_run_end_next);
}

static void left(struct user_move_run *run)
{
	CRASH_POINT("user_move_left");
	user_move_emails_announce(&run->emails, run->proposal.index);
}

static void arrived(struct user_move_run *run)
{
	CRASH_POINT("user_move_arrived");
	if (run->frozen_since_ms)
		LOG_INFO("%s %s moved from group %u to group %u; writes "
			 "paused for %llu ms",
			 directory_move_noun(&run->move), run->move.user,
			 run->move.source, run->move.target,
			 (unsigned long long)(move_run_now_ms(run) -
					      run->frozen_since_ms));
	else
		LOG_INFO("%s %s moved from group %u to group %u",
			 directory_move_noun(&run->move), run->move.user,
			 run->move.source, run->move.target);
	user_move_emails_copy(&run->emails);
}

#define ENDINGS 4

/* The commands after the decision, in their order. */
static const struct ending {
	enum mailgroup_move_action action;
	bool at_target;
	run_step *then;
} after_switch[ENDINGS] = {
	{ MAILGROUP_MOVE_LEAVE, false, left },
	{ MAILGROUP_MOVE_ARRIVE, true, arrived },
	{ MAILGROUP_MOVE_CLEAN, false, move_run_end_next },
	{ MAILGROUP_MOVE_CLEAN, true, move_run_end_next },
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

static void ending_answered(struct user_move_run *run)
{
	if (run->err == ERR_STALE && run->retry_ms == RETRY_FIRST_MS)
		LOG_ERROR("cannot finish moving %s %s: group %u has lost the "
			  "copy; the mail is kept in group %u",
			  directory_move_noun(&run->move), run->move.user,
			  run->move.target, run->move.source);
	if (run->err) {
		move_run_back_off(run, move_run_end_next);
	} else if (run->more) {
		CRASH_POINT("user_move_cleaning");
		move_run_wait(run, 0, move_run_end_next);
	} else {
		run_step *then = ending_of(run)->then;

		run->retry_ms = RETRY_FIRST_MS;
		run->ending++;
		then(run);
	}
}

void move_run_end_next(struct user_move_run *run)
{
	struct mailgroup_move_step command = {
		.expected = run->move.mailboxes,
	};

	if (run->ending == ENDINGS) {
		end_intent(run);
		return;
	}
	command.action = ending_of(run)->action;
	move_run_tell_group(run,
			    ending_of(run)->at_target ? run->move.target
						      : run->move.source,
			    command, ending_answered);
}
