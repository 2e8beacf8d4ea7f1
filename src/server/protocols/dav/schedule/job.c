/*
 * The flow of a job (job.h), and the SCHEDULE-STATUS that it writes back.
 */
#include "server/protocols/dav/schedule/job.h"

#include "base/fault.h"
#include "base/log_event.h"
#include "node/core/cluster_clock.h"

static const char *const statuses[] = {
	[DUTY_PENDING] = ITIP_PENDING,      [DUTY_DELIVERED] = ITIP_DELIVERED,
	[DUTY_REFUSED] = ITIP_NO_PRIVILEGE, [DUTY_FAILED] = ITIP_FAILED,
	[DUTY_MAILED] = ITIP_SENT,          [DUTY_NO_USER] = ITIP_NO_SUCH_USER,
};

struct edit *job_edit_new(const struct job *job, size_t max, edit_planner *plan,
			  void *owner)
{
	struct edit *edit = edit_new(max, plan, owner);

	edit->event = job->parcel.event;
	edit->share = job->at.user;
	edit->duty_group = job->group;
	return edit;
}

void job_tell_owners(const struct job *job, struct edit *edit)
{
	if (!login_settings_are_external(job->flow.node->settings))
		return;
	for (size_t i = 0; i < job->parcel.count; i++) {
		const struct parcel_message *message = &job->parcel.messages[i];

		address_owners_put(
			&edit->owners, message->itip.to,
			(struct address_owner){ .name = message->recipient.name,
						.id = message->recipient.id });
	}
}

struct schedule_progress job_progress(const struct job *job,
				      enum schedule_step step)
{
	return (struct schedule_progress){ .step = step,
					   .id = job->work.duty.id,
					   .nonce = job->work.duty.nonce };
}

bool job_is_older(const struct job *job, uint64_t ms)
{
	return node_expiry_time_ms(job->flow.node) >=
	       job->work.duty.queued_ms + ms;
}

void job_settle(struct job *job, size_t index, enum duty_state state,
		const char *reason)
{
	bool delivered = state == DUTY_DELIVERED || state == DUTY_MAILED;
	struct log_event event;

	if (state == DUTY_PENDING || state > DUTY_NO_USER)
		return;
	job->states[index] = (uint8_t)state;
	scheduler_count(job->scheduler, delivered);
	if (delivered)
		return;
	log_event_begin(&event, "invitation_failed");
	log_event_text(&event, "user", job->work.duty.sender.name);
	if (index < job->parcel.count)
		log_event_text(&event, "to",
			       job->parcel.messages[index].itip.to);
	log_event_str(&event, "status", statuses[state]);
	log_event_str(&event, "reason", reason);
	log_event_text(&event, "uid", job->parcel.event.uid);
	log_event_write(&event, LOG_LEVEL_WARN);
}

static struct slice states_of(const struct job *job)
{
	return slice_of(job->states, job->work.duty.states.len);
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
	struct job *job = flow->owner;
	struct codec codec;

	if (scheduler_is_stopped(job->scheduler))
		return flow_end(flow, ERR_CANCELLED);
	edit_free(&job->edit);
	arena_clear(&job->arena);
	job->parcel = (struct parcel){ 0 };
	buf_clear(&job->request);
	codec = codec_encoder(&job->request, QUERY_REQUEST_MAX);
	duty_id_fields(&codec, &job->at);
	job->query.handler = &duty_query;
	job->query.group = job->group;
	job->query.user = job->at.user;
	job->query.request = buf_slice(&job->request);
	return query_await(flow, &job->query, SEND);
}

/* Nothing more is ready up to the job's own duty. */
static struct flow_next help_or_end(struct job *job)
{
	if (!job->helps)
		return flow_end(&job->flow, ERR_NONE);
	job->helps = false;
	job->at.parcel = 0;
	return flow_go(&job->flow, READ);
}

static struct flow_next send_duty(struct flow *flow)
{
	struct job *job = flow->owner;
	const struct duty *duty = &job->work.duty;
	enum err err = flow->err;

	if (!err)
		err = duty_work_decode(buf_slice(&job->query.answer),
				       &job->work);
	if (err == ERR_NOTFOUND ||
	    (!err && job->own != 0 && duty->id.parcel > job->own))
		return help_or_end(job);
	if (err)
		return flow_end(flow, err);
	job->at = duty->id;
	if (duty->id.parcel == 0)
		return flow_call(flow, &job_cancel_table, CANCELLED);
	CRASH_POINT("schedule_queued");
	job->states = (uint8_t *)arena_dup(&job->arena, duty->states.data,
					   duty->states.len);
	return flow_call(flow, &job_send_table, FINISH);
}

/* A copy that cannot take the statuses stays as it is. */
static enum err plan_finish(struct edit *edit, struct edit_item *item)
{
	const struct job *job = edit->owner;
	const struct calendar_request request = { .op = CALENDAR_SET_STATUS };
	struct mailgroup_resource_put put = edit_replacement(item);
	struct calendar_result result;
	struct buf list = { 0 };
	enum err err;

	item->change.progress = job_progress(job, SCHEDULE_FINISH);
	item->change.progress.states = states_of(job);
	if (put.record.schedule_tag == 0 || item->copy.text.len == 0)
		return ERR_NONE;
	for (size_t i = 0; i < job->parcel.count; i++) {
		if (job->states[i] == DUTY_PENDING)
			continue;
		pack_bytes(&list, job->parcel.messages[i].itip.to);
		pack_bytes(&list, slice_str(statuses[job->states[i]]));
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
	struct job *job = flow->owner;
	bool is_stuck = slice_eq(states_of(job), job->work.duty.states) &&
			!duty_is_settled(states_of(job));
	struct edit_item *item;

	if (is_stuck &&
	    !job_is_older(job, TUNED(duty_lifetime_ms, DUTY_LIFETIME_MS))) {
		job->at.parcel++;
		return flow_go(flow, READ);
	}
	for (size_t i = 0; is_stuck && i < job->work.ready.len; i++)
		if (job->work.ready.data[i])
			job_settle(job, i, DUTY_FAILED,
				   "it could not be delivered for 7 days");
	CRASH_POINT("schedule_delivered");
	job->edit = job_edit_new(job, 1, plan_finish, job);
	job->edit->skips_copies =
		job->parcel.count == 0 || job->parcel.messages->itip.refresh;
	item = edit_add(job->edit, job->work.duty.sender);
	if (!job->edit->skips_copies) {
		item->message = &job->parcel.messages->itip;
		item->sender = item->who;
		job_tell_owners(job, job->edit);
	}
	return edit_await(flow, job->edit, FINISHED);
}

/* ERR_NOTFOUND: another job has finished the duty. */
static struct flow_next finished(struct flow *flow)
{
	struct job *job = flow->owner;

	if (flow->err && flow->err != ERR_NOTFOUND)
		return flow_end(flow, flow->err);
	job->progressed = true;
	if (job->at.parcel == job->own && duty_is_settled(states_of(job)))
		return flow_end(flow, ERR_NONE);
	return flow_go(flow, READ);
}

static struct flow_next cancelled(struct flow *flow)
{
	((struct job *)flow->owner)->progressed = true;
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

void schedule_job_start(struct job *job, struct node *node, flow_done *done)
{
	flow_init(&job->flow, node, node->main, job);
	flow_start(&job->flow, &table, done);
}

void job_fini(struct job *job)
{
	edit_free(&job->edit);
	arena_fini(&job->arena);
	buf_fini(&job->query.answer);
	buf_fini(&job->request);
}
