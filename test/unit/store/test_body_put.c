/*
 * The write-behind buffer of the body store.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "body_world.h"
#include "host_disk.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_bulk.h"

static struct body_world world;

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static void setup(void)
{
	log_set_sink(quiet, NULL);
	body_world_init(&world);
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
}

static void teardown(void)
{
	body_world_fini(&world);
}

TestSuite(body_put, .init = setup, .fini = teardown);

static struct sha256 hash_of(uint64_t number, size_t len)
{
	struct buf body = body_text(number, len);
	struct sha256 hash;

	sha256(buf_slice(&body), &hash);
	buf_fini(&body);
	return hash;
}

static enum err put(uint64_t number, size_t len)
{
	struct buf body = body_text(number, len);
	struct sha256 hash = hash_of(number, len);
	enum err err = body_put(world.store, &hash, buf_slice(&body));

	buf_fini(&body);
	return err;
}

static bool has(uint64_t number, size_t len)
{
	struct buf body = body_text(number, len);
	bool is = body_world_is(&world, buf_slice(&body));

	buf_fini(&body);
	return is;
}

static void sync_puts(void)
{
	cr_assert_eq(body_store_sync(world.store), ERR_NONE);
}

static void power_cut(void)
{
	body_world_crash(&world, NULL, DISK_SIM_DROP);
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
}

static struct body_stats stats(void)
{
	struct body_stats now;

	body_store_get_stats(world.store, &now);
	return now;
}

static bool none_named(void *arg unused_arg,
		       const struct sha256 *hash unused_arg)
{
	return false;
}

Test(body_put, a_body_is_readable_at_once_and_durable_after_the_barrier)
{
	cr_assert_eq(put(1, 1100), ERR_NONE);
	cr_assert_eq(put(1, 0), ERR_NONE);
	cr_assert(has(1, 1100) && has(1, 0));
	cr_assert_eq(body_world_size(&world), 0);
	body_store_park(world.store);
	cr_assert_eq(put(2, 1100), ERR_UNAVAILABLE);
	sync_puts();
	power_cut();
	cr_assert(has(1, 1100) && has(1, 0));
}

Test(body_put, a_clean_stop_keeps_the_buffer)
{
	for (unsigned i = 0; i < 300; i++)
		cr_assert_eq(put(i, 100), ERR_NONE);
	cr_assert_eq(body_store_close(&world.store, true), ERR_NONE);
	cr_assert_eq(body_world_open(&world, true), ERR_NONE);
	cr_assert(has(0, 100) && has(299, 100));
}

Test(body_put, a_confirmed_body_is_durable)
{
	struct body_hold hold = body_hold_of(1);
	struct sha256 hash = hash_of(1, 1100);

	cr_assert_eq(put(1, 1100), ERR_NONE);
	cr_assert_eq(body_world_have(&world, &hash, &hold), ERR_NONE);
	power_cut();
	cr_assert(has(1, 1100));
}

Test(body_put, many_bodies_share_a_write_and_are_stored_once)
{
	for (unsigned pass = 0; pass < 2; pass++) {
		for (unsigned i = 0; i < 500; i++)
			cr_assert_eq(put(i, 1100), ERR_NONE);
		cr_assert_eq(stats().bodies + stats().fresh_bodies, 500);
		sync_puts();
		cr_assert_eq(stats().fsyncs, 1);
	}
	cr_assert_eq(stats().raw_bytes, 500 * 1100);
	cr_assert_lt(body_world_size(&world), 500 * 600);
}

Test(body_put, the_index_does_not_grow_to_many_times_its_content)
{
	char *index = host_path(world.dir, "index");
	const unsigned count = 60000;
	struct buf file;

	for (unsigned i = 0; i < count; i++) {
		struct sha256 hash;

		/* The store does not check it, and empty bodies are cheap. */
		sha256(slice_of(&i, sizeof(i)), &hash);
		cr_assert_eq(body_put(world.store, &hash, SLICE_NONE),
			     ERR_NONE);
		if (i % 1000 == 0) {
			sync_puts();
			task_queue_drain(&world.queue);
		}
	}
	file = host_file_get(index, "data.mdb");
	cr_assert_lt(file.len, (size_t)count * 400);
	buf_fini(&file);
	mem_free(index);
}

Test(body_put, a_sweep_gives_all_space_back)
{
	struct buf body = body_text(1, 60000);

	for (unsigned i = 0; i < 100; i++)
		cr_assert_eq(put(i, 1100), ERR_NONE);
	for (body.len = 50000; body.len < 50010; body.len++)
		cr_assert_eq(body_world_put(&world, buf_slice(&body), NULL).err,
			     ERR_NONE);
	task_queue_drain(&world.queue);
	cr_assert_eq(body_world_sweep(&world, none_named, NULL), ERR_NONE);
	cr_assert_eq(body_world_size(&world), 0);
	cr_assert_eq(stats().raw_bytes, 0);
	buf_fini(&body);
}

Test(body_put, a_sweep_keeps_a_body_whose_row_is_not_committed)
{
	uint64_t token = body_puts_begin(world.store);

	cr_assert_eq(put(1, 1100), ERR_NONE);
	cr_assert_eq(body_world_sweep(&world, none_named, NULL), ERR_NONE);
	cr_assert(has(1, 1100));
	body_puts_end(world.store, token);
	cr_assert_eq(body_world_sweep(&world, none_named, NULL), ERR_NONE);
	cr_assert_not(has(1, 1100));
}

/* A sweep asks twice; the put comes between the last answer and the drop. */
static bool put_at_last_look(void *arg, const struct sha256 *hash unused_arg)
{
	if (++*(unsigned *)arg == 2)
		cr_assert_eq(put(1, 1100), ERR_NONE);
	return false;
}

Test(body_put, a_body_that_is_put_while_it_is_dropped_is_written_again)
{
	unsigned looks = 0;

	cr_assert_eq(put(1, 1100), ERR_NONE);
	cr_assert_eq(body_world_sweep(&world, put_at_last_look, &looks),
		     ERR_NONE);
	cr_assert_eq(looks, 2);
	cr_assert_eq(body_world_size(&world), 0);
	sync_puts();
	power_cut();
	cr_assert(has(1, 1100));
}

static bool keep(uint64_t number, size_t len)
{
	struct sha256 hash = hash_of(number, len);

	return body_keep(world.store, &hash);
}

Test(body_put, a_sweep_keeps_a_body_that_an_open_transaction_has_found)
{
	uint64_t token;

	cr_assert_eq(put(1, 1100), ERR_NONE);
	cr_assert_eq(put(2, 1100), ERR_NONE);
	sync_puts();
	token = body_puts_begin(world.store);
	cr_assert(keep(1, 1100));
	cr_assert_eq(body_world_sweep(&world, none_named, NULL), ERR_NONE);
	cr_assert(has(1, 1100));
	cr_assert_not(keep(2, 1100));
	body_puts_end(world.store, token);
	cr_assert_eq(body_world_sweep(&world, none_named, NULL), ERR_NONE);
	cr_assert_not(has(1, 1100));
}

/* A whole transaction runs between the sweep's last answer and the drop. */
static bool keep_at_last_look(void *arg, const struct sha256 *hash unused_arg)
{
	if (++*(unsigned *)arg == 2) {
		uint64_t token = body_puts_begin(world.store);

		cr_assert(keep(1, 1100));
		body_puts_end(world.store, token);
	}
	return false;
}

Test(body_put, a_body_that_is_found_while_it_is_judged_stays)
{
	unsigned looks = 0;

	cr_assert_eq(put(1, 1100), ERR_NONE);
	cr_assert_eq(body_world_sweep(&world, keep_at_last_look, &looks),
		     ERR_NONE);
	cr_assert_eq(looks, 2);
	cr_assert(has(1, 1100));
}

Test(body_put, a_full_disk_bounds_the_memory_and_loses_nothing)
{
	unsigned count = 0;
	enum err err;

	disk_sim_set_space(world.sim, 10000);
	while ((err = put(count, BODY_CHUNK)) == ERR_NONE)
		cr_assert_leq(++count, BODY_PUT_MEMORY_MAX / BODY_CHUNK);
	cr_assert_eq(err, ERR_FULL);
	cr_assert(body_store_is_full(world.store));
	cr_assert_eq(body_store_sync(world.store), ERR_FULL);
	cr_assert(has(0, BODY_CHUNK));
	disk_sim_set_space(world.sim, UINT64_MAX);
	sync_puts();
	power_cut();
	for (unsigned i = 0; i < count; i++)
		cr_assert(has(i, BODY_CHUNK));
}

#ifdef ENABLE_FAULTS

static void checkpointed(struct body_checkpoint *checkpoint)
{
	cr_assert_eq(checkpoint->err, ERR_NONE);
}

Test(body_put, bulk_writes_wait_for_the_checkpoint_of_a_dirty_index)
{
	struct body_checkpoint checkpoint = { .home = &world.queue.executor };

	fault_set_tune("body_index_dirty=1");
	cr_assert_eq(put(1, 1100), ERR_NONE);
	sync_puts();
	cr_assert_eq(body_index_flush(world.store), ERR_NONE);
	cr_assert_not(body_index_is_behind(world.store));
	body_store_checkpoint(world.store, &checkpoint, checkpointed);
	cr_assert(body_index_is_behind(world.store));
	task_queue_drain(&world.queue);
	cr_assert_not(body_index_is_behind(world.store));
}

#endif
