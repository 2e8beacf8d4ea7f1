/*
 * The table of carried POP3 UIDLs, and its commands.
 */
#include "cluster/directory/accounts/uidls.h"

#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/undo/undo_apply.h"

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

	return row_bytes(txn, DIRECTORY_TABLE_UIDLS, store_key_slice(&key),
			 UIDLS_PART_MAX, part_r);
}

uint64_t uidls_count(struct store_txn *txn, uint64_t user_id)
{
	struct slice part;
	uint32_t count = 0;

	while (uidls_find(txn, user_id, count, &part))
		count++;
	return count;
}

bool uidls_part_is_twins(struct slice part)
{
	struct unpack in = unpack_of(part);

	(void)unpack_var(&in, UINT32_MAX);
	(void)unpack_var(&in, INT64_MAX);
	return unpack_var(&in, UINT32_MAX) == 0 && unpack_ok(&in);
}

uint64_t uidls_digest(struct store_txn *txn, uint64_t user_id)
{
	struct buf hashes = { 0 };
	struct slice part;
	uint64_t digest;

	pack_u64(&hashes, user_id);
	for (uint32_t i = 0; uidls_find(txn, user_id, i, &part); i++)
		pack_u64(&hashes, xxh3(part));
	digest = xxh3(buf_slice(&hashes));
	buf_fini(&hashes);
	return digest;
}

static void part_put(struct directory_apply *a, const struct store_key *key,
		     struct slice part)
{
	row_put_bytes(a->txn, a->scratch, DIRECTORY_TABLE_UIDLS,
		      store_key_slice(key), UIDLS_PART_MAX, part);
}

uint32_t uidls_uidvalidity(struct store_txn *txn, uint64_t user_id)
{
	struct unpack in = { 0 };

	return uidls_find(txn, user_id, 0, &in.rest)
		       ? (uint32_t)unpack_var(&in, UINT32_MAX)
		       : 0;
}

void uidls_follow(struct directory_apply *a,
		  const struct directory_mailbox *mailbox, uint32_t former)
{
	struct buf bound = { 0 };
	struct slice part;

	if (!undo_is_on(a) || !names_is_root(mailbox->name))
		return;
	for (uint32_t i = 0; uidls_find(a->txn, mailbox->root, i, &part); i++) {
		struct store_key key = part_key(mailbox->root, i);
		struct unpack in = unpack_of(part);
		uint64_t value = unpack_var(&in, UINT32_MAX);

		(void)unpack_var(&in, INT64_MAX);
		buf_clear(&bound);
		pack_var(&bound,
			 value == former ? mailbox->uidvalidity : value);
		pack_var(&bound, 0); /* no time: for no other mailbox */
		buf_add_slice(&bound, in.rest);
		if (unpack_ok(&in) && bound.len <= UIDLS_PART_MAX)
			part_put(a, &key, buf_slice(&bound));
	}
	buf_fini(&bound);
}

void directory_uidls_put_fields(struct codec *codec,
				struct directory_uidls_put *command)
{
	owner_fields(codec, &command->owner);
	codec_var32(shown_as(codec, "part"), &command->number);
	if (command->number >= UIDLS_PARTS_MAX)
		codec_fail(codec, ERR_LIMIT);
	codec_bytes(codec, &command->part, UIDLS_PART_MAX);
	codec_show_number(codec, "size", command->part.len);
}

/* The list of twins that `put` would delete, in the arena; else empty. */
static struct slice displaced_twins(struct directory_apply *a,
				    const struct directory_uidls_put *put)
{
	struct slice part;

	if (!undo_is_on(a) || put->part.len == 0 ||
	    uidls_part_is_twins(put->part) ||
	    put->number + 1 == UIDLS_PARTS_MAX)
		return SLICE_NONE;
	for (uint32_t i = put->number;
	     uidls_find(a->txn, put->owner.id, i, &part); i++)
		if (uidls_part_is_twins(part))
			return arena_slice(a->arena, part);
	return SLICE_NONE;
}

static enum err replace_parts(struct directory_apply *a,
			      const struct directory_uidls_put *put)
{
	struct store_key key = part_key(put->owner.id, put->number);
	struct store_key next = part_key(put->owner.id, put->number + 1);
	struct slice twins = displaced_twins(a, put);
	struct slice before;

	if (put->number > 0 &&
	    !uidls_find(a->txn, put->owner.id, put->number - 1, &before))
		return ERR_NOTFOUND;
	owned_rows_drop(a->txn, DIRECTORY_TABLE_UIDLS, put->owner.id,
			store_key_slice(&key));
	if (put->part.len > 0)
		part_put(a, &key, put->part);
	if (twins.len > 0)
		part_put(a, &next, twins);
	return ERR_NONE;
}

enum err directory_apply_uidls_put(struct directory_apply *a,
				   struct directory_uidls_put *command)
{
	enum err err = owner_check(a, &command->owner);

	return err ? err : replace_parts(a, command);
}

void directory_uidls_swap_fields(struct codec *codec,
				 struct directory_uidls_swap *command)
{
	directory_uidls_put_fields(codec, &command->put);
	codec_u64(codec, &command->digest);
	codec_var64(codec, &command->inbox);
	codec_var32(codec, &command->uidvalidity);
}

static bool is_current(struct store_txn *txn,
		       const struct directory_uidls_swap *swap)
{
	struct directory_mailbox inbox;

	return directory_mailbox_find_id(txn, swap->inbox, &inbox) &&
	       names_is_root(inbox.name) &&
	       inbox.uidvalidity == swap->uidvalidity &&
	       uidls_digest(txn, swap->put.owner.id) == swap->digest;
}

enum err directory_apply_uidls_swap(struct directory_apply *a,
				    struct directory_uidls_swap *command)
{
	enum err err = owner_check(a, &command->put.owner);

	if (err)
		return err;
	if (!is_current(a->txn, command))
		return ERR_STALE;
	return replace_parts(a, &command->put);
}
