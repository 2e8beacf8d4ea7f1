/*
 * Mail moves to the bucket during the storm, while the store has faults of its
 * own and an operator flushes and recalls. All other clients and judges work as
 * in any seed, so they notice a wrong or partial answer, and lost mail.
 *
 * What the store forgets or alters during the storm comes back after it. The
 * cluster must not have made it worse. A lasting loss is tried in loss.c.
 *
 * At the end the garbage must go, and a recall must empty the bucket.
 */
#include "objects.h"

#include <inttypes.h>
#include <stdio.h>

#include "../clients/clerks.h"
#include "../fail.h"
#include "base/mem.h"
#include "base/panic.h"
#include "bucket.h"
#include "census.h"
#include "loss.h"
#include "operator.h"

#define FAULT_MS_MAX 2500 /* until the store's faults change */
#define GARBAGE_MS 60000
#define CHECK_STEPS 5 /* between two checks of the groups */

static struct random *stream;
static struct clerks *clerks;
static struct sim_event next_faults;
static unsigned machines;

static unsigned draw(unsigned min, unsigned max)
{
	return (unsigned)random_range(stream, min, max);
}

/*
 * Each round adds a log entry. With rounds of 200 ms, some replica's report
 * always lags, and the cluster never counts as settled.
 */
static void tune(uint64_t seed, struct buf *knobs)
{
	buf_printf(knobs,
		   ",objects_ms=%" PRIu64 ",objects_full_ms=3000"
		   ",object_grace_ms=5000,object_size=%" PRIu64
		   ",sweep_placed_ms=100,upkeep_ms=300",
		   (seed % 7 ? seed % 7 : 7) * 200 + 200,
		   1000 + seed % 11 * 4000);
	if (seed / 4 % 2) /* long enough for an object's whole life */
		buf_add_str(knobs, ",storm_ms=10000");
	if (seed % 5 < 2) /* it keeps evicting */
		buf_add_str(knobs,
			    ",object_cache=300000,object_request_max=3000");
	if (seed / 2 % 2)
		buf_add_str(knobs, ",object_memory=2000"); /* drafts in files */
}

/* Safety must not depend on the grace period. An upload that outlasts it fails.
 */
static void tune_storm(uint64_t seed, struct buf *knobs)
{
	buf_printf(knobs, ",object_grace_ms=%" PRIu64, seed / 3 % 3 * 500);
}

/* Outside the nodes' disks, so that no fault reaches it. The caller's. */
static char *write_file(const struct world *world, const char *name,
			const char *text)
{
	struct buf path = { 0 };
	FILE *file;

	buf_printf(&path, "%s/%s", world->dir, name);
	file = fopen(buf_cstr(&path), "w");
	MUST(file && fputs(text, file) >= 0 && fclose(file) == 0);
	return (char *)path.data;
}

static void configure(struct world *world, struct random *random)
{
	static char url[] = "https://store/mail";
	const struct settings_bucket bucket = {
		.url = url,
		.credentials_file = write_file(world, "credentials",
					       "[default]\n"
					       "aws_access_key_id = sim\n"
					       "aws_secret_access_key = sim\n"),
		.key_file = write_file(world, "objects.key",
				       "0123456789abcdef0123456789abcdef"
				       "0123456789abcdef0123456789abcdef\n"),
	};

	stream = random;
	machines = world->count;
	bucket_begin(random);
	for (unsigned i = 1; i <= world->count; i++) {
		struct settings_objects *objects =
			&world->nodes[i].settings.objects;

		objects->bucket = bucket;
		objects->after_ms = OPERATOR_AFTER_MS;
		objects->cache = 16 << 20;
	}
}

static void prepare(struct world *world)
{
	clerks = clerks_new(world, stream, "old", (struct stock_usage){ 0 });
}

/* ---- the store's faults ---- */

static void harm_objects(unsigned percent)
{
	struct bucket_object *object;

	for (size_t i = 0; (object = bucket_object(i)); i++) {
		bool is_hit = object->is_stored && draw(1, 100) <= percent;

		if (object->is_botched || (!is_hit && !object->harm))
			continue;
		bucket_harm(object,
			    is_hit ? (enum bucket_harm)draw(1, BUCKET_HARMS - 1)
				   : BUCKET_UNHARMED);
	}
}

/* 0 in four cases of five. */
static unsigned seldom(unsigned max)
{
	return draw(0, 4) == 0 ? draw(1, max) : 0;
}

static void change_faults(struct sim_event *event)
{
	struct bucket_faults faults = { 0 };

	faults.delay_ms = seldom(BUCKET_LATE_MS);
	faults.down_for = seldom(4) == 1 ? UINT32_MAX : seldom(2u << machines);
	faults.lag_ms = seldom(BUCKET_LATE_MS);
	faults.unanswered = seldom(60);
	faults.repeated = seldom(100);
	faults.botched = seldom(100);
	trace("bucket: delay %u ms, down for %x, lag %u ms; unanswered %u %%, "
	      "repeated %u %%, botched %u %%",
	      faults.delay_ms, faults.down_for, faults.lag_ms,
	      faults.unanswered, faults.repeated, faults.botched);
	bucket_set_faults(&faults);
	harm_objects(seldom(60));
	sim_set_in(NULL, event, draw(1, FAULT_MS_MAX) * SIM_MS, change_faults);
}

/* ---- the phases ---- */

static void begin(struct world *world, uint32_t ms)
{
	clerks_begin(clerks, ms);
	operator_begin(world, stream);
	change_faults(&next_faults);
}

static void step(struct world *world)
{
	static unsigned steps;

	if (++steps % CHECK_STEPS == 0)
		census_check(world);
}

static void stop(struct world *world unused_arg)
{
	clerks_stop(clerks);
	operator_stop();
	sim_cancel(&next_faults);
	bucket_set_faults(&(struct bucket_faults){ 0 });
	harm_objects(0);
}

static bool is_done(struct world *world unused_arg)
{
	return clerks_are_done(clerks);
}

/* The final readings find all mail in the bucket. */
static void heal(struct world *world)
{
	operator_expect(world, "objects.resume");
	operator_flush(world);
	clerks_heal(clerks);
	operator_flush(world);
}

static bool has_no_garbage(struct world *world, void *arg unused_arg)
{
	return !census_garbage(world);
}

static void await_collection(struct world *world)
{
	if (!world_await(world, GARBAGE_MS, has_no_garbage, NULL))
		fail("object %s is garbage, and stays", census_garbage(world));
}

static void judge(struct world *world)
{
	clerks_judge(clerks, NULL);
	loss_try(world, stream);
	await_collection(world);
	operator_expect(world, "objects.recall");
	world_settle(world, GARBAGE_MS);
	if (census_placed(world) > 0)
		fail("`objects recall` has left %" PRIu64 " bodies",
		     census_placed(world));
	await_collection(world);
	clerks_judge(clerks, NULL);
}

const struct sim_feature feature_objects = {
	.name = "objects",
	.percent = 10,
	.tune = tune,
	.tune_storm = tune_storm,
	.configure = configure,
	.prepare = prepare,
	.begin = begin,
	.step = step,
	.stop = stop,
	.is_done = is_done,
	.heal = heal,
	.judge = judge,
};
