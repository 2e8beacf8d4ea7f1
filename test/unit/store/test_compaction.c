/*
 * Online compaction of an environment, checked against a model of its rows.
 */
#include <criterion/criterion.h>

#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/random.h"
#include "host_disk.h"
#include "store/tables/checkpoint.h"
#include "store/tables/compaction.h"
#include "store/tables/flush.h"
#include "../../support/drivers.h"

#define TABLES 3 /* the last one stays empty */
#define ROWS 2000
#define READERS 4
#define KIB 1024

static const char *const tables[TABLES] = { "one", "two", "empty" };

/* The stamp of each row; 0: absent. Even rows are in the first table. */
struct model {
	uint32_t stamps[ROWS];
};

struct fix {
	struct host_disk host;
	struct random_seeded random;
	char *dir;
	struct store_env *env;
	struct model now;
	struct model durable; /* at the last checkpoint that was begun */
	uint64_t index;
	uint32_t stamp;
	struct store_compaction *compaction;
	struct store_compaction_status status;
};

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static enum err fix_open(struct fix *f)
{
	const struct store_env_options options = {
		.path = f->dir,
		.map_size = 1024 << 20,
		.max_readers = READERS,
		.tables = tables,
		.table_count = TABLES,
		.disk = &f->host.disk,
	};

	return store_env_open(&options, &f->env);
}

static struct store_key key_of(uint32_t row)
{
	struct store_key key;

	store_key_init(&key);
	store_key_u32(&key, row);
	return key;
}

/* Some rows are too large for a leaf. */
static void fields_of(uint32_t stamp, struct buf *out)
{
	size_t len = stamp % 53 == 0 ? 6000 : 400 + stamp * 7 % 600;

	buf_clear(out);
	buf_printf(out, "stamp %u.", stamp);
	memset(buf_reserve(out, len), 'x', len);
	out->len += len;
}

static void set_row(struct fix *f, struct store_txn *txn, uint32_t row,
		    bool present)
{
	struct store_key key = key_of(row);
	struct buf fields = { 0 };

	f->now.stamps[row] = present ? ++f->stamp : 0;
	fields_of(f->stamp, &fields);
	if (present)
		store_put(txn, row % 2, store_key_slice(&key), 1,
			  buf_slice(&fields));
	else
		store_del(txn, row % 2, store_key_slice(&key));
	buf_fini(&fields);
}

static void change_some(struct fix *f)
{
	struct random *random = &f->random.random;
	struct store_txn *txn;

	MUST(store_write_begin(f->env, &txn) == ERR_NONE);
	for (unsigned i = 0; i < 20; i++)
		set_row(f, txn, (uint32_t)random_range(random, 0, ROWS - 1),
			random_range(random, 0, 3) == 0);
	MUST(store_commit(&txn) == ERR_NONE);
}

static enum err checkpoint_begin(struct fix *f)
{
	f->durable = f->now;
	return store_checkpoint_begin(f->env, ++f->index, 1);
}

static enum err checkpoint(struct fix *f)
{
	enum err err = checkpoint_begin(f);

	return err == ERR_NONE ? store_checkpoint_sync(f->env) : err;
}

/* Keeps `kept` pairs of rows in every ten. */
static void write_all(struct fix *f, unsigned kept)
{
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(f->env, &txn), ERR_NONE);
	for (uint32_t row = 0; row < ROWS; row++)
		if (kept == 10 || row / 2 % 10 >= kept)
			set_row(f, txn, row, kept == 10);
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	cr_assert_eq(checkpoint(f), ERR_NONE);
}

static void fix_init(struct fix *f, unsigned kept)
{
	*f = (struct fix){ .dir = host_dir_new() };
	log_set_sink(quiet, NULL);
	host_disk_init(&f->host);
	random_seeded_init(&f->random, 1);
	cr_assert_eq(fix_open(f), ERR_NONE);
	write_all(f, 10);
	if (kept < 10)
		write_all(f, kept);
}

static void fix_close(struct fix *f)
{
	if (f->compaction)
		store_compaction_free(&f->compaction);
	if (f->env)
		store_env_close(&f->env);
}

static void fix_fini(struct fix *f)
{
	fix_close(f);
	host_dir_free(&f->dir);
	fault_set_tune(NULL);
}

static bool shows(struct store_txn *txn, const struct model *model)
{
	struct buf fields = { 0 };
	uint64_t count = 0;
	bool right = true;

	for (uint32_t row = 0; right && row < ROWS; row++) {
		struct store_key key = key_of(row);
		struct store_value value;
		bool found =
			store_get(txn, row % 2, store_key_slice(&key), &value);

		count += found;
		right = found == (model->stamps[row] != 0);
		if (!right || !found)
			continue;
		fields_of(model->stamps[row], &fields);
		right = slice_eq(value.fields, buf_slice(&fields));
	}
	buf_fini(&fields);
	return right && store_count(txn, 0) + store_count(txn, 1) == count &&
	       store_txn_error(txn) == ERR_NONE;
}

static bool has(struct fix *f, const struct model *model)
{
	struct store_txn *txn;
	bool right;

	cr_assert_eq(store_read_begin(f->env, &txn), ERR_NONE);
	right = shows(txn, model);
	store_end(&txn);
	return right;
}

/* As after a crash: the state is that of the last checkpoint. */
static void expect_durable(struct fix *f)
{
	struct store_position at;

	fix_close(f);
	cr_assert_eq(fix_open(f), ERR_NONE);
	store_checkpoint_last(f->env, &at);
	cr_assert_eq(at.index, f->index);
	cr_assert(has(f, &f->durable));
	f->now = f->durable;
}

static bool has_copy(const struct fix *f)
{
	char *path = host_path(f->dir, "compact/data.mdb");
	bool found = access(path, F_OK) == 0;

	mem_free(path);
	return found;
}

static void begin(struct fix *f, enum store_compaction_kind kind)
{
	const struct store_compaction_options options = { .kind = kind };

	if (f->compaction)
		store_compaction_free(&f->compaction);
	f->compaction = store_compaction_new(f->env, &options);
}

/* Steps until something else is asked for; `busy`: with flushes in between. */
static enum err run(struct fix *f, bool busy)
{
	enum err err;

	do {
		err = store_compaction_step(f->compaction, &f->status);
		if (busy && err == ERR_NONE) {
			change_some(f);
			err = store_env_flush(f->env);
		}
	} while (err == ERR_NONE && f->status.next == COMPACTION_NEXT_STEP);
	return err;
}

static enum err run_to_end(struct fix *f, bool busy)
{
	enum err err;

	while ((err = run(f, busy)) == ERR_NONE &&
	       f->status.next == COMPACTION_NEXT_CHECKPOINT &&
	       (err = checkpoint(f)) == ERR_NONE)
		;
	return err;
}

static void run_until_ready(struct fix *f)
{
	begin(f, COMPACTION_QUICK);
	cr_assert_eq(run(f, false), ERR_NONE);
	cr_assert(f->status.copied);
	cr_assert_eq(f->status.next, COMPACTION_NEXT_CHECKPOINT);
}

/* A file whose pages are mostly free. */
static void fix_init_hollow(struct fix *f)
{
	fix_init(f, 10);
	write_all(f, 10);
	write_all(f, 2);
}

Test(compaction, gives_free_pages_back_and_keeps_every_row)
{
	struct fix f;

	fix_init_hollow(&f);
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(f.status.swapped && f.status.next == COMPACTION_NEXT_END);
	cr_assert_lt(f.status.after, f.status.before / 6);
	cr_assert(!has_copy(&f));
	cr_assert(has(&f, &f.now));
	expect_durable(&f);
	fix_fini(&f);
}

Test(compaction, the_new_file_survives_writes_after_its_checkpoint)
{
	struct fix f;

	fix_init_hollow(&f);
	for (unsigned round = 0; round < 2; round++) {
		begin(&f, COMPACTION_THOROUGH);
		cr_assert_eq(run_to_end(&f, false), ERR_NONE);
		cr_assert(f.status.swapped);
		for (unsigned i = 0; i < 20; i++) {
			change_some(&f);
			cr_assert_eq(store_env_flush(f.env), ERR_NONE);
		}
		cr_assert(has(&f, &f.now));
	}
	expect_durable(&f);
	fix_fini(&f);
}

Test(compaction, only_a_thorough_one_fills_pages_and_only_once)
{
	struct fix f;

	fix_init(&f, 10);
	begin(&f, COMPACTION_THOROUGH);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	write_all(&f, 7);
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(!f.status.copied);
	begin(&f, COMPACTION_THOROUGH);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(f.status.swapped);
	cr_assert_lt(f.status.after, f.status.done * 13 / 10 + 64 * KIB);
	begin(&f, COMPACTION_THOROUGH);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(!f.status.copied);
	cr_assert(has(&f, &f.now));
	fix_fini(&f);
}

/* Rows of the third table, which the model does not have. */
static void write_extra(struct fix *f, uint32_t step, bool present)
{
	static const uint8_t fields[200];
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(f->env, &txn), ERR_NONE);
	for (uint32_t row = 0; row < 30000; row += step) {
		struct store_key key = key_of(row);

		if (present)
			store_put(txn, 2, store_key_slice(&key), 1,
				  slice_of(fields, sizeof(fields)));
		else
			store_del(txn, 2, store_key_slice(&key));
		if (row % 500 > 0)
			continue;
		/* Often, so that freed pages are used again. */
		cr_assert_eq(store_commit(&txn), ERR_NONE);
		cr_assert_eq(checkpoint(f), ERR_NONE);
		cr_assert_eq(store_write_begin(f->env, &txn), ERR_NONE);
	}
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	cr_assert_eq(checkpoint(f), ERR_NONE);
}

Test(compaction, a_careful_one_finds_half_empty_pages)
{
	struct fix f;

	fix_init(&f, 10);
	write_extra(&f, 1, true);
	begin(&f, COMPACTION_CAREFUL);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(!f.status.copied);
	write_extra(&f, 2, false);
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(!f.status.copied);
	begin(&f, COMPACTION_CAREFUL);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(f.status.swapped);
	/* The estimate is within a twentieth. */
	cr_assert_lt(f.status.after, f.status.total / 20 * 21);
	cr_assert_gt(f.status.after, f.status.total / 20 * 19);
	fix_fini(&f);
}

Test(compaction, an_open_snapshot_keeps_the_old_file)
{
	struct store_txn *txn;
	struct model then;
	struct fix f;

	fix_init_hollow(&f);
	change_some(&f); /* in the buffer only */
	then = f.now;
	cr_assert_eq(store_read_begin(f.env, &txn), ERR_NONE);
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run_to_end(&f, true), ERR_NONE);
	cr_assert(f.status.swapped && f.status.next == COMPACTION_NEXT_WAIT);
	cr_assert(has(&f, &f.now));
	/* The next compaction waits for it too. */
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run(&f, false), ERR_NONE);
	cr_assert_eq(f.status.next, COMPACTION_NEXT_WAIT);
	cr_assert(shows(txn, &then));
	store_end(&txn);
	cr_assert_eq(run(&f, false), ERR_NONE);
	cr_assert_eq(f.status.next, COMPACTION_NEXT_END);
	fix_fini(&f);
}

static void write_meanwhile(void *arg, enum host_call call unused_arg,
			    const char *path unused_arg)
{
	change_some(arg);
}

Test(compaction, commits_during_the_swap_are_kept)
{
	struct fix f;

	fix_init_hollow(&f);
	run_until_ready(&f);
	cr_assert_eq(checkpoint_begin(&f), ERR_NONE);
	fault_set_tune("store_buffer=1"); /* each would flush */
	f.host.before = write_meanwhile;
	f.host.arg = &f;
	cr_assert_eq(store_checkpoint_sync(f.env), ERR_NONE);
	f.host.before = NULL;
	cr_assert_eq(run(&f, false), ERR_NONE);
	cr_assert(f.status.swapped);
	cr_assert(has(&f, &f.now));
	cr_assert_eq(store_env_flush(f.env), ERR_NONE);
	cr_assert(has(&f, &f.now));
	expect_durable(&f);
	fix_fini(&f);
}

Test(compaction, a_flush_after_the_pin_puts_the_swap_off)
{
	struct fix f;

	fix_init_hollow(&f);
	run_until_ready(&f);
	for (unsigned i = 1; i <= COMPACTION_TRIES_MAX; i++) {
		cr_assert_eq(checkpoint_begin(&f), ERR_NONE);
		change_some(&f);
		cr_assert_eq(store_env_flush(f.env), ERR_NONE);
		cr_assert_eq(store_checkpoint_sync(f.env), ERR_NONE);
		cr_assert_eq(run(&f, false),
			     i < COMPACTION_TRIES_MAX ? ERR_NONE : ERR_BUSY);
		cr_assert(!f.status.swapped);
	}
	cr_assert(has(&f, &f.now));
	expect_durable(&f);
	fix_fini(&f);
}

static enum err free_64k(struct disk *disk unused_arg,
			 const char *path unused_arg, uint64_t *free_r)
{
	*free_r = 64 * KIB;
	return ERR_NONE;
}

Test(compaction, needs_room_for_the_copy)
{
	struct fix f;

	fix_init_hollow(&f);
	f.host.disk.free_space = free_64k;
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run(&f, false), ERR_FULL);
	cr_assert(!has_copy(&f));
	fix_fini(&f);
}

Test(compaction, a_damaged_row_is_not_copied)
{
	struct buf map;
	struct fix f;
	uint8_t *at;

	fix_init_hollow(&f);
	fix_close(&f);
	map = host_file_get(f.dir, "data.mdb");
	while ((at = memmem(map.data, map.len, "stamp 2001.", 11)))
		at[0] = 'S';
	host_file_put(f.dir, "data.mdb", buf_slice(&map));
	buf_fini(&map);
	cr_assert_eq(fix_open(&f), ERR_NONE);
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run_to_end(&f, false), ERR_CORRUPT);
	store_compaction_free(&f.compaction);
	cr_assert(!has_copy(&f));
	fix_fini(&f);
}

/* False: the compaction has fewer calls than `nth`. */
static bool fail_at(uint64_t nth, enum err with)
{
	struct store_txn *txn;
	struct fix f;
	bool hit;

	fix_init_hollow(&f);
	f.host.fail_at = f.host.calls + nth;
	f.host.fail_with = with;
	begin(&f, COMPACTION_QUICK);
	(void)run_to_end(&f, false);
	store_compaction_free(&f.compaction);
	hit = f.host.hit;
	f.host.fail_at = 0;
	cr_assert(has(&f, &f.now));
	if (store_write_begin(f.env, &txn) == ERR_NONE) {
		store_end(&txn);
		cr_assert(!has_copy(&f));
		change_some(&f);
		cr_assert_eq(checkpoint(&f), ERR_NONE);
	}
	fix_close(&f);
	cr_assert_eq(fix_open(&f), ERR_NONE);
	cr_assert(has(&f, &f.now), "call %d", (int)nth);
	cr_assert(!has_copy(&f));
	fix_fini(&f);
	return hit;
}

Test(compaction, a_failure_of_any_call_loses_nothing)
{
	uint64_t nth = 1;

	while (fail_at(nth, ERR_FULL) && fail_at(nth, ERR_IO))
		nth++;
	cr_assert_gt(nth, 12);
}

#ifdef ENABLE_FAULTS

/* ---- with threads ---- */

struct crowd {
	struct store_env *env;
	atomic_bool over;
	_Atomic uint64_t committed;
};

static uint64_t counter_get(struct store_txn *txn, uint32_t row)
{
	struct store_key key = key_of(row);
	struct store_value value;
	uint64_t count = 0;

	if (store_get(txn, 2, store_key_slice(&key), &value))
		memcpy(&count, value.fields.data, sizeof(count));
	return count;
}

/* Each commit raises one of 64 counters and their sum. */
static void *count_up(void *arg)
{
	struct crowd *crowd = arg;

	for (uint64_t n = 1; !atomic_load(&crowd->over); n++) {
		const uint32_t rows[] = { (uint32_t)(n % 64), 64 };
		struct store_txn *txn;

		MUST(store_write_begin(crowd->env, &txn) == ERR_NONE);
		for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
			struct store_key key = key_of(rows[i]);
			uint64_t count = counter_get(txn, rows[i]) + 1;

			store_put(txn, 2, store_key_slice(&key), 1,
				  slice_of(&count, sizeof(count)));
		}
		MUST(store_commit(&txn) == ERR_NONE);
		atomic_store(&crowd->committed, n);
		sched_yield();
	}
	return NULL;
}

static void *add_up(void *arg)
{
	struct crowd *crowd = arg;

	while (!atomic_load(&crowd->over)) {
		uint64_t committed = atomic_load(&crowd->committed);
		struct store_txn *txn;
		uint64_t sum = 0;

		MUST(store_read_begin(crowd->env, &txn) == ERR_NONE);
		for (uint32_t row = 0; row < 64; row++)
			sum += counter_get(txn, row);
		MUST(sum == counter_get(txn, 64) && sum >= committed);
		store_end(&txn);
		sched_yield();
	}
	return NULL;
}

Test(compaction, readers_and_a_writer_see_no_swap)
{
	struct crowd crowd = { 0 };
	pthread_t threads[3];
	struct store_txn *txn;
	unsigned swaps = 0;
	struct fix f;

	fix_init(&f, 1);
	fault_set_tune("compaction_always=1,compaction_slice=20000,"
		       "store_buffer=2000,compaction_buffer=2500");
	crowd.env = f.env;
	for (unsigned i = 0; i < ARRAY_LEN(threads); i++)
		MUST(pthread_create(&threads[i], NULL, i ? add_up : count_up,
				    &crowd) == 0);
	while (swaps < 30 || atomic_load(&crowd.committed) < 1000) {
		enum err err;

		begin(&f, COMPACTION_QUICK);
		err = run_to_end(&f, false);
		cr_assert(err == ERR_NONE || err == ERR_BUSY);
		swaps += f.status.swapped;
	}
	atomic_store(&crowd.over, true);
	for (unsigned i = 0; i < ARRAY_LEN(threads); i++)
		MUST(pthread_join(threads[i], NULL) == 0);
	cr_assert_eq(store_read_begin(f.env, &txn), ERR_NONE);
	cr_assert_eq(counter_get(txn, 64), atomic_load(&crowd.committed));
	cr_assert(shows(txn, &f.now));
	store_end(&txn);
	fix_fini(&f);
}

/* ---- catching up ---- */

static bool catches_up(void)
{
	struct fix f;
	bool right;

	fix_init_hollow(&f);
	fault_set_tune("compaction_slice=5000");
	begin(&f, COMPACTION_QUICK);
	right = run_to_end(&f, true) == ERR_NONE && f.status.swapped &&
		has(&f, &f.now);
	if (right)
		expect_durable(&f);
	fix_fini(&f);
	return right;
}

Test(compaction, rows_that_change_during_the_copy_are_copied_again)
{
	cr_assert(catches_up());
	cr_assert_gt(fault_probe_hits("compaction: a copied row has changed"),
		     50);
}

Test(compaction, M90_changes_that_are_not_noted_are_noticed)
{
	fault_set_mutant("M90");
	cr_assert(!catches_up());
}

Test(compaction, gives_up_if_it_cannot_catch_up)
{
	struct fix f;

	fix_init_hollow(&f);
	fault_set_tune("compaction_slice=1000,compaction_backlog=200");
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run_to_end(&f, true), ERR_BUSY);
	store_compaction_free(&f.compaction);
	cr_assert(!has_copy(&f));
	cr_assert(has(&f, &f.now));
	fix_fini(&f);
}

/* ---- crashes ---- */

enum found {
	FOUND_WRONG,
	FOUND_OLD,
	FOUND_NEW
};

static enum found die_at(const char *spec)
{
	enum found found = FOUND_WRONG;
	struct model old;
	struct fix f;
	pid_t child;
	int status;

	fix_init_hollow(&f);
	old = f.now;
	fix_close(&f);
	child = fork();
	cr_assert_geq(child, 0);
	if (child == 0) {
		MUST(fix_open(&f) == ERR_NONE);
		fault_set_crash_at(spec);
		change_some(&f);
		begin(&f, COMPACTION_QUICK);
		_exit(run_to_end(&f, false) == ERR_NONE ? 0 : 1);
	}
	cr_assert_eq(waitpid(child, &status, 0), child);
	cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == 86, "%s", spec);
	if (fix_open(&f) == ERR_NONE && !has_copy(&f)) {
		struct store_position at;

		store_checkpoint_last(f.env, &at);
		if (at.index == f.index && has(&f, &old))
			found = FOUND_OLD;
		if (at.index == f.index + 1 && !has(&f, &old)) {
			struct store_txn *txn;

			/* The same changes as the child made. */
			cr_assert_eq(store_read_begin(f.env, &txn), ERR_NONE);
			change_some(&f);
			found = shows(txn, &f.now) ? FOUND_NEW : FOUND_WRONG;
			store_end(&txn);
		}
	}
	fix_fini(&f);
	return found;
}

Test(compaction, a_crash_leaves_the_old_file_or_the_new_one)
{
	cr_expect_eq(die_at("compaction_begun:1"), FOUND_OLD);
	cr_expect_eq(die_at("compaction_slice:1"), FOUND_OLD);
	cr_expect_eq(die_at("compaction_copied:1"), FOUND_OLD);
	cr_expect_eq(die_at("compaction_before_decision:1"), FOUND_OLD);
	cr_expect_eq(die_at("checkpoint_before_rename:1"), FOUND_OLD);
	cr_expect_eq(die_at("checkpoint_before_dir_sync:1"), FOUND_NEW);
	cr_expect_eq(die_at("compaction_decided:1"), FOUND_NEW);
	cr_expect_eq(die_at("compaction_map_moved:1"), FOUND_NEW);
	cr_expect_eq(die_at("compaction_half_swapped:1"), FOUND_NEW);
	cr_expect_eq(die_at("compaction_checkpoint_moved:1"), FOUND_NEW);
}

Test(compaction, M91_a_swap_that_is_not_completed_is_noticed)
{
	fault_set_mutant("M91");
	cr_assert_eq(die_at("compaction_decided:1"), FOUND_WRONG);
}

Test(compaction, stops_after_three_crashes_unless_it_is_thorough)
{
	struct fix f;

	fix_init_hollow(&f);
	fix_close(&f);
	for (unsigned i = 0; i < 3; i++) {
		pid_t child = fork();
		int status;

		if (child == 0) {
			MUST(fix_open(&f) == ERR_NONE);
			fault_set_crash_at("compaction_slice:1");
			begin(&f, COMPACTION_QUICK);
			_exit(run(&f, false) == ERR_NONE ? 0 : 1);
		}
		cr_assert_eq(waitpid(child, &status, 0), child);
		cr_assert_eq(WEXITSTATUS(status), 86);
	}
	cr_assert_eq(fix_open(&f), ERR_NONE);
	begin(&f, COMPACTION_QUICK);
	cr_assert_eq(run(&f, false), ERR_CORRUPT);
	begin(&f, COMPACTION_THOROUGH);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(f.status.swapped);
	fix_fini(&f);
}

#define PLAIN_ROWS 16000 /* after the model's, and four to a leaf */

/* Rows of the same size take no more room, but their leaves move. */
static void write_plain(struct fix *f, uint32_t step)
{
	static const char fields[900];
	struct store_txn *txn;

	cr_assert_eq(store_write_begin(f->env, &txn), ERR_NONE);
	for (uint32_t row = ROWS; row < ROWS + PLAIN_ROWS; row += step) {
		struct store_key key = key_of(row);

		store_put(txn, 0, store_key_slice(&key), 1,
			  slice_of(fields, sizeof(fields)));
	}
	cr_assert_eq(store_commit(&txn), ERR_NONE);
	cr_assert_eq(checkpoint(f), ERR_NONE);
}

/* The daily kind, for a file whose first table is scanned. */
static void begin_ordering(struct fix *f, uint64_t reserve)
{
	const struct store_compaction_options options = {
		.kind = COMPACTION_CAREFUL,
		.reserve = reserve,
		.has_scanned_table = true,
	};

	if (f->compaction)
		store_compaction_free(&f->compaction);
	f->compaction = store_compaction_new(f->env, &options);
}

static bool gets_ordered(struct fix *f, uint64_t reserve)
{
	begin_ordering(f, reserve);
	cr_assert_eq(run_to_end(f, false), ERR_NONE);
	return f->status.swapped;
}

Test(compaction, scattered_leaves_are_put_in_order)
{
	struct fix f;

	fix_init(&f, 10);
	write_plain(&f, 1);
	fault_set_tune("compaction_always=1");
	(void)gets_ordered(&f, 0);
	fault_set_tune(NULL);
	cr_assert(!gets_ordered(&f, 0));
	write_plain(&f, 400);
	cr_assert(!gets_ordered(&f, 0));
	write_plain(&f, 36);
	begin(&f, COMPACTION_CAREFUL);
	cr_assert_eq(run_to_end(&f, false), ERR_NONE);
	cr_assert(!f.status.swapped);
	cr_assert(!gets_ordered(&f, UINT64_MAX / 2));
	cr_assert(gets_ordered(&f, 0));
	cr_assert(!gets_ordered(&f, 0));
	fix_fini(&f);
}

#endif
