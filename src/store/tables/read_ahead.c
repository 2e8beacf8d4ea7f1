/*
 * Read-ahead for tables (read_ahead.h, map_scan.h).
 *
 * Neighbouring leaves are neighbours in the file only after a compaction. So
 * their numbers come from the branch pages, and are requested in file order.
 * Scans of pages that are in memory cost three probes for each batch of leaves.
 */
#include "store/tables/read_ahead.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/compare.h"
#include "store/tables/env_impl.h"
#include "store/tables/layout.h"
#include "store/tables/merge.h"

/* A cursor that has passed so many leaves is a scan, or a scan of the table. */
#define SCAN_FROM 2
#define TABLE_SCAN_FROM 64

#define WINDOW_GROWTH 4 /* leaves requested for each that was passed */
#define ALL_REQUESTED UINT32_MAX

#define GAP_PAGES 4     /* read needlessly, to make one request of two */
#define AROUND_PAGES 32 /* for readers that will need most of the file */

#define LARGE_VALUE 8192

/* The kernel cuts advice at the device's limit, which is rarely below this. */
#define ADVICE_STEP ((size_t)128 * 1024)

/* A job probes one lookup of so many, or all for a while after a miss. */
#define PROBE_EVERY 16
#define PROBES_AFTER_MISS 256

/* ---- pages ---- */

static void *unconst(const uint8_t *address)
{
	return store_val_of(slice_of(address, 0)).mv_data;
}

static void request_bytes(const uint8_t *start, size_t len)
{
	size_t skip = (uintptr_t)start % (size_t)sysconf(_SC_PAGESIZE);

	for (size_t done = 0; done < skip + len; done += ADVICE_STEP)
		(void)madvise(unconst(start - skip + done), skip + len - done,
			      MADV_WILLNEED);
}

/* False also if it cannot be known. */
static bool is_in_memory(const struct leaf_list *list, size_t index)
{
	const uint8_t *page = list->map + list->pages[index] * list->page_size;
	unsigned char state = 0;

	return mincore(unconst(page), 1, &state) == 0 && (state & 1) != 0;
}

/* Each page with the others of its aligned block of `block` pages. */
static void request_pages(const struct leaf_list *list, uint64_t *pages,
			  size_t count, uint64_t block)
{
	qsort(pages, count, sizeof(*pages), compare_u64);
	for (size_t i = 0; i < count;) {
		uint64_t first = pages[i] / block * block;
		uint64_t end = first + block;

		for (; i < count && pages[i] <= end + GAP_PAGES; i++)
			end = pages[i] / block * block + block;
		if (end > list->last_page + 1)
			end = list->last_page + 1;
		request_bytes(list->map + first * list->page_size,
			      (size_t)(end - first) * list->page_size);
	}
}

/* Requests the leaves from `first` on, unless a sample is in memory. */
static void request_leaves(struct leaf_list *list, size_t first, uint64_t block)
{
	size_t count = list->count > first ? list->count - first : 0;

	if ((count > 0 && !is_in_memory(list, first)) ||
	    (count > 1 && !is_in_memory(list, first + count - 1)) ||
	    (count > 2 && !is_in_memory(list, first + count / 2)))
		request_pages(list, list->pages + first, count, block);
}

void map_request_leaves(struct leaf_list *list)
{
	request_leaves(list, 0, 1);
}

void map_request_value(const MDB_val *value)
{
	if (value->mv_size > LARGE_VALUE)
		request_bytes(value->mv_data, value->mv_size);
}

void map_allow_read_ahead(const struct store_env *env, MDB_env *mdb, bool on)
{
	struct leaf_list list = { .max = 1 };
	MDB_envinfo info;
	MDB_txn *txn;

	if (mdb_txn_begin(mdb, NULL, MDB_RDONLY, &txn) != 0)
		return;
	store_layout_list_leaves(env, txn, 0, &list);
	mdb_txn_abort(txn);
	if (list.map != NULL && mdb_env_info(mdb, &info) == 0)
		(void)madvise(unconst(list.map), info.me_mapsize,
			      on ? MADV_NORMAL : MADV_RANDOM);
}

/* ---- cursors ---- */

static uintptr_t leaf_of(const struct map_scan *scan, struct slice key)
{
	return (uintptr_t)key.data & ~(uintptr_t)(scan->env->page_size - 1);
}

void map_scan_jumped(struct map_scan *scan, struct slice key)
{
	uintptr_t leaf = leaf_of(scan, key);

	if (scan->leaf != 0 && scan->leaf != leaf)
		scan->passed = scan->requested = 0;
	scan->leaf = leaf;
}

/* Keeps between half a window and a whole one ahead of the cursor. */
static void request_window(struct map_scan *scan, struct slice key,
			   bool backwards)
{
	uint32_t window = STORE_AHEAD_LEAVES_MAX;
	uint32_t ahead = scan->requested > scan->passed
				 ? scan->requested - scan->passed
				 : 0;
	bool whole_table = !backwards && scan->last.len == 0 &&
			   scan->passed >= TABLE_SCAN_FROM;
	struct leaf_list list;

	if (scan->passed < window / WINDOW_GROWTH)
		window = scan->passed * WINDOW_GROWTH;
	if (scan->passed < SCAN_FROM || ahead >= window / 2)
		return;
	list = (struct leaf_list){ .from = key,
				   .last = backwards ? SLICE_NONE : scan->last,
				   .backwards = backwards,
				   .max = 1 + window };
	store_layout_list_leaves(scan->env, scan->txn, scan->table, &list);
	request_leaves(&list, 1 + ahead, whole_table ? AROUND_PAGES : 1);
	scan->requested = scan->passed + window;
}

void map_scan_stepped(struct map_scan *scan, struct slice key, bool backwards)
{
	struct map_scan_memory *memory = &scan->env->scans[scan->table];
	bool may_resume = !backwards && scan->last.len == 0;
	uintptr_t leaf = leaf_of(scan, key);

	if (leaf == scan->leaf)
		return;
	if (may_resume && scan->passed == 0 && memory->leaf == scan->leaf) {
		scan->passed = memory->passed;
		scan->requested = memory->requested;
	}
	scan->leaf = leaf;
	scan->passed++;
	request_window(scan, key, backwards);
	if (!may_resume)
		return;
	memory->passed = scan->passed;
	memory->requested = scan->requested;
	memory->leaf = leaf;
}

void map_scan_expect(struct map_scan *scan, struct slice from)
{
	struct leaf_list list = { .from = from,
				  .last = scan->last,
				  .max = STORE_AHEAD_LEAVES_MAX };

	store_layout_list_leaves(scan->env, scan->txn, scan->table, &list);
	if (list.count > 1)
		request_leaves(&list, 0, 1);
	scan->leaf = 0;
	scan->passed = 0;
	scan->requested = list.count < list.max ? ALL_REQUESTED
						: STORE_AHEAD_LEAVES_MAX - 1;
}

void store_cursor_expect(struct store_cursor *cursor, struct slice from,
			 struct slice last)
{
	if (cursor->handle != NULL && cursor->txn->err == ERR_NONE)
		merge_expect(cursor->handle, from, last);
}

/* ---- lookups ---- */

static bool find_leaf(struct store_txn *txn, unsigned table, struct slice key,
		      struct leaf_list *list_r)
{
	*list_r = (struct leaf_list){ .from = key, .max = 1 };
	if (txn->err == ERR_NONE)
		store_layout_list_leaves(txn->env, txn->mdb, table, list_r);
	return list_r->count > 0;
}

void store_expect_keys(struct store_txn *txn, unsigned table,
		       const struct slice *keys, size_t count)
{
	uint64_t pages[STORE_AHEAD_KEYS_MAX];
	struct leaf_list list;
	size_t absent = 0;

	MUST(count <= STORE_AHEAD_KEYS_MAX);
	for (size_t i = 0; i < count; i++) {
		if (!find_leaf(txn, table, keys[i], &list))
			return;
		if (!is_in_memory(&list, 0))
			pages[absent++] = list.pages[0];
	}
	if (absent > 0)
		request_pages(&list, pages, absent, 1);
}

bool store_probe_is_due(struct store_env *env)
{
	int left = atomic_fetch_sub(&env->probes_left, 1);

	if (left <= -PROBE_EVERY)
		atomic_store(&env->probes_left, 0);
	return left > 0 || left <= -PROBE_EVERY;
}

void store_read_around(struct store_txn *txn, unsigned table, struct slice key)
{
	struct leaf_list list;

	if (!find_leaf(txn, table, key, &list) || is_in_memory(&list, 0))
		return;
	request_pages(&list, list.pages, 1, AROUND_PAGES);
	atomic_store(&txn->env->probes_left, PROBES_AFTER_MISS);
}
