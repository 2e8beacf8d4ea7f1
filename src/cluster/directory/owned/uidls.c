/*
 * The table of carried POP3 UIDLs, and its command.
 */
#include "cluster/directory/owned/uidls.h"

#include "cluster/directory/directory_codec.h"
#include "cluster/directory/owned/owned_row.h"

static struct store_key part_key(uint64_t user_id, uint32_t number)
{
	struct store_key key = directory_number_key(user_id);

	store_key_u32(&key, number);
	return key;
}

bool uidls_find(struct store_txn *txn, uint64_t user_id, uint32_t number,
		struct slice *part_r)
{
	struct store_key key = part_key(user_id, number);
	struct codec codec;

	if (!row_find(txn, DIRECTORY_TABLE_UIDLS, store_key_slice(&key),
		      &codec))
		return false;
	codec_bytes(&codec, part_r, UIDLS_PART_MAX);
	return row_end(txn, &codec);
}

uint64_t uidls_count(struct store_txn *txn, uint64_t user_id)
{
	struct slice part;
	uint32_t count = 0;

	while (uidls_find(txn, user_id, count, &part))
		count++;
	return count;
}

static void uidls_put_fields(struct codec *codec,
			     struct directory_uidls_put *command)
{
	owner_fields(codec, &command->owner);
	codec_var32(codec, &command->number);
	if (command->number >= UIDLS_PARTS_MAX)
		codec_fail(codec, ERR_LIMIT);
	codec_bytes(codec, &command->part, UIDLS_PART_MAX);
}

DIRECTORY_CODEC_DEFINE(uidls_put)

void directory_apply_uidls_put(struct directory_apply *a)
{
	struct directory_uidls_put put;
	enum err err = directory_uidls_put_decode(a->command->body, &put);
	struct store_key key = part_key(put.owner.id, put.number);
	struct slice before;
	struct codec codec;

	err = owner_check(a, err, &put.owner);
	if (!err && put.number > 0 &&
	    !uidls_find(a->txn, put.owner.id, put.number - 1, &before))
		err = ERR_NOTFOUND;
	directory_refuse(a, err);
	if (err)
		return;
	owned_rows_drop(a->txn, DIRECTORY_TABLE_UIDLS, put.owner.id,
			store_key_slice(&key));
	if (put.part.len == 0)
		return;
	codec = row_begin(a->scratch);
	codec_bytes(&codec, &put.part, UIDLS_PART_MAX);
	row_put(a->txn, DIRECTORY_TABLE_UIDLS, store_key_slice(&key), &codec);
}
