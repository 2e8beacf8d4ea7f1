/*
 * USAGE: its encoding, its result, and its apply (mailgroup_usage.h).
 */
#include "cluster/mailgroup/mailgroup_usage.h"

#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_apply.h"

void mailgroup_read_usage_fields(struct codec *codec,
				 struct mailgroup_read_usage *command)
{
	CODEC_ARRAY(codec, uint64_t, command->roots, command->count,
		    MAILGROUP_USAGE_ROOTS_MAX, codec_var64);
}

enum err mailgroup_read_usage_result(struct slice payload,
				     struct mailgroup_usage *usages_r,
				     size_t count)
{
	struct codec codec = codec_decoder(payload, NULL);

	for (size_t i = 0; i < count; i++)
		mailgroup_usage_fields(&codec, &usages_r[i]);
	return codec_end(&codec);
}

enum err mailgroup_apply_read_usage(struct mailgroup_apply *a,
				    struct mailgroup_read_usage *command)
{
	struct codec codec =
		codec_encoder(&a->result->payload, COMMAND_RESULT_MAX);

	for (size_t i = 0; i < command->count; i++) {
		struct mailgroup_usage usage;

		mailgroup_usage_get(a->txn, command->roots[i], &usage);
		mailgroup_usage_fields(&codec, &usage);
	}
	MUST(codec_end(&codec) == ERR_NONE);
	return ERR_NONE;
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
