/*
 * STORES: its bytes, and its apply (mailgroup_stores.h).
 */
#include "cluster/mailgroup/mailgroup_stores.h"

#include "cluster/mailgroup/mailgroup_apply.h"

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
	*count = codec_count(codec, *count, MAILGROUP_STORES_MAX);
	codec_want(codec, *count > 0);
	for (size_t i = 0; i < *count; i++)
		codec_bytes(codec, &items[i], COMMAND_MAX);
}

void mailgroup_stores_fields(struct codec *codec,
			     struct mailgroup_stores *command)
{
	struct arena arena = { 0 };
	uint64_t rows = 0;

	list_fields(codec, command->bodies, &command->count);
	if (codec->json)
		json_array_begin(codec->json, "stores");
	for (size_t i = 0; i < command->count && !codec->err; i++) {
		struct mailgroup_store store;

		codec_fail(codec, mailgroup_store_decode(command->bodies[i],
							 &arena, &store));
		rows += uidset_size(&store.uids);
		if (codec->json) {
			json_object_begin(codec->json, NULL);
			mailgroup_store_fields(codec, &store);
			json_object_end(codec->json);
		}
	}
	if (codec->json)
		json_array_end(codec->json);
	if (rows > MAILGROUP_ROWS_MAX)
		codec_fail(codec, ERR_LIMIT);
	arena_fini(&arena);
}

static void stores_result_fields(struct codec *codec,
				 struct mailgroup_stores_result *result)
{
	list_fields(codec, result->payloads, &result->count);
}

COMMAND_RESULT_DEFINE(mailgroup_stores, stores_result_fields)

/* ---- apply ---- */

static enum err apply_one(const struct mailgroup_apply *a, struct slice body,
			  struct mailgroup_stores_result *results)
{
	struct command_result result = { .refusal = ERR_NONE };

	if (!mailgroup_apply_within(a, MAILGROUP_STORE, body, &result))
		results->payloads[results->count++] =
			arena_slice(a->arena, buf_slice(&result.payload));
	buf_fini(&result.payload);
	return result.refusal;
}

enum err mailgroup_apply_stores(struct mailgroup_apply *a,
				struct mailgroup_stores *command)
{
	struct mailgroup_stores_result results = { .count = 0 };
	enum err err = ERR_NONE;

	for (size_t i = 0; !err && i < command->count; i++)
		err = apply_one(a, command->bodies[i], &results);
	if (results.count == 0)
		return err;
	mailgroup_stores_result_encode(&results, &a->result->payload);
	return ERR_NONE;
}
