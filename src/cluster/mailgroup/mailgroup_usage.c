/*
 * USAGE: its encoding, its result, and its apply (mailgroup_usage.h).
 */
#include "cluster/mailgroup/mailgroup_usage.h"

#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_apply.h"

static enum err command_fields(struct codec *codec,
			       struct mailgroup_read_usage *command)
{
	void *array = NULL;
	size_t count =
		codec_array(codec, &command->count, MAILGROUP_USAGE_ROOTS_MAX,
			    sizeof(uint64_t), &array);
	uint64_t *decoded = array;

	for (size_t i = 0; i < count; i++) {
		uint64_t root = codec_decodes(codec) ? 0 : command->roots[i];

		codec_var64(codec, &root);
		if (decoded)
			decoded[i] = root;
	}
	if (codec_decodes(codec))
		command->roots = decoded;
	return codec_end(codec);
}

enum err mailgroup_read_usage_encode(const struct mailgroup_read_usage *command,
				     struct buf *out)
{
	struct mailgroup_read_usage fields = *command;
	struct codec codec = codec_encoder(out, COMMAND_MAX);

	return command_fields(&codec, &fields);
}

enum err mailgroup_read_usage_decode(struct slice body, struct arena *arena,
				     struct mailgroup_read_usage *command_r)
{
	struct codec codec = codec_decoder(body, arena);

	*command_r = (struct mailgroup_read_usage){ 0 };
	return command_fields(&codec, command_r);
}

static void usage_fields(struct codec *codec, struct mailgroup_usage *usage)
{
	codec_var64(codec, &usage->octets);
	codec_var64(codec, &usage->messages);
}

enum err mailgroup_read_usage_result(struct slice payload,
				     struct mailgroup_usage *usages_r,
				     size_t count)
{
	struct codec codec = codec_decoder(payload, NULL);

	for (size_t i = 0; i < count; i++)
		usage_fields(&codec, &usages_r[i]);
	return codec_end(&codec);
}

void mailgroup_apply_read_usage(struct mailgroup_apply *a)
{
	struct mailgroup_read_usage command;
	struct codec codec;
	enum err err = mailgroup_read_usage_decode(a->command->body, a->arena,
						   &command);

	if (err) {
		mailgroup_refuse(a, err);
		return;
	}
	codec = codec_encoder(&a->result->payload, COMMAND_RESULT_MAX);
	for (size_t i = 0; i < command.count; i++) {
		struct mailgroup_usage usage;

		mailgroup_usage_get(a->txn, command.roots[i], &usage);
		usage_fields(&codec, &usage);
	}
	err = codec_end(&codec);
	MUST(!err);
}

enum err mailgroup_usage_check(const struct mailgroup_target *target,
			       struct mailgroup_usage usage)
{
	if (target->quota_octets > 0 && usage.octets > target->quota_octets)
		return ERR_OVERQUOTA;
	if (target->quota_messages > 0 &&
	    usage.messages + MUTANT("full_too_early") > target->quota_messages)
		return ERR_OVERQUOTA;
	return ERR_NONE;
}

uint64_t mailgroup_usage_total(struct store_txn *txn,
			       struct mailgroup_usage *total_r)
{
	struct store_cursor cursor;
	uint64_t roots = 0;

	*total_r = (struct mailgroup_usage){ 0 };
	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_QUOTA);
	for (bool on = store_cursor_seek(&cursor, SLICE_NONE); on;
	     on = store_cursor_next(&cursor)) {
		struct slice key = cursor.key;
		struct mailgroup_usage usage;
		uint64_t root = 0;

		row_want(txn, store_key_take_u64(&key, &root));
		mailgroup_usage_get(txn, root, &usage);
		total_r->octets += usage.octets;
		total_r->messages += usage.messages;
		roots++;
	}
	store_cursor_fini(&cursor);
	return roots;
}
