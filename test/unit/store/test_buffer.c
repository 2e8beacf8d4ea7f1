#include <criterion/criterion.h>

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <time.h>

#include "store/tables/checkpoint.h"
#include "store/tables/env.h"
#include "store/tables/flush.h"
#include "host_disk.h"

#define KEYS 200
#define SNAPSHOTS 3

static const char *const tables[] = { "rows" };

static struct host_disk host;
static char *dir;
static struct store_env *env;

static void set_up(void)
{
	struct store_env_options options = {
		.map_size = 1 << 30,
		.max_readers = 8,
		.tables = tables,
		.table_count = 1,
	};

	host_disk_init(&host);
	options.path = dir = host_dir_new();
	options.disk = &host.disk;
	cr_assert_eq(store_env_open(&options, &env), ERR_NONE);
}

static void tear_down(void)
{
	store_env_close(&env);
	host_dir_free(&dir);
}

TestSuite(buffer, .init = set_up, .fini = tear_down);

static struct store_key key_of(uint32_t number)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u32(&key, number);
	return key;
}

static void put(struct store_txn *txn, uint32_t number, uint32_t value)
{
	struct store_key key = key_of(number);

	store_put(txn, 0, store_key_slice(&key), 1,
		  slice_of(&value, sizeof(value)));
}

static bool del(struct store_txn *txn, uint32_t number)
{
	struct store_key key = key_of(number);

	return store_del(txn, 0, store_key_slice(&key));
}

static uint32_t number_in(struct store_value value)
{
	uint32_t number;

	memcpy(&number, value.fields.data, sizeof(number));
	return number;
}

/* 0: there is no such row. */
static uint32_t get(struct store_txn *txn, uint32_t number)
{
	struct store_key key = key_of(number);
	struct store_value value;

	return store_get(txn, 0, store_key_slice(&key), &value)
		       ? number_in(value)
		       : 0;
}

static struct store_txn *writer(void)
{
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(env, &txn), ERR_NONE);
	return txn;
}

static uint32_t roll(uint32_t sides)
{
	static uint64_t state = 1;

	state = state * 6364136223846793005u + 1442695040888963407u;
	return (uint32_t)(state >> 33) % sides;
}

struct model {
	uint32_t values[KEYS];
};

/* The nearest row from `at` on in direction `by`; out of range if none. */
static int nearest(const struct model *model, int at, int by)
{
	while (at >= 0 && at < KEYS && model->values[at] == 0)
		at += by;
	return at;
}

/* Seeks, and then goes a few steps either way. False: they disagree. */
static bool walk_agrees(struct store_txn *txn, const struct model *model)
{
	int at = (int)roll(KEYS);
	struct store_key key = key_of((uint32_t)at);
	struct store_cursor cursor;
	bool forward = roll(3) > 0;
	bool same = true;

	store_cursor_init(&cursor, txn, 0);
	if (forward)
		store_cursor_seek(&cursor, store_key_slice(&key));
	else
		store_cursor_seek_before(&cursor, store_key_slice(&key));
	at = forward ? nearest(model, at, 1) : nearest(model, at - 1, -1);
	for (int i = 0; i < 12 && same && cursor.valid; i++) {
		key = key_of((uint32_t)at);
		same = slice_eq(cursor.key, store_key_slice(&key)) &&
		       number_in(cursor.value) == model->values[at];
		forward = roll(4) > 0 ? forward : !forward;
		if (forward)
			store_cursor_next(&cursor);
		else
			store_cursor_prev(&cursor);
		at = forward ? nearest(model, at + 1, 1)
			     : nearest(model, at - 1, -1);
	}
	same = same && cursor.valid == (at >= 0 && at < KEYS);
	store_cursor_fini(&cursor);
	return same;
}

static bool agrees(struct store_txn *txn, const struct model *model)
{
	uint32_t number = roll(KEYS);
	uint64_t count = 0;

	for (unsigned i = 0; i < KEYS; i++)
		count += model->values[i] != 0;
	return store_count(txn, 0) == count &&
	       get(txn, number) == model->values[number] &&
	       walk_agrees(txn, model) && walk_agrees(txn, model);
}

/* Puts or deletes a run of keys. Long runs of deletions leave gaps. */
static bool change(struct store_txn *txn, struct model *model)
{
	uint32_t at = roll(KEYS);
	uint32_t end = at + (roll(3) > 0 ? 1 : roll(50));
	bool deletes = roll(2) > 0;

	for (; at < end && at < KEYS; at++) {
		if (deletes && del(txn, at) != (model->values[at] != 0))
			return false;
		model->values[at] = deletes ? 0 : 1 + roll(1000);
		if (!deletes)
			put(txn, at, model->values[at]);
	}
	return agrees(txn, model);
}

Test(buffer, snapshots_agree_with_a_model_across_flushes_and_aborts)
{
	struct store_txn *snapshots[SNAPSHOTS] = { 0 };
	struct model seen[SNAPSHOTS];
	struct model committed = { 0 };

	for (unsigned round = 0; round < 4000; round++) {
		struct model open = committed;
		struct store_txn *txn = writer();
		unsigned i = roll(SNAPSHOTS);

		for (unsigned n = roll(4); n > 0; n--)
			cr_assert(change(txn, &open), "round %u", round);
		if (snapshots[i] && roll(5) == 0)
			store_end(&snapshots[i]);
		if (!snapshots[i]) {
			cr_assert_not(store_read_begin(env, &snapshots[i]));
			seen[i] = committed;
		}
		if (roll(8) == 0) {
			store_end(&txn);
		} else {
			cr_assert_not(store_commit(&txn));
			committed = open;
		}
		if (roll(25) == 0)
			cr_assert_not(store_env_flush(env));
		cr_assert(agrees(snapshots[i], &seen[i]), "round %u", round);
	}
	for (unsigned i = 0; i < SNAPSHOTS; i++)
		if (snapshots[i])
			store_end(&snapshots[i]);
}

Test(buffer, a_bound_cursor_ends_with_its_prefix)
{
	struct store_key from = key_of(0x100);
	struct store_txn *txn = writer();
	struct store_cursor cursor;
	uint32_t sum = 0;

	put(txn, 0x101, 1);
	put(txn, 0x200, 100);
	put(txn, 0x202, 100);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	cr_assert_eq(store_env_flush(env), ERR_NONE);
	txn = writer();
	put(txn, 0x102, 2);
	put(txn, 0x201, 100);
	cr_assert(del(txn, 0x200));
	store_cursor_init(&cursor, txn, 0);
	store_cursor_bound(&cursor, slice_first(store_key_slice(&from), 3));
	for (bool on = store_cursor_seek(&cursor, store_key_slice(&from)); on;
	     on = store_cursor_next(&cursor))
		sum += number_in(cursor.value);
	store_cursor_fini(&cursor);
	store_end(&txn);
	cr_assert_eq(sum, 3);
}

Test(buffer, a_bound_cursor_and_a_gap_hide_no_later_row)
{
	struct store_key from = key_of(0x100);
	struct store_txn *txn = writer();
	struct store_cursor cursor;

	for (uint32_t key = 0x100; key < 0x300; key++)
		put(txn, key, key);
	for (uint32_t key = 0x100; key < 0x280; key++)
		cr_assert(del(txn, key));
	store_cursor_init(&cursor, txn, 0);
	store_cursor_bound(&cursor, slice_first(store_key_slice(&from), 3));
	cr_assert_not(store_cursor_seek(&cursor, store_key_slice(&from)));
	store_cursor_bound(&cursor, SLICE_NONE);
	cr_assert(store_cursor_seek(&cursor, store_key_slice(&from)));
	cr_assert_eq(number_in(cursor.value), 0x280);
	store_cursor_bound(&cursor, slice_first(store_key_slice(&from), 3));
	cr_assert_not(store_cursor_seek(&cursor, store_key_slice(&from)));
	store_cursor_fini(&cursor);
	store_end(&txn);
}

Test(buffer, a_bound_cursor_may_begin_before_its_prefix)
{
	struct store_key prefix = key_of(0x100);
	struct store_txn *txn = writer();
	struct store_cursor cursor;

	put(txn, 0x001, 1);
	put(txn, 0x101, 2);
	cr_assert(del(txn, 0x001));
	store_cursor_init(&cursor, txn, 0);
	store_cursor_bound(&cursor, slice_first(store_key_slice(&prefix), 3));
	cr_assert(store_cursor_seek(&cursor, SLICE_NONE));
	cr_assert_eq(number_in(cursor.value), 2);
	store_cursor_fini(&cursor);
	store_end(&txn);
}

Test(buffer, many_commits_of_one_row_write_few_pages)
{
	for (uint32_t i = 1; i <= 1000; i++) {
		struct store_txn *txn = writer();

		put(txn, i % 10, i);
		cr_assert_not(store_commit(&txn));
	}
	cr_assert_not(store_env_flush(env));
	cr_assert_lt(store_checkpoint_dirty(env), 20 * 4096);
}

/* An idle reader keeps its LMDB snapshot, but only until the next flush. */
Test(buffer, reused_readers_see_each_flush)
{
	for (uint32_t n = 1; n <= 3; n++) {
		struct store_txn *txn = writer();
		struct store_txn *idle, *busy;

		put(txn, 0, n);
		cr_assert_not(store_commit(&txn));
		cr_assert_not(store_read_begin(env, &idle));
		cr_assert_not(store_read_begin(env, &busy));
		cr_expect_eq(get(idle, 0), n);
		cr_expect_eq(get(busy, 0), n);
		store_end(&idle);
		txn = writer();
		put(txn, 1, n);
		cr_assert_not(store_commit(&txn));
		cr_assert_not(store_env_flush(env));
		cr_expect_eq(get(busy, 1), n - 1);
		store_end(&busy);
		cr_assert_not(store_read_begin(env, &idle));
		cr_assert_not(store_read_begin(env, &busy));
		cr_expect_eq(get(idle, 1), n);
		cr_expect_eq(get(busy, 1), n);
		store_end(&idle);
		store_end(&busy);
	}
}

Test(buffer, is_flushed_when_it_is_large)
{
	uint64_t before, after, size;

	store_env_fill(env, &before, &size);
	for (uint32_t i = 0; i < STORE_BUFFER_MAX / 32; i += 64) {
		struct store_txn *txn = writer();

		for (uint32_t n = 0; n < 64; n++)
			put(txn, i + n, 1);
		cr_assert_not(store_commit(&txn));
	}
	store_env_fill(env, &after, &size);
	cr_assert_gt(after, before);
}

Test(buffer, finds_more_rows_than_its_hash_table_takes)
{
	struct store_txn *txn = writer();
	unsigned wrong = 0;

	for (uint32_t i = 1; i <= 50000; i++)
		put(txn, 2 * i, i);
	for (uint32_t i = 1; i <= 50000; i++)
		wrong += get(txn, 2 * i) != i || get(txn, 2 * i + 1) != 0;
	cr_assert_eq(wrong, 0);
	store_end(&txn);
}

#define MAILBOXES 300
#define MESSAGES 20000

static void put_message(struct store_txn *txn, uint64_t mailbox, uint32_t uid)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u64(&key, mailbox);
	store_key_u32(&key, uid);
	store_put(txn, 0, store_key_slice(&key), 1, SLICE_NONE);
}

/* Each row is in order, and a search from the top finds it too. */
static uint64_t count_sorted_rows(struct store_txn *txn)
{
	struct store_cursor walk, search;
	struct store_key last;
	uint64_t count = 0;

	store_key_init(&last);
	store_cursor_init(&walk, txn, 0);
	store_cursor_init(&search, txn, 0);
	for (bool more = store_cursor_seek(&walk, SLICE_NONE); more;
	     more = store_cursor_next(&walk)) {
		count += slice_cmp(store_key_slice(&last), walk.key) < 0 &&
			 store_cursor_seek(&search, walk.key) &&
			 slice_eq(search.key, walk.key);
		store_key_init(&last);
		store_key_raw(&last, walk.key);
	}
	store_cursor_fini(&search);
	store_cursor_fini(&walk);
	return count;
}

Test(buffer, sorts_and_counts_ascending_keys_and_keys_between_them)
{
	struct store_txn *txn = writer();
	uint32_t uids[MAILBOXES] = { 0 };

	for (unsigned i = 1; i < MESSAGES; i++) {
		uint32_t mailbox = roll(roll(2) ? 3 : MAILBOXES);

		uids[mailbox] += 4;
		put_message(txn, mailbox,
			    roll(4) ? uids[mailbox] : roll(uids[mailbox]));
		if (i % 4000 != 0)
			continue;
		cr_assert_eq(count_sorted_rows(txn), store_count(txn, 0));
		cr_assert_eq(store_commit(&txn), ERR_NONE);
		cr_assert_eq(store_env_flush(env), ERR_NONE);
		txn = writer();
	}
	cr_assert_gt(store_count(txn, 0), MESSAGES * 3 / 4);
	cr_assert_eq(count_sorted_rows(txn), store_count(txn, 0));
	store_end(&txn);
}

Test(buffer, a_key_past_those_of_its_mailbox_says_nothing_of_other_mailboxes)
{
	struct store_txn *txn = writer();

	for (uint64_t mailbox = 1; mailbox <= MAILBOXES; mailbox++)
		put_message(txn, mailbox, 1);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	cr_assert_eq(store_env_flush(env), ERR_NONE);
	txn = writer();
	for (uint64_t mailbox = 1; mailbox <= MAILBOXES; mailbox++) {
		put_message(txn, mailbox, 0);
		put_message(txn, mailbox, 1);
		put_message(txn, mailbox, 2);
	}
	cr_assert_eq(store_count(txn, 0), 3 * MAILBOXES);
	store_end(&txn);
}

#define COMMITS 3000

static _Atomic uint32_t acknowledged;

/* Commit n sets the rows 0 and 1 to n, and adds the row n + 1. */
static void *read_along(void *arg)
{
	bool *wrong = arg;
	uint32_t least = 0;

	while (least < COMMITS && !*wrong) {
		uint32_t told = atomic_load(&acknowledged);
		struct store_txn *txn;
		uint32_t n;

		if (store_read_begin(env, &txn) != ERR_NONE) {
			*wrong = true;
			break;
		}
		n = get(txn, 0);
		*wrong = n < least || n < told || get(txn, 1) != n ||
			 get(txn, n + 2) != 0 ||
			 store_count(txn, 0) != (n > 0 ? n + 2 : 0);
		least = n;
		store_end(&txn);
	}
	return NULL;
}

Test(buffer, readers_on_other_threads_see_whole_commits_in_order)
{
	pthread_t threads[2];
	bool wrong[2] = { false, false };

	for (unsigned i = 0; i < 2; i++)
		cr_assert_not(pthread_create(&threads[i], NULL, read_along,
					     &wrong[i]));
	for (uint32_t n = 1; n <= COMMITS; n++) {
		struct store_txn *txn = writer();

		put(txn, 0, COMMITS + 1);
		put(txn, n + 2, 1);
		store_end(&txn);
		txn = writer();
		put(txn, 0, n);
		put(txn, n + 1, 1);
		put(txn, 1, n);
		cr_assert_not(store_commit(&txn));
		atomic_store(&acknowledged, n);
		if (n % 7 == 0)
			cr_assert_not(store_env_flush(env));
	}
	for (unsigned i = 0; i < 2; i++) {
		pthread_join(threads[i], NULL);
		cr_assert_not(wrong[i]);
	}
}

/* As when the scheduler takes the thread's core away. */
static void stall(int signum)
{
	const struct timespec pause = { .tv_nsec = 500 * 1000 };

	(void)signum;
	/* tidy: allow nanosleep: the stall is what is tested */
	(void)nanosleep(&pause, NULL);
}

/* LMDB can return an old transaction id with newer rows. */
Test(buffer, a_reader_that_stalls_across_flushes_sees_one_state)
{
	const struct sigaction action = { .sa_handler = stall };
	pthread_t thread;
	bool wrong = false;

	cr_assert_not(sigaction(SIGUSR1, &action, NULL));
	cr_assert_not(pthread_create(&thread, NULL, read_along, &wrong));
	for (uint32_t n = 1; n <= COMMITS; n++) {
		struct store_txn *txn = writer();

		put(txn, 0, n);
		put(txn, n + 1, 1);
		put(txn, 1, n);
		cr_assert_not(store_commit(&txn));
		atomic_store(&acknowledged, n);
		if (n % 2 == 1) {
			stall(0); /* the reader runs again meanwhile */
			(void)pthread_kill(thread, SIGUSR1);
		}
		cr_assert_not(store_env_flush(env));
	}
	pthread_join(thread, NULL);
	cr_assert_not(wrong);
}
