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
	struct store_value value;

	*progress_r = (struct removal_progress){ 0 };
	return row_seek(txn, TABLE, PREFIX, store_key_slice(&from), &value) &&
	       ROW_READ(txn, &value, fields, progress_r);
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

	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key), fields,
		progress);
}

void removal_progress_del(struct directory_apply *a, uint64_t user)
{
	struct store_key key = key_of(user);

	store_del(a->txn, TABLE, store_key_slice(&key));
}
