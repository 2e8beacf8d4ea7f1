/*
 * SCHEDULE and its result as bytes (schedule_command.h).
 */
#include "cluster/mailgroup/schedule/schedule_command.h"

#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/mailgroup_row.h"

static void receipt_fields(struct codec *codec,
			   struct schedule_receipt *receipt)
{
	codec_var64(codec, &receipt->inbox);
	if (receipt->inbox == 0)
		return;
	codec_hash(codec, &receipt->key);
	receipt->state = (uint8_t)codec_enum(codec, receipt->state,
					     DUTY_DELIVERED, DUTY_FAILED);
	codec_bytes(codec, &receipt->notice, COMMAND_MAX);
}

static void progress_fields(struct codec *codec,
			    struct schedule_progress *progress)
{
	progress->step = codec_enum(codec, progress->step, SCHEDULE_NO_STEP,
				    SCHEDULE_CANCEL);
	if (progress->step == SCHEDULE_NO_STEP)
		return;
	duty_id_fields(codec, &progress->id);
	codec_u64(codec, &progress->nonce);
	duty_states_field(codec, &progress->states);
	codec_var32(codec, &progress->at);
	if (progress->step != SCHEDULE_MAIL)
		return;
	outbox_mail_fields(codec, &progress->mail);
	codec_hash(codec, &progress->body.hash);
	codec_var(codec, &progress->body.size, MAILGROUP_SIZE_MAX);
}

static void change_fields(struct codec *codec, struct schedule_change *change)
{
	codec_bytes(codec, &change->write, COMMAND_MAX);
	codec_bool(codec, &change->deletes);
	codec_bytes(codec, &change->guard.calendars, COMMAND_MAX);
	codec_var64(codec, &change->guard.version);
	receipt_fields(codec, &change->receipt);
	progress_fields(codec, &change->progress);
	codec_bool(codec, &change->adds_duty);
	if (!change->adds_duty)
		return;
	duty_fields(codec, &change->duty);
	codec_var32(codec, &change->per_day);
	codec_var64(codec, &change->calendar);
}

void mailgroup_schedule_fields(struct codec *codec,
			       struct mailgroup_schedule *command)
{
	mailgroup_holders_fields(codec, &command->holders);
	CODEC_ARRAY(codec, struct schedule_change, command->changes,
		    command->count, SCHEDULE_CHANGES_MAX, change_fields);
	codec_show_number(codec, "changes", command->count);
}

static void schedule_result_fields(struct codec *codec,
				   struct mailgroup_schedule_result *result)
{
	result->count = codec_count(codec, result->count, SCHEDULE_CHANGES_MAX);
	for (size_t i = 0; i < result->count; i++) {
		struct schedule_outcome *outcome = &result->outcomes[i];

		outcome->err = codec_enum(codec, outcome->err, 0, UINT8_MAX);
		codec_u8(codec, &outcome->state);
		codec_var32(codec, &outcome->parcel);
		codec_bytes(codec, &outcome->written, COMMAND_RESULT_MAX);
	}
}

COMMAND_RESULT_DEFINE(mailgroup_schedule, schedule_result_fields)

/* The body of a RESOURCE_PUT within the command, if there is one. */
static void bring_put(struct mailgroup_brought *brought,
		      const struct mailgroup_holders *holders,
		      struct slice body)
{
	struct mailgroup_resource_put put;

	if (brought->err || body.len == 0)
		return;
	brought->err =
		mailgroup_resource_put_decode(body, brought->arena, &put);
	if (!brought->err)
		mailgroup_bring(brought, holders, &put.hash);
}

void mailgroup_schedule_bodies(const struct mailgroup_schedule *command,
			       struct mailgroup_brought *brought)
{
	const struct mailgroup_holders *holders = &command->holders;

	for (size_t i = 0; !brought->err && i < command->count; i++) {
		const struct schedule_change *change = &command->changes[i];
		struct mailgroup_resource_delete deletion;

		if (change->adds_duty && change->duty.size > 0)
			mailgroup_bring(brought, holders, &change->duty.hash);
		if (change->progress.step == SCHEDULE_MAIL)
			mailgroup_bring(brought, holders,
					&change->progress.body.hash);
		if (change->deletes)
			brought->err = mailgroup_resource_delete_decode(
				change->write, brought->arena, &deletion);
		else
			bring_put(brought, holders, change->write);
		bring_put(brought, holders, change->receipt.notice);
	}
}
