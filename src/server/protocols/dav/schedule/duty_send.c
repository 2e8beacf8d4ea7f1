/*
 * Delivers the ready messages of a duty in batches (duty_run.h): by recipients'
 * group, and one for the outgoing queue. The batches run at the same time.
 */
#include "server/protocols/dav/schedule/deliver.h"
#include "server/protocols/dav/schedule/duty_run.h"

/* ---- mail ---- */

static enum err plan_mail(struct edit *edit, struct edit_item *item)
{
	const struct duty_run *run = ((struct duty_batch *)edit->owner)->run;
	struct schedule_progress *progress = &item->change.progress;
	const struct itip_message *message = item->message;
	const struct calendar_request request = { .op = CALENDAR_WRITE_MAIL,
						  .message = *message,
						  .made_s =
							  run->parcel.made_s };
	struct calendar_result mail;

	if (item > edit->items && item[-1].outcome.err == ERR_UNAVAILABLE)
		return ERR_UNAVAILABLE; /* it would overtake that mail */
	mail = edit_interpret(edit, &request, SLICE_NONE, SLICE_NONE);
	if (mail.err == ERR_UNAVAILABLE || mail.err == ERR_CORRUPT)
		return mail.err;
	if (mail.err)
		return ERR_NONEXISTENT_PARENT;
	*progress = duty_run_progress(run, SCHEDULE_MAIL);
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
	struct duty_batch *batch = edit->owner;
	struct duty_run *run = batch->run;

	edit_free(&batch->edit);
	if (--run->running == 0)
		flow_resume(&run->flow, ERR_NONE);
}

static enum err plan_settle(struct edit *edit, struct edit_item *item)
{
	const struct duty_batch *batch = edit->owner;

	item->change.progress = duty_run_progress(batch->run, SCHEDULE_SETTLE);
	item->change.progress.states = batch->states;
	return ERR_NONE;
}

/* Later changes may reach these recipients while another batch still waits. */
static void settle_early(struct duty_batch *batch)
{
	struct duty_run *run = batch->run;

	batch->states = arena_slice(
		&run->arena, slice_of(run->states, run->work.duty.states.len));
	edit_free(&batch->edit);
	batch->edit = duty_run_edit_new(run, 1, plan_settle, batch);
	batch->edit->skips_copies = true;
	(void)edit_add(batch->edit, run->work.duty.sender);
	edit_start(batch->edit, run->flow.node, run->flow.loop, end_batch);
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

static bool other_group_is_busy(const struct duty_batch *batch)
{
	const struct duty_run *run = batch->run;

	for (size_t i = 0; i < run->batch_count; i++) {
		const struct duty_batch *other = &run->batches[i];

		if (other->group != batch->group && other->edit &&
		    other->edit->delivers)
			return true;
	}
	return false;
}

static void delivered(struct edit *edit)
{
	struct duty_batch *batch = edit->owner;
	struct duty_run *run = batch->run;
	struct duty_id caused;

	if (batch->group != 0)
		scheduler_note_group(run->scheduler, batch->group,
				     edit->flow.err);
	for (size_t i = 0; i < edit->count; i++) {
		const struct edit_item *item = &edit->items[i];

		duty_run_settle(run, item->index, deliver_state(item),
				reason_of(item));
		if (edit_added_duty(item, &caused))
			scheduler_run(run->scheduler, edit->group, caused);
	}
	if (edit->delivers && !edit->flow.err && other_group_is_busy(batch))
		settle_early(batch);
	else
		end_batch(edit);
}

/* ---- forming batches ---- */

/* NULL: the message waits for the next round. */
static struct duty_batch *batch_for(struct duty_run *run, size_t index,
				    bool by_mail)
{
	struct duty_batch wanted = { .run = run,
				     .group = run->groups[index],
				     .is_single = run->singles[index] };
	size_t max = wanted.is_single ? 1 : SCHEDULE_CHANGES_MAX;
	struct duty_batch *batch = run->batches;

	for (; batch < run->batches + run->batch_count; batch++) {
		if (batch->group != wanted.group || batch->is_single ||
		    wanted.is_single)
			continue;
		if (batch->edit->count < max)
			return batch;
		if (by_mail) /* a second batch could overtake the first */
			return NULL;
	}
	if (run->batch_count == DUTY_BATCHES_MAX ||
	    !scheduler_may_try(run, wanted.group))
		return NULL;
	run->batch_count++;
	*batch = wanted;
	batch->edit = by_mail ? duty_run_edit_new(run, max, plan_mail, batch)
			      : deliver_new(max, &run->parcel.event, batch);
	batch->edit->skips_copies = by_mail;
	batch->edit->share = run->at.user;
	if (!by_mail)
		duty_run_tell_owners(run, batch->edit);
	return batch;
}

static void add_message(struct duty_run *run, size_t index)
{
	const struct parcel_message *message = &run->parcel.messages[index];
	const struct duty *duty = &run->work.duty;
	bool by_mail = message->recipient.id == 0;
	struct duty_batch *batch = batch_for(run, index, by_mail);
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
	struct duty_run *run = flow->owner;

	for (size_t i = 0; i < run->parcel.count; i++) {
		struct calendar_user user = {
			.who = run->parcel.messages[i].recipient
		};

		if (!run->work.ready.data[i] || user.who.id == 0)
			continue;
		run->singles[i] = !calendar_user_load(flow->node->settings, txn,
						      run->parcel.event.kind,
						      &run->arena, &user) ||
				  user.is_room || user.missing.len > 0;
		run->groups[i] = user.group;
	}
	return ERR_NONE;
}

static enum err open_parcel(struct flow *flow)
{
	struct duty_run *run = flow->owner;
	size_t count = run->work.ready.len;

	if (parcel_decode(run->work.parcel, &run->arena, &run->parcel) ||
	    run->parcel.count != count) {
		run->parcel = (struct parcel){ 0 };
		return ERR_NONE;
	}
	run->groups = arena_zalloc(&run->arena, count, sizeof(*run->groups));
	run->singles = arena_zalloc(&run->arena, count, sizeof(*run->singles));
	return flow_read(flow, 0, find_groups);
}

static struct flow_next sort(struct flow *flow)
{
	const struct duty_run *run = flow->owner;

	return flow_on_worker(flow, run->at.user, open_parcel, SEND);
}

static struct flow_next send_batches(struct flow *flow)
{
	struct duty_run *run = flow->owner;

	run->batch_count = 0;
	for (size_t i = 0; i < run->work.ready.len; i++) {
		if (!run->work.ready.data[i])
			continue;
		if (run->parcel.count == 0)
			duty_run_settle(run, i, DUTY_FAILED,
					"no replica has the message");
		else
			add_message(run, i);
	}
	run->running = run->batch_count;
	for (size_t i = 0; i < run->batch_count; i++)
		edit_start(run->batches[i].edit, flow->node, flow->loop,
			   delivered);
	return run->running ? flow_wait(FLOW_DONE) : flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[SORT] = { "find the recipients", sort, THEN(SEND) },
	[SEND] = { "deliver", send_batches, THEN_END, WAITS_LONG },
};

const struct flow_table duty_send_table = FLOW_TABLE("invitations", steps);
