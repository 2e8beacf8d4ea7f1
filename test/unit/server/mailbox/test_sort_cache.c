/*
 * Which tables the sort cache evicts.
 */
#include <criterion/criterion.h>

#include "server/mail/mailbox/memo.h"
#include "server/mail/mailbox/sort_cache.h"

static void note_eviction(void *is_evicted)
{
	*(bool *)is_evicted = true;
}

static void put(struct sort_cache *cache, uint64_t reader, uint64_t mailbox,
		size_t bytes, void *is_evicted)
{
	struct sort_cache_name name = { .mailbox = mailbox, .reader = reader };
	void *old;

	cr_assert(sort_cache_take(cache, name, &old));
	sort_cache_put(
		cache, name,
		(struct sort_cache_table){ is_evicted, bytes, note_eviction });
}

Test(sort_cache, a_reader_above_its_share_evicts_its_own_tables)
{
	struct sort_cache *cache = sort_cache_new();
	bool others = false, own[3] = { false };

	put(cache, 0, 1, 1000, &others);
	put(cache, 1, 1, 1000, &others);
	for (unsigned i = 0; i < 3; i++)
		put(cache, 2, i, SORT_CACHE_BYTES / 3, &own[i]);
	cr_assert(!others && own[0] && !own[1] && !own[2]);
	for (unsigned i = 0; i < SORT_CACHE_MAILBOXES; i++)
		put(cache, 3, i, 1, own);
	cr_assert(!others && !own[2]);
	sort_cache_free(&cache);
}

Test(sort_cache, closing_drops_memos)
{
	const struct sort_cache_name name = { 1, MEMO_DAV_KEYS, 1 };
	struct sort_cache *cache = sort_cache_new();
	bool evicted = false;
	void *data;

	cr_assert(sort_cache_take(cache, name, &data));
	sort_cache_put(cache, name,
		       (struct sort_cache_table){ &evicted, 1, note_eviction });
	cr_assert(sort_cache_close(cache) && evicted);
	sort_cache_free(&cache);
}

Test(sort_cache, closing_waits_for_a_table_that_is_taken)
{
	struct sort_cache *cache = sort_cache_new();
	struct sort_cache_name name = { .mailbox = 2 };
	bool idle = false, taken = false, jmap = false;
	void *data;

	put(cache, 0, 1, 1000, &idle);
	put(cache, 1, 1, 1000, &jmap);
	cr_assert(sort_cache_take(cache, name, &data));
	cr_assert(!sort_cache_close(cache) && idle);
	sort_cache_put(cache, name,
		       (struct sort_cache_table){ &taken, 1, note_eviction });
	cr_assert(!sort_cache_take(cache, name, &data));
	cr_assert(sort_cache_close(cache) && taken && !jmap);
	sort_cache_open(cache);
	put(cache, 0, 2, 1000, &taken);
	sort_cache_free(&cache);
}
