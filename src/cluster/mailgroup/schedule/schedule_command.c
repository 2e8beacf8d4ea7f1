/*
 * SCHEDULE and its result as bytes (schedule_command.h).
 */
#include "cluster/mailgroup/schedule/schedule_command.h"

#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/mailgroup_row.h"

typedef void body_visit(void *arg, const struct sha256 *hash);

static void receipt_fields(struct codec *codec,
			   struct schedule_receipt *receipt)
{
	unsigned state = receipt->state;

	codec_var64(codec, &receipt->inbox);
	if (receipt->inbox == 0)
		return;
	codec_hash(codec, &receipt->key);
	codec_choice(codec, &state, DUTY_DELIVERED, DUTY_FAILED);
	receipt->state = (uint8_t)state;
	codec_bytes(codec, &receipt->notice, COMMAND_MAX);
}

static void progress_fields(struct codec *codec,
			    struct schedule_progress *progress)
{
	unsigned step = progress->step;

	codec_choice(codec, &step, SCHEDULE_NO_STEP, SCHEDULE_CANCEL);
	progress->step = (enum schedule_step)step;
	if (step == SCHEDULE_NO_STEP)
		return;
	duty_id_fields(codec, &progress->id);
	codec_u64(codec, &progress->nonce);
	duty_states_field(codec, &progress->states);
	codec_var32(codec, &progress->at);
	if (step != SCHEDULE_MAIL)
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

static void schedule_fields(struct codec *codec,
			    struct mailgroup_schedule *command)
{
	mailgroup_holders_fields(codec, &command->holders);
	MAILGROUP_ARRAY_FIELDS(codec, struct schedule_change, command->changes,
			       command->count, SCHEDULE_CHANGES_MAX,
			       change_fields);
}

static void schedule_result_fields(struct codec *codec,
				   struct mailgroup_schedule_result *result)
{
	uint64_t count = result->count;

	codec_var(codec, &count, SCHEDULE_CHANGES_MAX);
	result->count = codec->err ? 0 : (size_t)count;
	for (size_t i = 0; i < result->count; i++) {
		struct schedule_outcome *outcome = &result->outcomes[i];
		uint8_t err = (uint8_t)outcome->err;

		codec_u8(codec, &err);
		outcome->err = (enum err)err;
		codec_u8(codec, &outcome->state);
		codec_var32(codec, &outcome->parcel);
		codec_bytes(codec, &outcome->written, COMMAND_RESULT_MAX);
	}
}

MAILGROUP_CODEC_DEFINE(schedule)
MAILGROUP_RESULT_DEFINE(schedule)

static enum err change_bodies(const struct schedule_change *change,
			      struct arena *arena, body_visit *each, void *arg)
{
	struct mailgroup_resource_delete deletion;
	enum err err = ERR_NONE;

	if (change->adds_duty && change->duty.size > 0)
		each(arg, &change->duty.hash);
	if (change->progress.step == SCHEDULE_MAIL)
		each(arg, &change->progress.body.hash);
	if (change->deletes)
		err = mailgroup_resource_delete_decode(change->write, arena,
						       &deletion);
	else if (change->write.len > 0)
		err = mailgroup_resource_put_bodies(change->write, arena, each,
						    arg);
	if (err || change->receipt.notice.len == 0)
		return err;
	return mailgroup_resource_put_bodies(change->receipt.notice, arena,
					     each, arg);
}

enum err mailgroup_schedule_bodies(struct slice body, struct arena *arena,
				   body_visit *each, void *arg)
{
	struct mailgroup_schedule command;
	enum err err = mailgroup_schedule_decode(body, arena, &command);

	for (size_t i = 0; !err && i < command.count; i++)
		err = change_bodies(&command.changes[i], arena, each, arg);
	return err;
}

static void note_body(void *has_bodies, const struct sha256 *hash unused_arg)
{
	*(bool *)has_bodies = true;
}

enum err schedule_check(struct slice body, struct arena *arena,
			struct command_holders *holders_r)
{
	struct mailgroup_schedule command;
	bool has_bodies = false;
	enum err err = mailgroup_schedule_decode(body, arena, &command);

	if (!err)
		err = mailgroup_schedule_bodies(body, arena, note_body,
						&has_bodies);
	if (!err && has_bodies)
		mailgroup_give_holders(&command.holders, holders_r);
	return err;
}
