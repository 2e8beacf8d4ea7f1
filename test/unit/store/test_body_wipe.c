/*
 * A wipe of the segments: dropped bodies leave the files, and the others stay
 * readable, whenever the power fails.
 */
#include <criterion/criterion.h>
#include <string.h>

#include "base/log.h"
#include "base/mem.h"
#include "body_world.h"
#include "store/bodies/body_bulk.h"
#include "store/bodies/body_wipe.h"

#define BODIES 30
#define SMALL 20000  /* twelve of them in a segment of the tests */
#define LARGE 100000 /* with a segment of its own */
#define SEGMENTS_MAX 64
#define SAMPLE 32 /* bytes by which a body is recognised */

static struct {
	struct body_world world;
	struct sha256 hashes[BODIES];
} t;

/* Too few for any shared segment to become thin. */
static bool is_dead(unsigned body)
{
	return body % 10 == 3;
}

static struct buf bytes_of(unsigned body)
{
	return body_octets(body, body == 13 || body == 14 ? LARGE : SMALL);
}

static bool is_named(void *arg unused_arg, const struct sha256 *hash)
{
	for (unsigned i = 0; i < BODIES; i++)
		if (sha256_eq(hash, &t.hashes[i]))
			return !is_dead(i);
	return false;
}

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static void begin(void)
{
	log_set_sink(quiet, NULL);
	body_world_init(&t.world);
	cr_assert_eq(body_world_open(&t.world, false), ERR_NONE);
	body_store_allow_packing(t.world.store);
	for (unsigned i = 0; i < BODIES; i++) {
		struct buf bytes = bytes_of(i);
		struct body_hold hold = body_hold_of(i);
		struct body_result result =
			body_world_put(&t.world, buf_slice(&bytes), &hold);

		cr_assert_eq(result.err, ERR_NONE);
		t.hashes[i] = result.hash;
		buf_fini(&bytes);
	}
	cr_assert_eq(body_world_sweep(&t.world, is_named, NULL), ERR_NONE);
}

static unsigned dead_in(struct slice file)
{
	unsigned count = 0;

	for (unsigned i = 0; i < BODIES; i++) {
		struct buf bytes = bytes_of(i);

		count += is_dead(i) &&
			 slice_contains(file, slice_of(bytes.data, SAMPLE));
		buf_fini(&bytes);
	}
	return count;
}

static unsigned dead_on_disk(void)
{
	struct disk *disk = disk_sim_disk(t.world.sim);
	unsigned count = 0;

	for (uint64_t segment = 0; segment < SEGMENTS_MAX; segment++) {
		uint64_t size;
		uint8_t *file;
		int fd;

		if (disk->open(disk, body_world_segment(segment), DISK_READ,
			       &fd))
			continue;
		cr_assert(!disk->size(disk, fd, &size));
		file = mem_alloc(size + 1);
		cr_assert(!disk->read(disk, fd, 0, file, size));
		count += dead_in(slice_of(file, size));
		disk->close(disk, fd);
		mem_free(file);
	}
	return count;
}

static void expect_live(unsigned except)
{
	for (unsigned i = 0; i < BODIES; i++) {
		struct buf bytes = bytes_of(i);

		cr_assert(is_dead(i) || i == except ||
				  body_world_is(&t.world, buf_slice(&bytes)),
			  "body %u", i);
		buf_fini(&bytes);
	}
}

static void step_done(struct body_wipe *wipe unused_arg)
{
}

static enum err wipe(void)
{
	struct body_wipe run = { .home = &t.world.queue.executor };

	while (!run.err && !run.has_ended) {
		body_wipe_step(t.world.store, &run, step_done);
		task_queue_drain(&t.world.queue);
	}
	if (run.err || run.shortfall)
		return run.err ? run.err : run.shortfall;
	return body_wipe_finish(t.world.store);
}

Test(body_wipe, removes_what_a_sweep_leaves_and_then_copies_nothing)
{
	uint64_t writes;

	begin();
	cr_assert_eq(dead_on_disk(), 2);
	cr_assert_eq(wipe(), ERR_NONE);
	cr_expect_eq(dead_on_disk(), 0);
	expect_live(BODIES);
	writes = disk_sim_calls(t.world.sim, DISK_SIM_WRITE);
	cr_assert_eq(wipe(), ERR_NONE);
	cr_expect_eq(disk_sim_calls(t.world.sim, DISK_SIM_WRITE), writes);
	body_world_fini(&t.world);
}

Test(body_wipe, keeps_a_segment_with_a_body_that_it_cannot_copy)
{
	struct body_location place;

	begin();
	cr_assert(body_find_location(t.world.store, &t.hashes[2], &place));
	disk_sim_flip(t.world.sim, body_world_segment(place.segment),
		      place.offset + SMALL / 2, 1);
	cr_expect_eq(wipe(), ERR_CORRUPT);
	cr_expect_eq(dead_on_disk(), 1);
	expect_live(2);
	body_world_fini(&t.world);
}

Test(body_wipe, takes_not_the_last_space)
{
	begin();
	disk_sim_set_space(t.world.sim, body_world_size(&t.world) + 2 * SMALL);
	cr_expect_eq(wipe(), ERR_FULL);
	expect_live(BODIES);
	body_world_fini(&t.world);
}

Test(body_wipe, fails_if_a_file_cannot_be_deleted)
{
	begin();
	disk_sim_fail(t.world.sim, DISK_SIM_UNLINK, 1, 1000, ERR_IO);
	cr_expect_eq(wipe(), ERR_IO);
	cr_expect_gt(dead_on_disk(), 0);
	body_world_fini(&t.world);
}

Test(body_wipe, loses_nothing_in_a_crash_at_any_change)
{
	bool was_cut = true;

	for (uint64_t nth = 1; was_cut; nth++) {
		struct random_seeded random;
		enum err err;

		random_seeded_init(&random, nth);
		begin();
		disk_sim_kill_at(t.world.sim, nth);
		err = wipe();
		was_cut = disk_sim_is_cut(t.world.sim);
		cr_assert(was_cut || (!err && nth > 5));
		body_world_crash(&t.world, &random.random, DISK_SIM_TEAR);
		cr_assert_eq(body_world_open(&t.world, false), ERR_NONE);
		expect_live(BODIES);
		cr_assert(!body_world_sweep(&t.world, is_named, NULL));
		cr_assert_eq(wipe(), ERR_NONE);
		cr_assert_eq(dead_on_disk(), 0);
		expect_live(BODIES);
		body_world_fini(&t.world);
	}
}
