/*
 * The commands about objects as bytes (objects_command.h).
 */
#include "cluster/mailgroup/objects/objects_command.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "store/objects/object_head.h"

void object_id_fields(struct codec *codec, struct object_id *id)
{
	codec_u64(codec, &id->owner);
	for (size_t i = 0; i < sizeof(id->random); i++)
		codec_u8(codec, &id->random[i]);
}

void object_range_fields(struct codec *codec, uint64_t *offset,
			 uint64_t *length, uint64_t size)
{
	codec_var(codec, offset, MAILGROUP_OBJECT_SIZE_MAX);
	codec_var(codec, length, MAILGROUP_OBJECT_SIZE_MAX);
	codec_want(codec, *length > 0 && *offset + *length <= size);
}

void mailgroup_object_prepare_fields(struct codec *codec,
				     struct mailgroup_object_prepare *command)
{
	codec_var32(codec, &command->rows);
	codec_want(codec,
		   command->rows > 0 && command->rows <= MAILGROUP_ROWS_MAX);
}

/* As its name in the bucket. */
static void show_object(struct codec *codec, const struct object_id *id)
{
	struct buf text = { 0 };

	if (!codec->json)
		return;
	buf_printf(&text, "%016" PRIx64 "/", id->owner);
	hex_encode(slice_of(id->random, sizeof(id->random)), &text);
	json_text(codec->json, "object", buf_slice(&text));
	buf_fini(&text);
}

void mailgroup_object_reserve_fields(struct codec *codec,
				     struct mailgroup_object_reserve *command)
{
	object_id_fields(codec, &command->id);
	show_object(codec, &command->id);
	codec_want(codec, !object_id_is_none(&command->id));
	codec_u64(codec, &command->key);
}

static void placing_fields(struct codec *codec, struct mailgroup_placing *body)
{
	bool repacks = !object_id_is_none(&body->from);

	codec_hash(codec, &body->hash);
	object_range_fields(codec, &body->offset, &body->length,
			    MAILGROUP_OBJECT_SIZE_MAX);
	codec_bool(codec, &repacks);
	if (repacks)
		object_id_fields(codec, &body->from);
	codec_want(codec, repacks != object_id_is_none(&body->from));
	codec_bytes(codec, &body->head, OBJECT_HEAD_MAX);
}

void mailgroup_object_place_fields(struct codec *codec,
				   struct mailgroup_object_place *command)
{
	object_id_fields(codec, &command->id);
	show_object(codec, &command->id);
	codec_var(shown_as(codec, "size"), &command->size,
		  MAILGROUP_OBJECT_SIZE_MAX);
	CODEC_ARRAY(codec, struct mailgroup_placing, command->bodies,
		    command->count, MAILGROUP_ROWS_MAX, placing_fields);
	codec_want(codec, command->count > 0);
	for (size_t i = 0; i < command->count && !codec->err; i++) {
		const struct mailgroup_placing *body = &command->bodies[i];

		codec_want(codec,
			   body->offset + body->length <= command->size &&
				   !object_id_eq(&body->from, &command->id));
	}
	codec_show_number(codec, "bodies", command->count);
}

void mailgroup_object_forget_fields(struct codec *codec,
				    struct mailgroup_object_forget *command)
{
	codec_var64(codec, &command->grace_ms);
	codec_var64(codec, &command->first_move);
}

void mailgroup_object_recall_fields(struct codec *codec,
				    struct mailgroup_object_recall *command)
{
	mailgroup_holders_fields(codec, &command->holders);
	CODEC_ARRAY(codec, struct sha256, command->hashes, command->count,
		    MAILGROUP_ROWS_MAX, codec_hash);
	codec_want(codec, command->count > 0);
	codec_show_number(codec, "bodies", command->count);
}

void mailgroup_object_recall_bodies(
	const struct mailgroup_object_recall *command,
	struct mailgroup_brought *brought)
{
	for (size_t i = 0; i < command->count; i++)
		mailgroup_bring(brought, &command->holders,
				&command->hashes[i]);
}

static void
object_place_result_fields(struct codec *codec,
			   struct mailgroup_object_place_result *result)
{
	codec_var32(codec, &result->placed);
}

static void
object_forget_result_fields(struct codec *codec,
			    struct mailgroup_object_forget_result *result)
{
	codec_var64(codec, &result->forgets);
	codec_bool(codec, &result->more);
	codec_bool(codec, &result->waits_for_move);
}

COMMAND_RESULT_DEFINE(mailgroup_object_place, object_place_result_fields)
COMMAND_RESULT_DEFINE(mailgroup_object_forget, object_forget_result_fields)
