#include <criterion/criterion.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "body_life.h"
#include "body_world.h"
#include "host_disk.h"
#include "store/bodies/body_impl.h"
#include "store/flag_file.h"
#include "store/bodies/index_rebuild.h"

#ifdef ENABLE_FAULTS /* the limits are tuned */

#define LARGE 70000
#define FEW 6

static struct body_world world;
static struct disk *disk;

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static void begin(void)
{
	log_set_sink(quiet, NULL);
	fault_set_tune("body_top_files=2,body_sample_slices=1,"
		       "sorter_memory=200000");
	body_world_init(&world);
	disk = disk_sim_disk(world.sim);
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
}

static void fan_out(void)
{
	body_store_allow_fan_out(world.store);
	task_queue_drain(&world.queue);
	body_store_fan_out(world.store);
	task_queue_drain(&world.queue);
}

static void put(unsigned from, unsigned to)
{
	for (unsigned i = from; i < to; i++) {
		struct buf bytes = body_octets(i, LARGE);

		cr_assert_eq(
			body_world_put(&world, buf_slice(&bytes), NULL).err,
			ERR_NONE);
		buf_fini(&bytes);
	}
}

static void expect_bodies(unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		struct buf bytes = body_octets(i, LARGE);

		cr_assert(body_world_is(&world, buf_slice(&bytes)), "body %u",
			  i);
		buf_fini(&bytes);
	}
}

static void restart(enum disk_sim_crash how)
{
	static uint64_t seed;
	struct random_seeded random;

	random_seeded_init(&random, seed++);
	body_world_crash(&world, how == DISK_SIM_TEAR ? &random.random : NULL,
			 how);
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
}

static size_t files(bool all)
{
	struct segment_list list = { 0 };
	size_t count;

	cr_assert_eq((all ? segment_list_all : segment_list_top)(disk, "bodies",
								 &list),
		     ERR_NONE);
	count = list.count;
	segment_list_fini(&list);
	return count;
}

static void lose(uint64_t segment)
{
	struct buf path = { 0 };

	cr_assert_eq(
		disk->unlink(disk, segment_leaf_path("bodies", segment, &path)),
		ERR_NONE);
	buf_fini(&path);
}

static void surveyed(struct body_survey *survey)
{
	cr_assert_eq(survey->err, ERR_NONE);
}

static uint64_t lost_files(bool sample)
{
	struct body_survey survey = { .home = &world.queue.executor,
				      .sample = sample };

	body_survey(world.store, &survey, surveyed);
	task_queue_drain(&world.queue);
	return survey.lost;
}

static uint64_t calls(void)
{
	return disk_sim_calls(world.sim, DISK_SIM_OPEN) +
	       disk_sim_calls(world.sim, DISK_SIM_LIST);
}

static uint64_t start_cost(void)
{
	struct body_totals totals = world.store->totals;
	uint64_t before = calls();

	restart(DISK_SIM_KILL);
	cr_assert_eq(lost_files(true), 0);
	cr_assert_arr_eq(&totals, &world.store->totals, sizeof(totals));
	return calls() - before;
}

Test(body_fan_out, nothing_moves_below_the_feature_level)
{
	begin();
	put(0, FEW);
	body_store_fan_out(world.store);
	task_queue_drain(&world.queue);
	cr_assert_eq(files(false), FEW);
	body_world_fini(&world);
}

Test(body_fan_out, a_start_does_not_grow_and_losses_are_still_found)
{
	uint64_t cost;

	begin();
	put(0, 140);
	fan_out();
	cost = start_cost();
	world.store->next_segment = (1 << 20) - 50; /* more directories */
	put(140, 280);
	fan_out();
	cr_assert_eq(files(false), 0);
	cr_assert_eq(start_cost(), cost);
	expect_bodies(280);
	lose(100); /* not in the sample */
	cr_assert(body_damage_probe(world.store));
	lose(0);
	cr_assert_eq(lost_files(true), 2);
	body_world_fini(&world);
}

static bool is_named(void *arg, const struct sha256 *hash unused_arg)
{
	return arg != NULL;
}

Test(body_fan_out, a_repair_survives_a_crash_and_the_lost_file_is_forgotten)
{
	begin();
	put(0, FEW);
	fan_out();
	lose(0);
	cr_assert_eq(lost_files(false), 1);
	put(0, 1);
	restart(DISK_SIM_KILL);
	expect_bodies(FEW);
	cr_assert_eq(body_world_sweep(&world, is_named, &world), ERR_NONE);
	cr_assert_eq(world.store->totals.segments, FEW);
	body_world_fini(&world);
}

Test(body_fan_out, files_that_come_back_after_a_failed_read_are_kept)
{
	struct buf bytes = body_octets(0, LARGE);

	begin();
	put(0, FEW);
	fan_out();
	cr_assert_eq(disk->rename(disk, "bodies/seg", "away"), ERR_NONE);
	restart(DISK_SIM_KILL);
	cr_assert_not(body_world_is(&world, buf_slice(&bytes)));
	cr_assert_eq(body_world_sweep(&world, is_named, &world), ERR_NONE);
	cr_assert_eq(disk->rename(disk, "away", "bodies/seg"), ERR_NONE);
	restart(DISK_SIM_KILL);
	fan_out();
	expect_bodies(FEW);
	buf_fini(&bytes);
	body_world_fini(&world);
}

Test(body_fan_out, files_that_come_back_after_a_rebuild_are_read)
{
	begin();
	put(0, FEW);
	fan_out();
	cr_assert_eq(disk->rename(disk, "bodies/seg", "away"), ERR_NONE);
	cr_assert_eq(flag_file_set(disk, "bodies", "index.bad"), ERR_NONE);
	restart(DISK_SIM_KILL);
	put(FEW, 2 * FEW); /* must not take their numbers */
	cr_assert_eq(disk->rename(disk, "away", "bodies/seg"), ERR_NONE);
	fan_out();
	cr_assert_eq(files(true), 2 * FEW);
	restart(DISK_SIM_KILL);
	(void)body_damage_probe(world.store);
	restart(DISK_SIM_KILL);
	expect_bodies(2 * FEW);
	body_world_fini(&world);
}

/* A probe every 5 s. The turn of the file to be measured never comes. */
static void expect_loss_within(unsigned probes)
{
	struct body_damage damage;

	while (probes-- > 0) {
		world.store->probed_all = true;
		world.store->probe_next = 0;
		cr_assert_not(body_damage_probe(world.store));
	}
	body_damage_take(world.store, &damage);
	cr_assert(damage.widespread);
}

Test(body_fan_out, a_lost_file_is_found_at_a_start_and_later_within_minutes)
{
	begin();
	put(0, 70);
	world.store->next_segment = 5000;
	put(70, 72);
	fan_out();
	lose(5001);
	restart(DISK_SIM_KILL);
	expect_loss_within(1);
	lose(69);
	expect_loss_within(120);
	expect_bodies(69);
	body_world_fini(&world);
}

Test(body_fan_out, a_failed_rebuild_leaves_no_index_without_bodies)
{
	bool failed = true;

	for (uint64_t n = 1; failed; n++) {
		char *index;

		begin();
		fault_set_tune("store_buffer=1");
		put(0, FEW);
		cr_assert_eq(body_store_close(&world.store, true), ERR_NONE);
		index = host_path(world.dir, "index");
		cr_assert_eq(store_env_remove(disk, index), ERR_NONE);
		mem_free(index);
		disk_sim_fail(world.sim, DISK_SIM_SYNC, n, 1, ERR_FULL);
		failed = body_world_open(&world, true) != ERR_NONE;
		if (failed) /* as a node does after it has freed some space */
			cr_assert_eq(body_world_open(&world, true), ERR_NONE);
		expect_bodies(FEW);
		failed |= n < 2 * FEW;
		body_world_fini(&world);
	}
}

static void cut_at_each_step(enum disk_sim_crash how)
{
	bool cut = true;

	for (uint64_t n = 1; cut; n++) {
		begin();
		world.store->next_segment = 1021; /* two leaves */
		put(0, FEW);
		disk_sim_cut_at(world.sim, n);
		fan_out();
		cut = disk_sim_is_cut(world.sim);
		restart(how);
		expect_bodies(FEW);
		put(FEW, FEW + 2);
		fan_out();
		cr_assert_eq(files(false), 0);
		expect_bodies(FEW + 2);
		body_world_fini(&world);
	}
}

Test(body_fan_out, a_power_cut_at_any_step_loses_no_file)
{
	cut_at_each_step(DISK_SIM_DROP);
	cut_at_each_step(DISK_SIM_TEAR);
}

Test(body_fan_out, a_power_cut_does_not_keep_expunged_mail)
{
	begin();
	put(0, FEW);
	fan_out();
	cr_assert_eq(body_world_sweep(&world, is_named, NULL), ERR_NONE);
	cr_assert_eq(files(true), 0);
	restart(DISK_SIM_DROP);
	cr_assert_eq(files(true), FEW);
	fan_out();
	cr_assert_eq(world.store->totals.dropped, 0);
	restart(DISK_SIM_DROP);
	cr_assert_eq(files(true), 0);
	body_world_fini(&world);
}

Test(body_fan_out, an_older_index_learns_of_moved_files)
{
	struct buf older;

	begin();
	put(0, FEW);
	fan_out();
	older = host_file_get(world.dir, "index/data.mdb");
	put(FEW, 2 * FEW);
	fan_out();
	for (unsigned i = 0; i < 3; i++) {
		cr_assert_eq(body_store_close(&world.store, true), ERR_NONE);
		host_file_put(world.dir, "index/data.mdb", buf_slice(&older));
		if (i == 1) /* round 2 reads as 1 */
			disk_sim_flip(world.sim, "bodies/round", 0, 3);
		if (i == 2)
			cr_assert_eq(disk->unlink(disk, "bodies/round"),
				     ERR_NONE);
		cr_assert_eq(body_world_open(&world, true), ERR_NONE);
		expect_bodies(2 * FEW);
	}
	buf_fini(&older);
	body_world_fini(&world);
}

Test(body_fan_out, random_crashes_lose_nothing)
{
	begin();
	body_world_fini(&world);
	for (unsigned seed = 0; seed < 40; seed++) {
		const char *wrong = body_life_run(&(struct body_life_options){
			.seed = seed,
			.deaths = 5,
			.sweeps = true,
			.packs = true,
			.full = seed % 4 == 0,
			.fans_out = true,
		});

		cr_assert_null(wrong, "seed %u: %s", seed, wrong);
	}
}

static void rebuilt(struct task *task)
{
	cr_assert_eq(container_of(task, struct index_rebuild, task)->err,
		     ERR_NONE);
}

Test(body_fan_out, a_rebuilt_index_is_not_much_larger_than_its_rows)
{
	const uint64_t count = 60000;
	struct index_rebuild rebuild = { .done = rebuilt };
	struct body_totals totals;
	struct buf file;
	uint64_t used;
	uint64_t map;

	begin();
	for (uint64_t i = 0; i < count; i++) {
		struct slice bytes = slice_of(&i, sizeof(i));
		struct sha256 hash;

		sha256(bytes, &hash);
		cr_assert_eq(body_put(world.store, &hash, bytes), ERR_NONE);
		task_queue_drain(&world.queue);
	}
	cr_assert_eq(body_store_sync(world.store), ERR_NONE);
	fan_out();
	totals = world.store->totals;
	store_env_fill(world.store->index, &used, &map);
	rebuild.store = world.store;
	rebuild.home = &world.queue.executor;
	index_rebuild(&rebuild);
	task_queue_drain(&world.queue);
	cr_assert_arr_eq(&totals, &world.store->totals, sizeof(totals));
	file = host_file_get(world.dir, "index/data.mdb");
	cr_assert_leq(file.len, used * 3 / 2);
	buf_fini(&file);
	for (uint64_t i = 0; i < count; i += 100)
		cr_assert(body_world_is(&world, slice_of(&i, sizeof(i))));
	body_world_fini(&world);
}

#endif
