/*
 * The flow of a run (duty_run.h), and the SCHEDULE-STATUS that it writes back.
 */
#include "server/protocols/dav/schedule/duty_run.h"

#include "base/fault.h"
#include "base/log_event.h"
#include "node/core/cluster_clock.h"

static const char *const statuses[] = {
	[DUTY_PENDING] = ITIP_PENDING,      [DUTY_DELIVERED] = ITIP_DELIVERED,
	[DUTY_REFUSED] = ITIP_NO_PRIVILEGE, [DUTY_FAILED] = ITIP_FAILED,
	[DUTY_MAILED] = ITIP_SENT,          [DUTY_NO_USER] = ITIP_NO_SUCH_USER,
};

struct edit *duty_run_edit_new(const struct duty_run *run, size_t max,
			       edit_planner *plan, void *owner)
{
	struct edit *edit = edit_new(max, plan, owner);

	edit->event = run->parcel.event;
	edit->share = run->at.user;
	edit->duty_group = run->group;
	return edit;
}

void duty_run_tell_owners(const struct duty_run *run, struct edit *edit)
{
	if (!login_settings_are_external(run->flow.node->settings))
		return;
	for (size_t i = 0; i < run->parcel.count; i++) {
		const struct parcel_message *message = &run->parcel.messages[i];

		address_owners_put(
			&edit->owners, message->itip.to,
			(struct address_owner){ .name = message->recipient.name,
						.id = message->recipient.id });
	}
}

struct schedule_progress duty_run_progress(const struct duty_run *run,
					   enum schedule_step step)
{
	return (struct schedule_progress){ .step = step,
					   .id = run->work.duty.id,
					   .nonce = run->work.duty.nonce };
}

bool duty_run_is_older(const struct duty_run *run, uint64_t ms)
{
	return node_expiry_time_ms(run->flow.node) >=
	       run->work.duty.queued_ms + ms;
}

void duty_run_settle(struct duty_run *run, size_t index, enum duty_state state,
		     const char *reason)
{
	bool delivered = state == DUTY_DELIVERED || state == DUTY_MAILED;
	struct log_event event;

	if (state == DUTY_PENDING || state > DUTY_NO_USER)
		return;
	run->states[index] = (uint8_t)state;
	scheduler_count(run->scheduler, delivered);
	if (delivered)
		return;
	log_event_begin(&event, "invitation_failed");
	log_event_text(&event, "user", run->work.duty.sender.name);
	if (index < run->parcel.count)
		log_event_text(&event, "to",
			       run->parcel.messages[index].itip.to);
	log_event_str(&event, "status", statuses[state]);
	log_event_str(&event, "reason", reason);
	log_event_text(&event, "uid", run->parcel.event.uid);
	log_event_write(&event, LOG_LEVEL_WARN);
}

static struct slice states_of(const struct duty_run *run)
{
	return slice_of(run->states, run->work.duty.states.len);
}

/* ---- the steps ---- */

enum {
	READ,
	SEND,
	FINISH,
	FINISHED,
	CANCELLED
};

static struct flow_next read_duty(struct flow *flow)
{
	struct duty_run *run = flow->owner;
	struct codec codec;

	if (scheduler_is_stopped(run->scheduler))
		return flow_end(flow, ERR_CANCELLED);
	edit_free(&run->edit);
	arena_clear(&run->arena);
	run->parcel = (struct parcel){ 0 };
	buf_clear(&run->query.request);
	codec = codec_encoder(&run->query.request, QUERY_REQUEST_MAX);
	duty_id_fields(&codec, &run->at);
	run->query.handler = &duty_query;
	run->query.group = run->group;
	run->query.user = run->at.user;
	return query_await(flow, &run->query, SEND);
}

/* Nothing more is ready up to the run's own duty. */
static struct flow_next help_or_end(struct duty_run *run)
{
	if (!run->helps)
		return flow_end(&run->flow, ERR_NONE);
	run->helps = false;
	run->at.parcel = 0;
	return flow_go(&run->flow, READ);
}

static struct flow_next send_duty(struct flow *flow)
{
	struct duty_run *run = flow->owner;
	const struct duty *duty = &run->work.duty;
	enum err err = flow->err;

	if (!err)
		err = duty_work_decode(buf_slice(&run->query.answer),
				       &run->work);
	if (err == ERR_NOTFOUND ||
	    (!err && run->own != 0 && duty->id.parcel > run->own))
		return help_or_end(run);
	if (err)
		return flow_end(flow, err);
	run->at = duty->id;
	if (duty->id.parcel == 0)
		return flow_call(flow, &duty_cancel_table, CANCELLED);
	CRASH_POINT("schedule_queued");
	run->states = (uint8_t *)arena_dup(&run->arena, duty->states.data,
					   duty->states.len);
	return flow_call(flow, &duty_send_table, FINISH);
}

/* A copy that cannot take the statuses stays as it is. */
static enum err plan_finish(struct edit *edit, struct edit_item *item)
{
	const struct duty_run *run = edit->owner;
	const struct calendar_request request = { .op = CALENDAR_SET_STATUS };
	struct mailgroup_resource_put put = edit_replacement(item);
	struct calendar_result result;
	struct buf list = { 0 };
	enum err err;

	item->change.progress = duty_run_progress(run, SCHEDULE_FINISH);
	item->change.progress.states = states_of(run);
	if (put.record.schedule_tag == 0 || item->copy.text.len == 0)
		return ERR_NONE;
	for (size_t i = 0; i < run->parcel.count; i++) {
		if (run->states[i] == DUTY_PENDING)
			continue;
		pack_bytes(&list, run->parcel.messages[i].itip.to);
		pack_bytes(&list, slice_str(statuses[run->states[i]]));
	}
	result = edit_interpret(edit, &request, item->copy.text,
				buf_slice(&list));
	buf_fini(&list);
	if (result.err || slice_eq(result.text, item->copy.text))
		return result.err == ERR_UNAVAILABLE ? result.err : ERR_NONE;
	err = edit_encode_put(edit, &put, result.text, &item->change.write);
	return err == ERR_TOO_BIG ? ERR_NONE : err;
}

static struct flow_next finish(struct flow *flow)
{
	struct duty_run *run = flow->owner;
	bool is_stuck = slice_eq(states_of(run), run->work.duty.states) &&
			!duty_is_settled(states_of(run));
	struct edit_item *item;

	if (is_stuck && !duty_run_is_older(run, TUNED(duty_lifetime_ms,
						      DUTY_LIFETIME_MS))) {
		run->at.parcel++;
		return flow_go(flow, READ);
	}
	for (size_t i = 0; is_stuck && i < run->work.ready.len; i++)
		if (run->work.ready.data[i])
			duty_run_settle(run, i, DUTY_FAILED,
					"it could not be delivered for 7 days");
	CRASH_POINT("schedule_delivered");
	run->edit = duty_run_edit_new(run, 1, plan_finish, run);
	run->edit->skips_copies =
		run->parcel.count == 0 || run->parcel.messages->itip.refresh;
	item = edit_add(run->edit, run->work.duty.sender);
	if (!run->edit->skips_copies) {
		item->message = &run->parcel.messages->itip;
		item->sender = item->who;
		duty_run_tell_owners(run, run->edit);
	}
	return edit_await(flow, run->edit, FINISHED);
}

/* ERR_NOTFOUND: another run has finished the duty. */
static struct flow_next finished(struct flow *flow)
{
	struct duty_run *run = flow->owner;

	if (flow->err && flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	run->progressed = true;
	if (run->at.parcel == run->own && duty_is_settled(states_of(run)))
		return flow_end(flow, ERR_NONE);
	return flow_go(flow, READ);
}

static struct flow_next cancelled(struct flow *flow)
{
	((struct duty_run *)flow->owner)->progressed = true;
	return flow_go(flow, READ);
}

static const struct flow_step steps[] = {
	[READ] = { "read the next duty", read_duty, THEN(SEND) },
	[SEND] = { "deliver its messages", send_duty,
		   THEN(FINISH, CANCELLED, READ), TAKES_ERRORS },
	[FINISH] = { "record the results", finish, THEN(FINISHED, READ) },
	[FINISHED] = { "read the result", finished, THEN(READ), TAKES_ERRORS },
	[CANCELLED] = { "go on with the calendar", cancelled, THEN(READ) },
};

static const struct flow_table table = FLOW_TABLE("invitations", steps);

void schedule_job_start(struct duty_run *run, struct node *node,
			flow_done *done)
{
	flow_init(&run->flow, node, node->main, run);
	flow_start(&run->flow, &table, done);
}

void duty_run_fini(struct duty_run *run)
{
	edit_free(&run->edit);
	arena_fini(&run->arena);
	query_fini(&run->query);
}
