/*
 * The duty of a deleted calendar (duty_run.h). It is recorded before the
 * directory deletes the calendar, and acts once the mailbox is sealed: each
 * meeting that is not over then gets the duty that its own DELETE would have
 * added.
 */
#include "base/fault.h"
#include "server/protocols/dav/schedule/duty_run.h"
#include "server/protocols/dav/schedule/op_schedule.h"

/* By then the request that recorded the duty has ended. */
#define ABANDONED_MS (5ULL * 60 * 1000)

static enum err plan_cancel(struct edit *edit, struct edit_item *item)
{
	const struct calendar_request request = { .op = CALENDAR_PLAN };
	const struct copy *copy = &item->copy;
	struct calendar_result plan;

	item->change.progress = duty_run_progress(
		edit->owner, copy->reached ? SCHEDULE_CANCEL : SCHEDULE_FINISH);
	item->change.progress.at = copy->reached;
	if (copy->mailbox == 0 || copy->has_twin)
		return ERR_NONE;
	plan = edit_interpret(edit, &request, SLICE_NONE, copy->text);
	if (plan.err == ERR_UNAVAILABLE)
		return plan.err;
	if (address_owners_are_open(&edit->owners))
		return ERR_STALE;
	item->change.per_day =
		schedule_delete_limit(edit->scope.settings, plan.count);
	if (plan.err ||
	    edit_send(edit, item, &copy->resource.record, plan.messages))
		edit_log_unsent(item, ITIP_FAILED,
				plan.err ? plan.problem.text
					 : "its cancellations exceed 32 MiB");
	return ERR_NONE;
}

static enum err plan_abandon(struct edit *edit, struct edit_item *item)
{
	const struct duty_run *run = edit->owner;
	struct directory_mailbox calendar;

	item->change.progress = duty_run_progress(run, SCHEDULE_FINISH);
	if (directory_mailbox_find_id(edit->scope.txn, run->at.event,
				      &calendar) &&
	    directory_is_live(&calendar))
		return ERR_NONE;
	return duty_run_is_older(run, DUTY_LIFETIME_MS) ? ERR_NONE : ERR_END;
}

enum {
	CANCEL,
	CANCELLED
};

static struct flow_next cancel(struct flow *flow)
{
	struct duty_run *run = flow->owner;
	const struct duty *duty = &run->work.duty;

	run->edit = duty_run_edit_new(run, 1, plan_cancel, run);
	edit_add(run->edit, duty->sender)->request = (struct copy_request){
		.lookup = COPY_OF_DELETED,
		.mailbox = duty->id.event,
		.after = duty->cancelled,
		.range.start = (int64_t)(duty->queued_ms / 1000),
	};
	return edit_await(flow, run->edit, CANCELLED);
}

static struct flow_next cancelled(struct flow *flow)
{
	struct duty_run *run = flow->owner;
	struct duty_id caused;

	if (edit_added_duty(run->edit->items, &caused))
		scheduler_run(run->scheduler, run->group, caused);
	if (flow->err != ERR_EXISTS ||
	    !duty_run_is_older(run, TUNED(duty_abandoned_ms, ABANDONED_MS)))
		return flow_end(flow, flow->err);
	edit_free(&run->edit);
	run->edit = duty_run_edit_new(run, 1, plan_abandon, run);
	run->edit->skips_copies = true;
	(void)edit_add(run->edit, run->work.duty.sender);
	return edit_await(flow, run->edit, FLOW_DONE);
}

static const struct flow_step steps[] = {
	[CANCEL] = { "cancel a meeting", cancel, THEN(CANCELLED) },
	[CANCELLED] = { "read the result", cancelled, THEN_END, TAKES_ERRORS },
};

const struct flow_table duty_cancel_table =
	FLOW_TABLE("a deleted calendar", steps);
