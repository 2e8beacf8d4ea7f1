/*
 * STORES: its bytes, and its apply (mailgroup_stores.h).
 */
#include "cluster/mailgroup/mailgroup_stores.h"

#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_codec.h"

/* Upper bounds in a result: of one UID, and of the rest of one STORE. */
#define RESULT_UID_BYTES 10
#define RESULT_STORE_BYTES 32

_Static_assert((MAILGROUP_ROWS_MAX * RESULT_UID_BYTES) +
			       (MAILGROUP_STORES_MAX * RESULT_STORE_BYTES) <
		       COMMAND_RESULT_MAX,
	       "every result fits");

/* ---- bytes ---- */

static void list_fields(struct codec *codec, struct slice *items, size_t *count)
{
	uint64_t length = *count;

	codec_var(codec, &length, MAILGROUP_STORES_MAX);
	if (length == 0)
		codec_fail(codec, ERR_INVALID);
	*count = codec->err ? 0 : (size_t)length;
	for (size_t i = 0; i < *count; i++)
		codec_bytes(codec, &items[i], COMMAND_MAX);
}

static void stores_fields(struct codec *codec, struct mailgroup_stores *command)
{
	struct arena arena = { 0 };
	uint64_t rows = 0;

	list_fields(codec, command->bodies, &command->count);
	for (size_t i = 0; i < command->count && !codec->err; i++) {
		struct mailgroup_store store;

		codec_fail(codec, mailgroup_store_decode(command->bodies[i],
							 &arena, &store));
		rows += uidset_size(&store.uids);
		uidset_fini(&store.uids);
	}
	if (rows > MAILGROUP_ROWS_MAX)
		codec_fail(codec, ERR_LIMIT);
	arena_fini(&arena);
}

static void stores_result_fields(struct codec *codec,
				 struct mailgroup_stores_result *result)
{
	list_fields(codec, result->payloads, &result->count);
}

MAILGROUP_CODEC_DEFINE(stores)
MAILGROUP_RESULT_DEFINE(stores)

enum err mailgroup_stores_check(struct slice body, struct arena *arena,
				struct command_holders *none unused_arg)
{
	struct mailgroup_stores command;

	return mailgroup_stores_decode(body, arena, &command);
}

/* ---- apply ---- */

static enum err apply_one(const struct mailgroup_apply *a, struct slice body,
			  struct mailgroup_stores_result *results)
{
	struct command_result result = { .refusal = ERR_NONE };
	struct command command = *a->command;
	struct mailgroup_apply one = *a;

	command.kind = MAILGROUP_STORE;
	command.body = body;
	one.command = &command;
	one.result = &result;
	mailgroup_apply_store(&one);
	if (!result.refusal)
		results->payloads[results->count++] =
			arena_slice(a->arena, buf_slice(&result.payload));
	buf_fini(&result.payload);
	return result.refusal;
}

void mailgroup_apply_stores(struct mailgroup_apply *a)
{
	struct mailgroup_stores_result results = { .count = 0 };
	struct mailgroup_stores command;
	enum err err =
		mailgroup_stores_decode(a->command->body, a->arena, &command);

	for (size_t i = 0; !err && i < command.count; i++)
		err = apply_one(a, command.bodies[i], &results);
	if (results.count == 0)
		mailgroup_refuse(a, err);
	else
		mailgroup_stores_result_encode(&results, &a->result->payload);
}
