#include <criterion/criterion.h>

#include "store/tables/journal.h"
#include "host_disk.h"

enum {
	FRUIT,
	TREE,
	TABLES
};

static const char *const tables[] = { "fruit", "tree" };

struct fix {
	struct host_disk host;
	char *dir;
	struct store_env *env;
};

static void open_env(struct fix *f)
{
	const struct store_env_options options = { .disk = &f->host.disk,
						   .path = f->dir,
						   .map_size = 1u << 24,
						   .max_readers = 4,
						   .tables = tables,
						   .table_count = TABLES };

	cr_assert_eq(store_env_open(&options, &f->env), ERR_NONE);
}

static void fix_init(struct fix *f)
{
	f->dir = host_dir_new();
	host_disk_init(&f->host);
	open_env(f);
}

static void fix_free(struct fix *f)
{
	if (f->env)
		store_env_close(&f->env);
	host_dir_free(&f->dir);
}

static struct store_txn *writer(struct fix *f)
{
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(f->env, &txn), ERR_NONE);
	return txn;
}

static struct store_txn *reader(struct fix *f)
{
	struct store_txn *txn;

	cr_assert_eq(store_read_begin(f->env, &txn), ERR_NONE);
	return txn;
}

static void put(struct store_txn *txn, unsigned table, const char *key,
		const char *fields)
{
	store_put(txn, table, slice_str(key), 1, slice_str(fields));
}

static void put_one(struct fix *f, const char *key, const char *fields)
{
	struct store_txn *txn = writer(f);

	put(txn, FRUIT, key, fields);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
}

static bool only_fruit(unsigned *table, struct slice *key unused_arg)
{
	return *table == FRUIT;
}

/* `expected` has the keys one after another; NULL: they are unknown. */
static void expect_written(struct fix *f, struct store_mark *mark,
			   const char *expected)
{
	struct store_txn *txn = reader(f);
	struct buf entries = { 0 };
	struct buf keys = { 0 };
	struct slice key;
	unsigned table;

	cr_assert_eq(store_journal_read(txn, only_fruit, mark, &entries),
		     expected != NULL);
	for (struct slice rest = buf_slice(&entries);
	     store_journal_next(&rest, &table, &key);)
		buf_add_slice(&keys, key);
	cr_assert_str_eq(buf_cstr(&keys), expected ? expected : "");
	buf_fini(&entries);
	buf_fini(&keys);
	store_end(&txn);
}

Test(store_journal, a_mark_never_passes_an_open_transaction)
{
	struct fix f;
	struct store_mark mark = { 0 };
	struct store_txn *txn;

	fix_init(&f);
	txn = writer(&f);
	put(txn, FRUIT, "a", "unnoticed");
	expect_written(&f, &mark, NULL);
	cr_assert_eq(mark.journal, 0);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	expect_written(&f, &mark, NULL);

	txn = writer(&f);
	put(txn, FRUIT, "b", "1");
	put(txn, FRUIT, "b", "2");
	put(txn, TREE, "c", "");
	expect_written(&f, &mark, "b");
	store_del(txn, FRUIT, SLICE_LIT("a"));
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	expect_written(&f, &mark, "ba");
	expect_written(&f, &mark, "");
	put_one(&f, "b", "3");
	expect_written(&f, &mark, "b");

	store_env_close(&f.env);
	open_env(&f);
	expect_written(&f, &mark, NULL);
	fix_free(&f);
}

Test(store_journal, it_overflows_only_if_it_is_not_read)
{
	struct fix f;
	struct store_mark mark = { 0 };
	char key[501] = { 0 };

	memset(key, 'k', sizeof(key) - 1);
	fix_init(&f);
	expect_written(&f, &mark, NULL);
	for (size_t i = 0; i < 3 * STORE_JOURNAL_MAX / sizeof(key); i++) {
		put_one(&f, key, "");
		expect_written(&f, &mark, key);
	}
	for (size_t i = 0; i <= STORE_JOURNAL_MAX / sizeof(key); i++)
		put_one(&f, key, "");
	expect_written(&f, &mark, NULL);
	put_one(&f, "a", "");
	expect_written(&f, &mark, "a");
	fix_free(&f);
}

static void keep(struct fix *f)
{
	struct store_txn *txn = reader(f);

	store_journal_keep(txn, only_fruit, true);
	store_end(&txn);
}

/* Applies the log entries after `index`. NULL: they write nothing. */
static void apply(struct fix *f, uint64_t index, const char *key)
{
	struct store_txn *txn = writer(f);

	store_journal_note_index(txn, index);
	if (key)
		put(txn, FRUIT, key, "");
	cr_assert_eq(store_commit(&txn), ERR_NONE);
}

static void expect_after(struct fix *f, uint64_t index, const char *expected)
{
	expect_written(f, &(struct store_mark){ .index = index }, expected);
}

Test(store_journal, a_log_index_finds_all_later_writes)
{
	struct fix f;

	fix_init(&f);
	apply(&f, 5, "a");
	keep(&f);
	apply(&f, 10, "b");
	apply(&f, 20, NULL);
	apply(&f, 30, "c");
	apply(&f, 40, "d");
	expect_after(&f, 9, NULL);
	expect_after(&f, 10, "bcd");
	expect_after(&f, 19, "bcd");
	expect_after(&f, 20, "cd");
	expect_after(&f, 39, "cd");
	expect_after(&f, 40, "d");
	fix_free(&f);
}

Test(store_journal, a_kept_one_drops_only_its_oldest_entries)
{
	char key[501] = { 0 };
	const uint64_t fit = STORE_JOURNAL_MAX / sizeof(key);
	struct buf expected = { 0 };
	struct store_txn *txn;
	struct fix f;

	memset(key, 'k', sizeof(key) - 1);
	fix_init(&f);
	keep(&f);
	for (uint64_t index = 0; index < 2 * fit; index++)
		apply(&f, index, key);
	for (uint64_t i = 0; i < fit / 2; i++)
		buf_add_str(&expected, key);
	expect_after(&f, fit - 1, NULL);
	expect_after(&f, 2 * fit - fit / 2, buf_cstr(&expected));

	/* One transaction that does not fit. */
	txn = writer(&f);
	store_journal_note_index(txn, 2 * fit);
	for (uint64_t i = 0; i <= fit; i++) {
		key[0] = (char)('A' + i % 50);
		key[1] = (char)('A' + i / 50);
		put(txn, FRUIT, key, "");
	}
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	keep(&f);
	apply(&f, 3 * fit, "a");
	expect_after(&f, 2 * fit, NULL);
	expect_after(&f, 3 * fit, "a");
	buf_fini(&expected);
	fix_free(&f);
}
