/*
 * The commands about objects as bytes (objects_command.h).
 */
#include "cluster/mailgroup/objects/objects_command.h"

#include "cluster/mailgroup/mailgroup_codec.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "store/objects/object_head.h"

static void want(struct codec *codec, bool holds)
{
	if (!holds)
		codec_fail(codec, ERR_INVALID);
}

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
	want(codec, *length > 0 && *offset + *length <= size);
}

static void object_prepare_fields(struct codec *codec,
				  struct mailgroup_object_prepare *command)
{
	codec_var32(codec, &command->rows);
	want(codec, command->rows > 0 && command->rows <= MAILGROUP_ROWS_MAX);
}

static void object_reserve_fields(struct codec *codec,
				  struct mailgroup_object_reserve *command)
{
	object_id_fields(codec, &command->id);
	want(codec, !object_id_is_none(&command->id));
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
	want(codec, repacks != object_id_is_none(&body->from));
	codec_bytes(codec, &body->head, OBJECT_HEAD_MAX);
}

static void object_place_fields(struct codec *codec,
				struct mailgroup_object_place *command)
{
	object_id_fields(codec, &command->id);
	codec_var(codec, &command->size, MAILGROUP_OBJECT_SIZE_MAX);
	MAILGROUP_ARRAY_FIELDS(codec, struct mailgroup_placing, command->bodies,
			       command->count, MAILGROUP_ROWS_MAX,
			       placing_fields);
	want(codec, command->count > 0);
	for (size_t i = 0; i < command->count && !codec->err; i++) {
		const struct mailgroup_placing *body = &command->bodies[i];

		want(codec, body->offset + body->length <= command->size &&
				    !object_id_eq(&body->from, &command->id));
	}
}

static void object_forget_fields(struct codec *codec,
				 struct mailgroup_object_forget *command)
{
	codec_var64(codec, &command->grace_ms);
	codec_var64(codec, &command->first_move);
}

static void object_recall_fields(struct codec *codec,
				 struct mailgroup_object_recall *command)
{
	mailgroup_holders_fields(codec, &command->holders);
	MAILGROUP_ARRAY_FIELDS(codec, struct sha256, command->hashes,
			       command->count, MAILGROUP_ROWS_MAX, codec_hash);
	want(codec, command->count > 0);
}

MAILGROUP_CODEC_DEFINE(object_prepare)
MAILGROUP_CODEC_DEFINE(object_reserve)
MAILGROUP_CODEC_DEFINE(object_place)
MAILGROUP_CODEC_DEFINE(object_forget)
MAILGROUP_CODEC_DEFINE(object_recall)

enum err mailgroup_object_recall_bodies(struct slice body, struct arena *arena,
					void (*each)(void *arg,
						     const struct sha256 *),
					void *arg)
{
	struct mailgroup_object_recall command;
	enum err err = mailgroup_object_recall_decode(body, arena, &command);

	for (size_t i = 0; !err && i < command.count; i++)
		each(arg, &command.hashes[i]);
	return err;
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

MAILGROUP_RESULT_DEFINE(object_place)
MAILGROUP_RESULT_DEFINE(object_forget)
