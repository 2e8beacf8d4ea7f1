/*
 * In this order, a reader takes a common index that has its folders, one whose
 * other readers want the same change, or a new one. That replaces one without
 * readers, so a root has no more common indexes than it has had readers.
 */
#include "cluster/mailgroup/emails/emails_choice.h"

#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "cluster/mailgroup/mailgroup_row.h"

/* A common index, or a thin one of another reader. */
struct known {
	uint64_t used_ms;
	uint64_t reader;
	uint64_t common;
	uint64_t folders;
};

/* The most recently used first. */
struct census {
	struct store_txn *txn;
	struct emails_key own;
	struct buf list;
	const struct known *all;
	size_t count;
};

static int newest_first(const void *a, const void *b)
{
	return compare_u64(b, a);
}

static void take_census(struct store_txn *txn, struct emails_key own,
			struct census *census_r)
{
	struct emails_key key = { own.root, 0 };
	struct emails_sharing sharing;
	struct emails_header header;

	*census_r = (struct census){ .txn = txn, .own = own };
	while (emails_key_next(txn, &key) && key.root == own.root)
		if (key.reader != own.reader &&
		    emails_header_get(txn, key, &header) &&
		    emails_sharing_get(txn, key, &sharing))
			buf_add(&census_r->list,
				&(struct known){ header.used_ms, key.reader,
						 sharing.common,
						 header.folders },
				sizeof(struct known));
	census_r->all = (const void *)census_r->list.data;
	census_r->count = census_r->list.len / sizeof(struct known);
	if (census_r->count > 0)
		qsort(census_r->list.data, census_r->count,
		      sizeof(struct known), newest_first);
}

/* Lists its other readers too. False: it has none. */
static bool consider(const struct census *census, const struct known *common,
		     struct emails_choice *choice)
{
	choice->join.common = common->reader;
	choice->join.folders = common->folders;
	choice->reader_count = 0;
	for (size_t i = 0;
	     i < census->count && choice->reader_count < EMAILS_POLLED_MAX; i++)
		if (census->all[i].common == common->reader)
			choice->readers[choice->reader_count++] =
				census->all[i].reader;
	return choice->reader_count > 0;
}

/* One with these folders, else the present one, else the last one used. */
static const struct known *find_closest(const struct census *census,
					uint64_t folders, uint64_t present)
{
	const struct known *closest = NULL;

	for (size_t i = 0; i < census->count; i++) {
		const struct known *one = &census->all[i];

		if (one->reader < EMAILS_COMMON_FIRST ||
		    (closest && one->folders != folders &&
		     one->reader != present) ||
		    !emails_may_inherit(census->txn, census->own,
					(struct emails_key){ census->own.root,
							     one->reader }))
			continue;
		if (one->folders == folders)
			return one;
		closest = one;
	}
	return closest;
}

static void choose_unused(const struct census *census,
			  struct emails_choice *choice)
{
	struct emails_key key = { census->own.root, EMAILS_COMMON_FIRST };
	struct emails_header header;

	while (emails_header_get(census->txn, key, &header) &&
	       consider(census, &(struct known){ .reader = key.reader },
			choice))
		key.reader++;
	choice->join = (struct emails_join){ .common = key.reader,
					     .folders = header.folders,
					     .replaces = header.version };
}

static void choose_among(const struct census *census, uint64_t folders,
			 const struct emails_poll *poll,
			 struct emails_choice *choice)
{
	const struct known *closest =
		find_closest(census, folders, choice->join.common);

	choice->step = EMAILS_JOIN;
	if (closest &&
	    (!consider(census, closest, choice) || closest->folders == folders))
		return;
	/* After a refusal it asks no more, as `closest` may keep changing. */
	if (!closest || (poll->common != 0 && !poll->may_change))
		choose_unused(census, choice);
	else if (poll->common != closest->reader ||
		 poll->folders != closest->folders)
		choice->step = EMAILS_POLL;
}

/* The `folders` of a common index that has the readable ones of this index. */
static uint64_t readable_digest(struct store_txn *txn, struct emails_key key)
{
	struct emails_folder folder;
	struct emails_walk walk;
	uint64_t digest = 0;

	emails_folder_walk(&walk, txn, key);
	while (emails_folder_next(&walk, &folder))
		if (folder.traits & EMAILS_READ)
			digest += emails_common_digest(folder.mailbox);
	emails_walk_end(&walk);
	return digest;
}

static bool is_large(struct store_txn *txn, struct emails_key key)
{
	struct mailgroup_mailbox row;
	struct emails_folder folder;
	struct emails_walk walk;
	uint64_t messages = 0;

	emails_folder_walk(&walk, txn, key);
	while (emails_folder_next(&walk, &folder))
		if ((folder.traits & EMAILS_READ) &&
		    mailgroup_mailbox_get(txn, folder.mailbox, &row))
			messages += row.exists;
	emails_walk_end(&walk);
	return messages >= TUNED(emails_common, EMAILS_COMMON_MESSAGES_MIN);
}

void emails_choose(struct store_txn *txn, struct emails_key key,
		   const struct emails_poll *poll,
		   struct emails_choice *choice_r)
{
	struct emails_sharing thin;
	struct emails_source source;
	struct emails_header common;
	struct census census;
	uint64_t folders;

	*choice_r = (struct emails_choice){ .step = EMAILS_KEEP_OWN };
	if (emails_is_common(key) || !emails_sharing_get(txn, key, &thin) ||
	    (thin.common == 0 && !is_large(txn, key)))
		return;
	choice_r->step = EMAILS_OUTGROWN;
	if (thin.common == 0 && emails_has_copies(txn, key))
		return;
	choice_r->step = EMAILS_USE;
	choice_r->join.common = thin.common;
	if (emails_source_get(txn, key, &source) && thin.common != 0)
		return;
	folders = readable_digest(txn, key);
	if (thin.common != 0 && emails_header_get(txn, source.key, &common) &&
	    common.epoch == thin.epoch && common.folders == folders &&
	    emails_may_inherit(txn, key, source.key))
		return;
	if (emails_incoming(txn, key.root)) {
		choice_r->step = EMAILS_WAIT;
		return;
	}
	take_census(txn, key, &census);
	choose_among(&census, folders, poll, choice_r);
	buf_fini(&census.list);
}

static bool has_readers(struct store_txn *txn, struct emails_key common)
{
	struct emails_key key = { common.root, 0 };
	struct emails_sharing thin;

	while (emails_key_next(txn, &key) && key.root == common.root)
		if (emails_sharing_get(txn, key, &thin) &&
		    thin.common == common.reader)
			return true;
	return false;
}

/* Has another index the same folders, and lost none or been used later? */
static bool has_successor(struct store_txn *txn, struct emails_key common)
{
	struct emails_key key = { common.root, EMAILS_COMMON_FIRST - 1 };
	struct emails_header own, other;

	(void)emails_header_get(txn, common, &own);
	while (emails_key_next(txn, &key) && key.root == common.root)
		if (emails_header_get(txn, key, &other) && !other.building &&
		    other.folders == own.folders &&
		    (other.used_ms > own.used_ms ||
		     emails_filled_at(txn, key, EMAILS_ALL) == 0) &&
		    has_readers(txn, key))
			return true;
	return false;
}

bool emails_is_surplus(struct store_txn *txn, struct emails_key common)
{
	return !has_readers(txn, common) ||
	       (emails_filled_at(txn, common, EMAILS_ALL) != 0 &&
		has_successor(txn, common));
}
