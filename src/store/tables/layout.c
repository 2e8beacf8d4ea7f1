/*
 * The layout of LMDB's pages (layout.h). LMDB has no interface for pages, so
 * the structs below describe its 64-bit file format. The static functions run
 * inside a guard.
 */
#include "store/tables/layout.h"

#include <errno.h>
#include <unistd.h>

#include "store/tables/buffer.h"
#include "store/tables/env_impl.h"
#include "store/tables/guard.h"
#include "store/tables/map_cursor.h"

#define FORMAT_IS_KNOWN (MDB_VERSION_FULL < MDB_VERINT(0, 9, 90))

#define META_PAGES 2
#define META_TREES_AT 40 /* the trees of free pages and of tables */
#define DEPTH_MAX 32
#define RECENT_PAGES 128 /* that one walk does not check again */

#define SAMPLES 256  /* branch pages whose leaves are compared */
#define NEAR_PAGES 5 /* leaves at this distance are read together */

/* Large values lie between the leaves. So many times their mean is no gap. */
#define NEAR_OVERFLOW_FACTOR 32

enum {
	PAGE_BRANCH = 0x01,
	PAGE_LEAF = 0x02,
	PAGE_OVERFLOW = 0x04,
	PAGE_KIND_BITS = 0x7f,
};

enum {
	ROW_OVERFLOWS = 0x01, /* the value is the number of an overflow page */
	ROW_IS_TABLE = 0x02,
};

struct page {
	uint64_t number;
	uint16_t unused;
	uint16_t flags;
	union {
		struct {
			uint16_t free_from;
			uint16_t free_to; /* the rows fill the rest */
		};
		uint32_t overflow_pages;
	};
	uint16_t offsets[];
};

/* Followed by the key and the value. Aligned to two bytes only. */
struct row {
	uint32_t value_size; /* in a branch: low bits of the child's number */
	uint16_t flags;      /* in a branch: its high bits */
	uint16_t key_size;
};

struct tree {
	uint32_t unused;
	uint16_t flags;
	uint16_t depth;
	uint64_t branch_pages;
	uint64_t leaf_pages;
	uint64_t overflow_pages;
	uint64_t rows;
	uint64_t root;
};

/* The keys from `from` on and before `to`. An empty `to` is no limit. */
struct range {
	struct slice from;
	struct slice to;
};

struct walk {
	const struct store_env *env;
	MDB_txn *txn;
	unsigned table;
	const atomic_bool *stop;
	const struct range *range; /* NULL: the whole table */
	size_t key_size;           /* of all keys, with `range` */
	struct leaf_list *leaves;  /* to list; or to read ahead, or NULL */
	struct leaf_pairs pairs;

	const uint8_t *map;
	size_t page_size;
	uint64_t last_page;
	unsigned row_flags; /* that a leaf of this tree may have */
	uint64_t recent[RECENT_PAGES];
};

/* ---- one page ---- */

static size_t row_count(const struct page *page)
{
	return (page->free_from - sizeof(*page)) / sizeof(page->offsets[0]);
}

static struct row row_at(const struct page *page, size_t n)
{
	struct row row;

	memcpy(&row, (const uint8_t *)page + page->offsets[n], sizeof(row));
	return row;
}

static struct slice key_at(const struct page *page, size_t n)
{
	return slice_of((const uint8_t *)page + page->offsets[n] +
				sizeof(struct row),
			row_at(page, n).key_size);
}

static uint64_t child_at(const struct page *page, size_t n)
{
	struct row row = row_at(page, n);

	return (uint64_t)row.flags << 32 | row.value_size;
}

/* NULL unless the page's header has this number and kind. */
static const struct page *page_at(const struct walk *walk, uint64_t number,
				  unsigned kind)
{
	const struct page *page;

	if (number < META_PAGES || number > walk->last_page)
		return NULL;
	page = (const void *)(walk->map + number * walk->page_size);
	if (page->number != number || (page->flags & PAGE_KIND_BITS) != kind)
		return NULL;
	return page;
}

static bool rows_fit(const struct walk *walk, const struct page *page)
{
	bool is_leaf = (page->flags & PAGE_LEAF) != 0;
	size_t used = 0;

	if (page->free_from <= sizeof(*page) || page->free_from % 2 != 0 ||
	    page->free_from > page->free_to || page->free_to > walk->page_size)
		return false;
	for (size_t n = 0; n < row_count(page); n++) {
		size_t at = page->offsets[n];
		size_t size = sizeof(struct row);
		struct row row;

		if (at < page->free_to || at + size > walk->page_size)
			return false;
		row = row_at(page, n);
		size += row.key_size;
		if (is_leaf)
			size += row.flags & ROW_OVERFLOWS ? sizeof(uint64_t)
							  : row.value_size;
		if (at + size > walk->page_size ||
		    (is_leaf && (row.flags & ~walk->row_flags) != 0))
			return false;
		used += size + size % 2;
	}
	return used == walk->page_size - page->free_to;
}

/* A leaf has height 1. NULL: the page is damaged. */
static const struct page *checked_page(struct walk *walk, uint64_t number,
				       unsigned height)
{
	const struct page *page =
		page_at(walk, number, height > 1 ? PAGE_BRANCH : PAGE_LEAF);
	uint64_t *recent = &walk->recent[number % RECENT_PAGES];

	if (page == NULL || height > DEPTH_MAX ||
	    (*recent != number && !rows_fit(walk, page)))
		return NULL;
	*recent = number;
	return page;
}

/* LMDB frees as many pages as the first page of a large value says. */
static bool value_fits(const struct walk *walk, const struct page *leaf,
		       size_t n)
{
	struct row row = row_at(leaf, n);
	const struct page *first;
	uint64_t number;

	if (!(row.flags & ROW_OVERFLOWS))
		return true;
	memcpy(&number, key_at(leaf, n).data + row.key_size, sizeof(number));
	first = page_at(walk, number, PAGE_OVERFLOW);
	return first != NULL &&
	       first->overflow_pages <= walk->last_page + 1 - number &&
	       first->overflow_pages * walk->page_size >=
		       sizeof(*first) + row.value_size;
}

/* The last row whose key is not after `key`, or else the first row. */
static size_t search(const struct page *page, struct slice key)
{
	size_t low = 0;
	size_t high = row_count(page);

	while (high - low > 1) {
		size_t middle = (low + high) / 2;

		if (slice_cmp(key_at(page, middle), key) <= 0)
			low = middle;
		else
			high = middle;
	}
	return low;
}

/* ---- one tree ---- */

/* After a deletion, a page may be merged with either neighbour. */
static bool neighbours_fit(struct walk *walk, const struct page *parent,
			   size_t n, unsigned height)
{
	return (n == 0 ||
		checked_page(walk, child_at(parent, n - 1), height)) &&
	       (n + 1 == row_count(parent) ||
		checked_page(walk, child_at(parent, n + 1), height));
}

static int check_path(struct walk *walk, const struct tree *tree,
		      struct slice key, bool deletes)
{
	uint64_t number = tree->root;

	for (unsigned height = tree->depth; height > 0; height--) {
		const struct page *page = checked_page(walk, number, height);
		size_t n;

		if (page == NULL)
			return MDB_CORRUPTED;
		n = search(page, key);
		if (height == 1)
			return value_fits(walk, page, n) ? 0 : MDB_CORRUPTED;
		if (deletes && !neighbours_fit(walk, page, n, height - 1))
			return MDB_CORRUPTED;
		number = child_at(page, n);
	}
	return 0;
}

static void request_children(struct walk *walk, const struct page *page,
			     size_t first)
{
	struct leaf_list *list = walk->leaves;

	*list = (struct leaf_list){ .map = walk->map,
				    .page_size = walk->page_size,
				    .last_page = walk->last_page };
	for (size_t n = first;
	     n < row_count(page) && list->count < STORE_AHEAD_LEAVES_MAX; n++)
		if (child_at(page, n) <= walk->last_page)
			list->pages[list->count++] = child_at(page, n);
	map_request_leaves(list);
}

static int check_subtree(struct walk *walk, uint64_t number, unsigned height)
{
	const struct page *page;
	int rc = 0;

	if (height == 0)
		return 0;
	if (walk->stop != NULL && atomic_load(walk->stop))
		return ECANCELED;
	page = checked_page(walk, number, height);
	if (page == NULL)
		return MDB_CORRUPTED;
	for (size_t n = 0; rc == 0 && n < row_count(page); n++) {
		if (height == 2 && walk->leaves != NULL &&
		    n % STORE_AHEAD_LEAVES_MAX == 0)
			request_children(walk, page, n);
		if (height > 1)
			rc = check_subtree(walk, child_at(page, n), height - 1);
		else if (!value_fits(walk, page, n))
			rc = MDB_CORRUPTED;
	}
	return rc;
}

static bool is_before_end(struct slice key, const struct range *range)
{
	return range->to.len == 0 || slice_cmp(key, range->to) < 0;
}

/*
 * The parent assigns the keys `own` to the page. After a lost write, it is
 * intact but has the keys of its earlier use.
 */
static bool range_fits(struct walk *walk, uint64_t number, unsigned height,
		       struct range own)
{
	const struct page *page = checked_page(walk, number, height);
	size_t first = height > 1; /* a branch's first key means nothing */
	size_t last;

	if (page == NULL)
		return false;
	last = row_count(page) - 1;
	if (first <= last && (slice_cmp(key_at(page, first), own.from) < 0 ||
			      !is_before_end(key_at(page, last), &own)))
		return false;
	if (height == 1)
		return key_at(page, 0).len == walk->key_size &&
		       key_at(page, last).len == walk->key_size;
	for (size_t n = search(page, walk->range->from); n <= last; n++) {
		const struct range child = {
			n > 0 ? key_at(page, n) : own.from,
			n < last ? key_at(page, n + 1) : own.to,
		};

		if (!is_before_end(child.from, walk->range))
			break;
		if (!range_fits(walk, child_at(page, n), height - 1, child))
			return false;
	}
	return true;
}

static bool is_past_last(struct slice key, struct slice last)
{
	return last.len > 0 && slice_cmp(key, last) > 0 &&
	       !slice_has_prefix(key, last);
}

/* False: the list has ended. */
static bool list_subtree(struct walk *walk, uint64_t number, unsigned height)
{
	struct leaf_list *list = walk->leaves;
	const struct page *page;
	size_t n;

	if (height == 1) {
		if (number > walk->last_page)
			return false;
		list->pages[list->count++] = number;
		return list->count < list->max;
	}
	page = page_at(walk, number, PAGE_BRANCH);
	if (page == NULL || page->free_from <= sizeof(*page) ||
	    page->free_from > walk->page_size || row_count(page) == 0)
		return false;
	for (n = search(page, list->from); n < row_count(page);
	     n = list->backwards ? n - 1 : n + 1) {
		if (n > 0 && list->count > 0 &&
		    is_past_last(key_at(page, n), list->last))
			return false;
		if (!list_subtree(walk, child_at(page, n), height - 1))
			return false;
	}
	return true;
}

/* The branch page above the leaves at `place` / 2^32 of the tree, or NULL. */
static const struct page *lowest_branch(const struct walk *walk,
					const struct tree *tree, uint32_t place)
{
	uint64_t number = tree->root;

	for (unsigned height = tree->depth;; height--) {
		const struct page *page = page_at(walk, number, PAGE_BRANCH);
		uint64_t scaled;

		if (page == NULL || !rows_fit(walk, page))
			return NULL;
		if (height == 2)
			return page;
		scaled = (uint64_t)place * row_count(page);
		number = child_at(page, scaled >> 32);
		place = (uint32_t)scaled;
	}
}

static void sample_pairs(struct walk *walk, const struct tree *tree)
{
	uint64_t near = NEAR_PAGES + NEAR_OVERFLOW_FACTOR *
					     tree->overflow_pages /
					     tree->leaf_pages;

	walk->pairs.bytes = tree->leaf_pages * walk->page_size;
	for (uint32_t i = 0; i < SAMPLES; i++) {
		const struct page *page =
			lowest_branch(walk, tree, i * (UINT32_MAX / SAMPLES));

		for (size_t n = 1; page != NULL && n < row_count(page); n++) {
			uint64_t a = child_at(page, n - 1);
			uint64_t b = child_at(page, n);

			walk->pairs.count++;
			walk->pairs.apart += (a < b ? b - a : a - b) > near;
		}
	}
}

/* Also finds the map, from the page on which the table is listed. */
static int find_tree(struct walk *walk, struct tree *tree_r)
{
	MDB_val name = store_val_of(slice_str(walk->env->names[walk->table]));
	const uint8_t *page;
	uint64_t number;
	MDB_val record;

	if (mdb_get(walk->txn, MAP_MAIN_TABLE, &name, &record) != 0 ||
	    record.mv_size != sizeof(*tree_r))
		return MDB_CORRUPTED;
	memcpy(tree_r, record.mv_data, sizeof(*tree_r));
	page = record.mv_data;
	page -= (uintptr_t)page % walk->page_size;
	memcpy(&number, page, sizeof(number));
	if (number > walk->last_page)
		return MDB_CORRUPTED;
	walk->map = page - number * walk->page_size;
	return 0;
}

/* ---- walks ---- */

/* False: the layout of this file is not known. */
static bool walk_begin(struct walk *walk)
{
	MDB_envinfo info;
	MDB_stat stat;

	MUST(mdb_env_info(mdb_txn_env(walk->txn), &info) == 0);
	MUST(mdb_env_stat(mdb_txn_env(walk->txn), &stat) == 0);
	walk->page_size = stat.ms_psize;
	walk->last_page = info.me_last_pgno;
	walk->row_flags = ROW_OVERFLOWS;
	return FORMAT_IS_KNOWN && stat.ms_psize <= sysconf(_SC_PAGESIZE);
}

static int check_buffered(struct walk *walk)
{
	const struct buffer_row *row =
		buffer_seek(walk->env->buffer, walk->table, SLICE_NONE);
	struct tree tree = { 0 };
	int rc = row != NULL ? find_tree(walk, &tree) : 0;

	for (; row != NULL && rc == 0; row = buffer_row_next(row)) {
		struct slice value;
		enum buffer_found found =
			buffer_row_value(row, BUFFER_NEWEST, &value);

		if (found == BUFFER_VALUE ||
		    (found != BUFFER_UNCHANGED && buffer_row_in_base(row)))
			rc = check_path(walk, &tree, buffer_row_key(row),
					found != BUFFER_VALUE);
	}
	return rc;
}

/* Every commit writes both. */
static int check_own_trees(struct walk *walk)
{
	size_t meta = mdb_txn_id(walk->txn) % META_PAGES;
	struct tree trees[2];
	int rc = 0;

	memcpy(trees, walk->map + meta * walk->page_size + META_TREES_AT,
	       sizeof(trees));
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(trees); i++) {
		walk->row_flags =
			i == MAP_MAIN_TABLE ? ROW_IS_TABLE : ROW_OVERFLOWS;
		rc = check_subtree(walk, trees[i].root, trees[i].depth);
	}
	return rc;
}

static int run_flush(void *arg)
{
	struct walk *walk = arg;
	int rc = 0;

	if (!walk_begin(walk))
		return 0;
	for (; rc == 0 && walk->table < walk->env->table_count; walk->table++)
		rc = check_buffered(walk);
	return rc == 0 && walk->map != NULL ? check_own_trees(walk) : rc;
}

static int run_table(void *arg)
{
	struct walk *walk = arg;
	struct tree tree = { 0 };
	int rc;

	if (walk->env->tables[walk->table] == MAP_NO_TABLE || !walk_begin(walk))
		return 0;
	rc = find_tree(walk, &tree);
	if (rc != 0 || tree.depth == 0)
		return rc;
	if (walk->range == NULL)
		return check_subtree(walk, tree.root, tree.depth);
	if (!range_fits(walk, tree.root, tree.depth, (struct range){ 0 }))
		return MDB_CORRUPTED;
	return 0;
}

static int run_list(void *arg)
{
	struct walk *walk = arg;
	struct tree tree = { 0 };

	if (walk->env->tables[walk->table] == MAP_NO_TABLE ||
	    !walk_begin(walk) || find_tree(walk, &tree) != 0)
		return 0;
	walk->leaves->map = walk->map;
	walk->leaves->page_size = walk->page_size;
	walk->leaves->last_page = walk->last_page;
	if (tree.depth > 0 && tree.depth <= DEPTH_MAX)
		(void)list_subtree(walk, tree.root, tree.depth);
	return 0;
}

static int run_sample(void *arg)
{
	struct walk *walk = arg;
	struct tree tree = { 0 };

	if (walk->env->tables[walk->table] != MAP_NO_TABLE &&
	    walk_begin(walk) && find_tree(walk, &tree) == 0 &&
	    tree.depth >= 2 && tree.depth <= DEPTH_MAX && tree.leaf_pages > 0)
		sample_pairs(walk, &tree);
	return 0;
}

struct leaf_pairs store_layout_sample_pairs(const struct store_env *env,
					    MDB_txn *txn, unsigned table)
{
	struct walk walk = { .env = env, .txn = txn, .table = table };

	(void)store_guard(run_sample, &walk);
	return walk.pairs;
}

void store_layout_list_leaves(const struct store_env *env, MDB_txn *txn,
			      unsigned table, struct leaf_list *list)
{
	struct walk walk = {
		.env = env, .txn = txn, .table = table, .leaves = list
	};

	MUST(list->max > 0 && list->max <= ARRAY_LEN(list->pages));
	(void)store_guard(run_list, &walk);
}

int store_layout_check_flush(const struct store_env *env)
{
	struct walk walk = { .env = env, .txn = env->counter };

	return store_guard(run_flush, &walk);
}

int store_layout_check_table(const struct store_txn *txn,
			     const atomic_bool *stop)
{
	struct leaf_list leaves;
	struct walk walk = {
		.env = txn->env,
		.txn = txn->mdb,
		.table = txn->table,
		.stop = stop,
		.leaves = &leaves,
	};

	return store_guard(run_table, &walk);
}

int store_layout_check_range(const struct store_txn *txn, size_t key_size,
			     struct slice from, struct slice to)
{
	const struct range range = { from, to };
	struct walk walk = {
		.env = txn->env,
		.txn = txn->mdb,
		.table = txn->table,
		.range = &range,
		.key_size = key_size,
	};

	return store_guard(run_table, &walk);
}
