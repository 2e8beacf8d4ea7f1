/*
 * The results of a mail group's commands as bytes. One function describes both
 * directions of each layout (codec.h).
 */
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "cluster/mailgroup/mailgroup_codec.h"

static void any_uids(struct codec *codec, struct uidset *uids)
{
	codec_uids_any(codec, uids, MAILGROUP_ROWS_MAX);
}

static void append_result_fields(struct codec *codec,
				 struct mailgroup_append_result *result)
{
	codec_var32(codec, &result->first_uid);
	codec_var32(codec, &result->count);
	codec_var64(codec, &result->modseq);
}

/* ERR_NONE and refusals are small numbers (base/err.h). */
static void delivered_fields(struct codec *codec,
			     struct mailgroup_delivered *delivered)
{
	delivered->err = codec_enum(codec, delivered->err, 0, UINT8_MAX);
	codec_var32(codec, &delivered->uid);
	codec_bool(codec, &delivered->duplicate);
}

static void deliver_result_fields(struct codec *codec,
				  struct mailgroup_deliver_result *result)
{
	result->count =
		codec_count(codec, result->count, MAILGROUP_TARGETS_MAX);
	for (size_t i = 0; i < result->count; i++)
		delivered_fields(codec, &result->deliveries[i]);
}

static void store_result_fields(struct codec *codec,
				struct mailgroup_store_result *result)
{
	codec_var64(codec, &result->modseq);
	any_uids(codec, &result->modified);
	any_uids(codec, &result->missing);
}

static void expunge_result_fields(struct codec *codec,
				  struct mailgroup_expunge_result *result)
{
	codec_var64(codec, &result->modseq);
	any_uids(codec, &result->expunged);
}

static void copy_result_fields(struct codec *codec,
			       struct mailgroup_copy_result *result)
{
	codec_var32(codec, &result->first_uid);
	codec_var64(codec, &result->modseq);
	codec_var64(codec, &result->source_modseq);
	any_uids(codec, &result->copied);
}

static void copy_stage_result_fields(struct codec *codec,
				     struct mailgroup_copy_stage_result *result)
{
	codec_var32(codec, &result->first_uid);
	codec_var32(codec, &result->staged);
	any_uids(codec, &result->copied);
}

static void more_result_fields(struct codec *codec,
			       struct mailgroup_more_result *result)
{
	codec_bool(codec, &result->more);
}

static void claim_result_fields(struct codec *codec,
				struct mailgroup_claim_result *result)
{
	codec_var32(codec, &result->slot);
	codec_var64(codec, &result->turn);
	codec_bool(codec, &result->ended);
	codec_var32(codec, &result->first_uid);
	codec_var64(codec, &result->source_modseq);
	codec_var32(codec, &result->last);
	any_uids(codec, &result->uids);
}

static void adopt_result_fields(struct codec *codec,
				struct mailgroup_adopt_result *result)
{
	codec_var32(codec, &result->exists);
	codec_var64(codec, &result->size);
	codec_var32(codec, &result->uidnext);
	codec_var64(codec, &result->highestmodseq);
	codec_bool(codec, &result->used);
	codec_var32(codec, &result->changed);
	codec_bool(codec, &result->more);
	any_uids(codec, &result->missing);
}

COMMAND_RESULT_DEFINE(mailgroup_append, append_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_deliver, deliver_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_store, store_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_expunge, expunge_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_copy, copy_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_copy_stage, copy_stage_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_more, more_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_claim, claim_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_adopt, adopt_result_fields)
