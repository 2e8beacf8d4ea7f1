/*
 * Delivers the ready messages of a duty in batches (job.h): by recipients'
 * group, and one for the outgoing queue. The batches run at the same time.
 */
#include "server/protocols/dav/schedule/deliver.h"
#include "server/protocols/dav/schedule/job.h"

/* ---- mail ---- */

static enum err plan_mail(struct edit *edit, struct edit_item *item)
{
	const struct job *job = ((struct job_batch *)edit->owner)->job;
	struct schedule_progress *progress = &item->change.progress;
	const struct itip_message *message = item->message;
	const struct calendar_request request = { .op = CALENDAR_WRITE_MAIL,
						  .message = *message,
						  .made_s =
							  job->parcel.made_s };
	struct calendar_result mail;

	if (item > edit->items && item[-1].outcome.err == ERR_UNAVAILABLE)
		return ERR_UNAVAILABLE; /* it would overtake that mail */
	mail = edit_interpret(edit, &request, SLICE_NONE, SLICE_NONE);
	if (mail.err == ERR_UNAVAILABLE || mail.err == ERR_CORRUPT)
		return mail.err;
	if (mail.err)
		return ERR_NONEXISTENT_PARENT;
	*progress = job_progress(job, SCHEDULE_MAIL);
	progress->at = item->index;
	progress->mail = (struct outbox_mail){ .kind = OUTBOX_INVITATION,
					       .sender = message->from,
					       .recipient = message->to };
	progress->body.hash = edit_add_body(edit, mail.text);
	progress->body.size = mail.text.len;
	return ERR_NONE;
}

/* ---- the end of a batch ---- */

static void end_batch(struct edit *edit)
{
	struct job_batch *batch = edit->owner;
	struct job *job = batch->job;

	edit_free(&batch->edit);
	if (--job->running == 0)
		flow_resume(&job->flow, ERR_NONE);
}

static enum err plan_settle(struct edit *edit, struct edit_item *item)
{
	const struct job_batch *batch = edit->owner;

	item->change.progress = job_progress(batch->job, SCHEDULE_SETTLE);
	item->change.progress.states = batch->states;
	return ERR_NONE;
}

/* Later changes may reach these recipients while another batch still waits. */
static void settle_early(struct job_batch *batch)
{
	struct job *job = batch->job;

	batch->states = arena_slice(
		&job->arena, slice_of(job->states, job->work.duty.states.len));
	edit_free(&batch->edit);
	batch->edit = job_edit_new(job, 1, plan_settle, batch);
	batch->edit->skips_copies = true;
	(void)edit_add(batch->edit, job->work.duty.sender);
	edit_start(batch->edit, job->flow.node, job->flow.loop, end_batch);
}

static const char *reason_of(const struct edit_item *item)
{
	if (deliver_state(item) == DUTY_NO_USER)
		return "no user with calendars has this address";
	if (deliver_state(item) == DUTY_REFUSED)
		return "the sender may not change the event with this UID";
	if (item->job_has_failed)
		return CALENDAR_FAILED;
	if (item->user.is_disabled)
		return "the recipient is disabled";
	if (item->outcome.err == ERR_OVERQUOTA)
		return "the recipient is over quota";
	return "the recipient's calendars cannot take the event";
}

static bool other_group_is_busy(const struct job_batch *batch)
{
	const struct job *job = batch->job;

	for (size_t i = 0; i < job->batch_count; i++) {
		const struct job_batch *other = &job->batches[i];

		if (other->group != batch->group && other->edit &&
		    other->edit->delivers)
			return true;
	}
	return false;
}

static void delivered(struct edit *edit)
{
	struct job_batch *batch = edit->owner;
	struct job *job = batch->job;
	struct duty_id caused;

	if (batch->group != 0)
		scheduler_note_group(job->scheduler, batch->group,
				     edit->flow.err);
	for (size_t i = 0; i < edit->count; i++) {
		const struct edit_item *item = &edit->items[i];

		job_settle(job, item->index, deliver_state(item),
			   reason_of(item));
		if (edit_added_duty(item, &caused))
			scheduler_run(job->scheduler, edit->group, caused);
	}
	if (edit->delivers && !edit->flow.err && other_group_is_busy(batch))
		settle_early(batch);
	else
		end_batch(edit);
}

/* ---- forming batches ---- */

/* NULL: the message waits for the next round. */
static struct job_batch *batch_for(struct job *job, size_t index, bool by_mail)
{
	struct job_batch wanted = { .job = job,
				    .group = job->groups[index],
				    .is_single = job->singles[index] };
	size_t max = wanted.is_single ? 1 : SCHEDULE_CHANGES_MAX;
	struct job_batch *batch = job->batches;

	for (; batch < job->batches + job->batch_count; batch++) {
		if (batch->group != wanted.group || batch->is_single ||
		    wanted.is_single)
			continue;
		if (batch->edit->count < max)
			return batch;
		if (by_mail) /* a second batch could overtake the first */
			return NULL;
	}
	if (job->batch_count == JOB_BATCHES_MAX ||
	    !scheduler_may_try(job, wanted.group))
		return NULL;
	job->batch_count++;
	*batch = wanted;
	batch->edit = by_mail ? job_edit_new(job, max, plan_mail, batch)
			      : deliver_new(max, &job->parcel.event, batch);
	batch->edit->skips_copies = by_mail;
	batch->edit->share = job->at.user;
	if (!by_mail)
		job_tell_owners(job, batch->edit);
	return batch;
}

static void add_message(struct job *job, size_t index)
{
	const struct parcel_message *message = &job->parcel.messages[index];
	const struct duty *duty = &job->work.duty;
	bool by_mail = message->recipient.id == 0;
	struct job_batch *batch = batch_for(job, index, by_mail);
	struct buf identity = { 0 };
	struct edit_item *item;

	if (!batch)
		return;
	pack_u64(&identity, duty->id.user);
	pack_u64(&identity, duty->nonce);
	pack_u64(&identity, index);
	item = by_mail ? edit_add(batch->edit, duty->sender)
		       : deliver_add(batch->edit, message,
				     buf_slice(&identity));
	item->message = &message->itip;
	item->sender = duty->sender;
	item->index = (uint32_t)index;
	buf_fini(&identity);
}

enum {
	SORT,
	SEND
};

/* Only a hint: each edit reads the directory again, after a read index. */
static enum err find_groups(struct flow *flow, struct store_txn *txn)
{
	struct job *job = flow->owner;

	for (size_t i = 0; i < job->parcel.count; i++) {
		struct calendar_user user = {
			.who = job->parcel.messages[i].recipient
		};

		if (!job->work.ready.data[i] || user.who.id == 0)
			continue;
		job->singles[i] = !calendar_user_load(flow->node->settings, txn,
						      job->parcel.event.kind,
						      &job->arena, &user) ||
				  user.is_room || user.missing.len > 0;
		job->groups[i] = user.group;
	}
	return ERR_NONE;
}

static enum err open_parcel(struct flow *flow)
{
	struct job *job = flow->owner;
	size_t count = job->work.ready.len;

	if (parcel_decode(job->work.parcel, &job->arena, &job->parcel) ||
	    job->parcel.count != count) {
		job->parcel = (struct parcel){ 0 };
		return ERR_NONE;
	}
	job->groups = arena_zalloc(&job->arena, count, sizeof(*job->groups));
	job->singles = arena_zalloc(&job->arena, count, sizeof(*job->singles));
	return flow_read(flow, 0, find_groups);
}

static struct flow_next sort(struct flow *flow)
{
	const struct job *job = flow->owner;

	return flow_on_worker(flow, job->at.user, open_parcel, SEND);
}

static struct flow_next send_batches(struct flow *flow)
{
	struct job *job = flow->owner;

	job->batch_count = 0;
	for (size_t i = 0; i < job->work.ready.len; i++) {
		if (!job->work.ready.data[i])
			continue;
		if (job->parcel.count == 0)
			job_settle(job, i, DUTY_FAILED,
				   "no replica has the message");
		else
			add_message(job, i);
	}
	job->running = job->batch_count;
	for (size_t i = 0; i < job->batch_count; i++)
		edit_start(job->batches[i].edit, flow->node, flow->loop,
			   delivered);
	return job->running ? flow_wait(FLOW_DONE) : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[SORT] = { "find the recipients", sort, THEN(SEND) },
	[SEND] = { "deliver", send_batches, THEN_END, WAITS_LONG },
};

const struct flow_table job_send_table = FLOW_TABLE("invitations", steps);
