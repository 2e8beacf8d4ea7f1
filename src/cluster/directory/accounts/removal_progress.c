/*
 * The rows of removal_progress.h, in the table COUNTER.
 */
#include "cluster/directory/accounts/removal_progress.h"

#include "cluster/directory/directory_apply.h"

#define TABLE DIRECTORY_TABLE_COUNTER
#define PREFIX SLICE_LIT("removal.")

static struct store_key key_of(uint64_t user)
{
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, PREFIX);
	store_key_u64(&key, user);
	return key;
}

static void fields(struct codec *codec, struct removal_progress *progress)
{
	codec_var64(codec, &progress->user);
	codec_var64(codec, &progress->index);
	codec_var64(codec, &progress->first_intent);
	codec_var32(codec, &progress->reserved);
	codec_var32(codec, &progress->deleted);
	codec_var32(codec, &progress->annotation_steps);
	codec_var64(codec, &progress->keep_ms);
	codec_var64(codec, &progress->last_step_ms);
}

bool removal_progress_next(struct store_txn *txn, uint64_t after,
			   struct removal_progress *progress_r)
{
	struct store_key from = key_of(after + 1);
	struct directory_walk walk;
	struct codec codec;
	bool found;

	*progress_r = (struct removal_progress){ 0 };
	directory_walk_begin(&walk, txn, TABLE, PREFIX, store_key_slice(&from));
	found = directory_walk_step(&walk) &&
		row_of_value(txn, &walk.cursor.value, &codec);
	if (found)
		fields(&codec, progress_r);
	directory_walk_end(&walk);
	return found && row_end(txn, &codec);
}

struct removal_progress removal_progress_get(struct store_txn *txn,
					     uint64_t user)
{
	struct removal_progress progress;

	if (removal_progress_next(txn, user - 1, &progress) &&
	    progress.user == user)
		return progress;
	return (struct removal_progress){ .user = user };
}

void removal_progress_put(struct directory_apply *a,
			  struct removal_progress progress)
{
	struct store_key key = key_of(progress.user);
	struct codec codec = row_begin(a->scratch);

	fields(&codec, &progress);
	row_put(a->txn, TABLE, store_key_slice(&key), &codec);
}

void removal_progress_del(struct directory_apply *a, uint64_t user)
{
	struct store_key key = key_of(user);

	store_del(a->txn, TABLE, store_key_slice(&key));
}
