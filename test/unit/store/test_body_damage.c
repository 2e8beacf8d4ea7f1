/*
 * Lost files and read errors make bodies absent, but only while they last.
 */
#include <criterion/criterion.h>

#include "body_world.h"
#include "store/bodies/body_damage.h"

static struct body_world world;
static struct buf bytes;
static struct sha256 hash;

static void store_one(void)
{
	body_world_init(&world);
	cr_assert_eq(body_world_open(&world, false), ERR_NONE);
	bytes = body_octets(1, 5000);
	hash = body_world_put(&world, buf_slice(&bytes), NULL).hash;
}

static void clean_up(void)
{
	buf_fini(&bytes);
	body_world_fini(&world);
}

TestSuite(body_damage, .init = store_one, .fini = clean_up);

static void survey_done(struct body_survey *survey)
{
	cr_assert_eq(survey->err, ERR_NONE);
}

static uint64_t lost_files(void)
{
	struct body_survey survey = { .home = &world.queue.executor,
				      .retry = true };

	body_survey(world.store, &survey, survey_done);
	task_queue_drain(&world.queue);
	return survey.lost;
}

Test(body_damage, a_deleted_file_is_noticed_although_it_is_open)
{
	struct disk *disk = disk_sim_disk(world.sim);
	struct body_damage damage;

	cr_assert(body_world_is(&world, buf_slice(&bytes)));
	cr_assert(!body_damage_probe(world.store));
	cr_assert_eq(disk->unlink(disk, body_world_segment(0)), ERR_NONE);
	cr_assert(body_damage_probe(world.store));
	cr_assert_eq(lost_files(), 1);
	body_damage_take(world.store, &damage);
	cr_assert(damage.widespread);
	cr_assert_eq(body_check(world.store, &hash), ERR_MISSING_BODY);
	cr_assert(!body_damage_probe(world.store));
	(void)body_world_put(&world, buf_slice(&bytes), NULL);
	cr_assert_eq(lost_files(), 0);
	cr_assert(body_world_is(&world, buf_slice(&bytes)));
}

Test(body_damage, only_a_lasting_read_error_is_damage)
{
	disk_sim_fail(world.sim, DISK_SIM_READ, 1, 1, ERR_IO);
	cr_assert_eq(body_check(world.store, &hash), ERR_NONE);
	disk_sim_fail(world.sim, DISK_SIM_READ, 1, 1000, ERR_IO);
	cr_assert_eq(body_check(world.store, &hash), ERR_CORRUPT);
	cr_assert_eq(body_check(world.store, &hash), ERR_MISSING_BODY);
	cr_assert(body_damage_is_pending(world.store));
	disk_sim_fail(world.sim, DISK_SIM_READ, 1, 0, ERR_IO);
	cr_assert_eq(lost_files(), 0);
	cr_assert_eq(body_check(world.store, &hash), ERR_NONE);
}
