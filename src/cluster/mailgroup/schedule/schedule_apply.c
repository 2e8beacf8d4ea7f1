/*
 * Applies SCHEDULE (schedule_command.h). A change first checks its other parts,
 * and then runs its write, which either refuses or writes. Nothing after that
 * can refuse.
 */
#include "base/fault.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_record.h"
#include "cluster/mailgroup/resource/resource_index.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "cluster/mailgroup/schedule/schedule_command.h"

uint64_t schedule_version(struct store_txn *txn, struct slice calendars)
{
	struct unpack in = unpack_of(calendars);
	uint64_t sum = 0;

	while (in.rest.len > 0 && unpack_ok(&in))
		sum += resource_history_get(txn, unpack_var(&in, UINT64_MAX))
			       .newest;
	return sum;
}

/* Applies a RESOURCE_PUT or RESOURCE_DELETE as a part of this command. */
static enum err apply_within(struct mailgroup_apply *a, struct slice body,
			     bool deletes, struct slice *result_r)
{
	uint16_t kind =
		deletes ? MAILGROUP_RESOURCE_DELETE : MAILGROUP_RESOURCE_PUT;
	struct command_result result = { 0 };
	enum err err = mailgroup_apply_within(a, kind, body, &result);

	*result_r = arena_slice(a->arena, buf_slice(&result.payload));
	buf_fini(&result.payload);
	return err;
}

/* ---- the recipient's inbox ---- */

/* A receipt is a record whose key begins with the state. */
static struct mailgroup_record record_of(const struct mailgroup_apply *a,
					 const struct schedule_receipt *receipt,
					 uint8_t state)
{
	struct mailgroup_record record = {
		.kind = MAILGROUP_RECORD_RETRY,
		.key = receipt->key,
		.expires_ms = a->command->proposed_at_ms + SCHEDULE_RECEIPT_MS,
	};

	record.key.octets[0] = state;
	return record;
}

/* Leaves `state_r` alone if the message is new. */
static enum err find_receipt(struct mailgroup_apply *a,
			     const struct schedule_receipt *receipt,
			     uint8_t *state_r)
{
	struct mailgroup_box inbox;
	enum err err = mailgroup_box_open(&inbox, a, receipt->inbox, 0);

	for (unsigned state = DUTY_DELIVERED; !err && state <= DUTY_FAILED;
	     state++) {
		struct mailgroup_record record =
			record_of(a, receipt, (uint8_t)state);

		if (mailgroup_record_exists(a->txn, receipt->inbox, record.kind,
					    &record.key, 0))
			*state_r = (uint8_t)state;
	}
	return err;
}

/* Each deletion needs a MODSEQ of its own, so the box is opened for each. */
static bool drop_oldest_notice(struct mailgroup_apply *a, uint64_t mailbox)
{
	struct uidset uids = { 0 };
	struct mailgroup_box inbox;
	struct mailgroup_walk walk;
	struct mailgroup_row row;
	struct resource oldest;
	bool found;

	mailgroup_box_open_sealed(&inbox, a, mailbox, 0);
	if ((inbox.row.exists <= SCHEDULE_INBOX_MAX &&
	     inbox.row.size <= SCHEDULE_INBOX_BYTES_MAX) ||
	    inbox.row.exists == 1 || mailgroup_box_may_change(&inbox))
		return false;
	mailgroup_walk_begin(&walk, a->txn, mailbox, 0, 1, UINT32_MAX,
			     MAILGROUP_FIXED);
	found = mailgroup_walk_next(&walk, &row);
	mailgroup_walk_end(&walk);
	if (!found || !resource_get(a->txn, mailbox, row.uid, &oldest))
		return false;
	if (oldest.record.kind == RESOURCE_MEETING_KIND)
		oldest.record.name = SLICE_NONE; /* no client has seen it */
	uidset_add(&uids, row.uid, row.uid);
	mailgroup_box_expunge_named(&inbox, &uids,
				    arena_slice(a->arena, oldest.record.name));
	mailgroup_box_close(&inbox);
	uidset_fini(&uids);
	return true;
}

/* The calendar has the change, so a notice without room is left out. */
static void write_receipt(struct mailgroup_apply *a,
			  const struct schedule_receipt *receipt, uint8_t state)
{
	struct mailgroup_record record = record_of(a, receipt, state);
	struct slice result;

	mailgroup_record_put(a, receipt->inbox, &record);
	if (state != DUTY_DELIVERED || receipt->notice.len == 0 ||
	    MUTANT("notice_lost") ||
	    apply_within(a, receipt->notice, false, &result))
		return;
	while (drop_oldest_notice(a, receipt->inbox))
		continue;
}

/* ---- the sender's duties ---- */

/* Sets `state_r` for a mail that is no longer pending. */
static enum err check_progress(struct mailgroup_apply *a,
			       const struct schedule_progress *progress,
			       uint8_t *state_r)
{
	const struct mailgroup_usage mail = { progress->body.size, 1 };
	struct duty duty;

	if (!duty_find(a->txn, progress->id, &duty) ||
	    duty.nonce != progress->nonce)
		return ERR_NOTFOUND;
	if (progress->step == SCHEDULE_CANCEL)
		return progress->at > duty.cancelled ? ERR_NONE : ERR_STALE;
	if (progress->step != SCHEDULE_MAIL)
		return progress->states.len == duty.states.len ? ERR_NONE
							       : ERR_INVALID;
	if (progress->at >= duty.states.len)
		return ERR_INVALID;
	*state_r = duty.states.data[progress->at];
	if (*state_r == DUTY_PENDING &&
	    !outbox_has_room(a, duty.id.user, OUTBOX_INVITATION, &mail))
		return ERR_BUSY;
	return ERR_NONE;
}

static void write_progress(struct mailgroup_apply *a,
			   const struct schedule_progress *progress)
{
	struct outbox_entry entry = { .mail = progress->mail,
				      .has_copy = true };
	struct duty duty;
	uint8_t *states;

	if (!row_want(a->txn, duty_find(a->txn, progress->id, &duty)))
		return;
	entry.owner = duty.sender;
	entry.owner.name = arena_slice(a->arena, duty.sender.name);
	states = (uint8_t *)arena_dup(a->arena, duty.states.data,
				      duty.states.len);
	duty.states.data = states;
	if (progress->step == SCHEDULE_CANCEL)
		duty.cancelled = progress->at;
	else if (progress->step == SCHEDULE_MAIL)
		states[progress->at] = DUTY_MAILED;
	else
		duty_states_merge(states, progress->states);
	if (progress->step == SCHEDULE_FINISH && duty_is_settled(duty.states))
		duty_remove(a, &duty);
	else
		duty_put(a, &duty);
	if (progress->step == SCHEDULE_MAIL)
		(void)outbox_add(a, &entry, &progress->body);
}

static enum err check_new_duty(struct mailgroup_apply *a,
			       const struct schedule_change *change)
{
	struct mailgroup_sealed sealed;

	if (change->calendar != 0) {
		if (mailgroup_marker_get(a->txn, change->calendar).state !=
		    MAILGROUP_MARKER_NONE)
			return ERR_MOVED;
		if (mailgroup_sealed_get(a->txn, change->calendar, &sealed))
			return ERR_GONE;
	}
	return duty_may_add(a, &change->duty, change->per_day);
}

/* ---- the command ---- */

/* Sets `state_r` if the change was made before. */
static enum err check_change(struct mailgroup_apply *a,
			     const struct schedule_change *change,
			     uint8_t *state_r)
{
	enum err err = ERR_NONE;

	if (change->receipt.inbox != 0 && !MUTANT("invitation_repeated"))
		err = find_receipt(a, &change->receipt, state_r);
	if (!err && change->progress.step != SCHEDULE_NO_STEP)
		err = check_progress(a, &change->progress, state_r);
	if (err || *state_r != DUTY_PENDING)
		return err;
	if (schedule_version(a->txn, change->guard.calendars) !=
	    change->guard.version)
		return ERR_STALE;
	return change->adds_duty ? check_new_duty(a, change) : ERR_NONE;
}

static enum err apply_change(struct mailgroup_apply *a,
			     const struct schedule_change *change,
			     struct schedule_outcome *outcome)
{
	enum err err = check_change(a, change, &outcome->state);

	if (err || outcome->state != DUTY_PENDING)
		return err;
	if (change->write.len > 0)
		err = apply_within(a, change->write, change->deletes,
				   &outcome->written);
	if (change->receipt.inbox != 0 &&
	    (!err || err == ERR_OVERQUOTA || err == ERR_HELD)) {
		outcome->state = err ? DUTY_FAILED : change->receipt.state;
		write_receipt(a, &change->receipt, outcome->state);
	}
	if (err)
		return err;
	if (change->progress.step != SCHEDULE_NO_STEP)
		write_progress(a, &change->progress);
	if (change->progress.step == SCHEDULE_MAIL)
		outcome->state = DUTY_MAILED;
	if (change->adds_duty)
		outcome->parcel = duty_add(a, change->duty, change->per_day);
	return ERR_NONE;
}

enum err mailgroup_apply_schedule(struct mailgroup_apply *a,
				  struct mailgroup_schedule *command)
{
	struct mailgroup_schedule_result result = { .count = command->count };

	for (size_t i = 0; i < command->count; i++)
		result.outcomes[i].err = apply_change(a, &command->changes[i],
						      &result.outcomes[i]);
	mailgroup_schedule_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}
