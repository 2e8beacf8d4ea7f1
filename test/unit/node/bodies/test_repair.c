/*
 * What rows name and a node lacks, or has damaged, comes back by itself.
 */
#include <criterion/criterion.h>

#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/bodies/repair.h"
#include "node/bodies/scrub_order.h"
#include "store/bodies/body_record.h"
#include "store/bodies/body_bulk.h"
#include "store/bodies/index_rebuild.h"
#include "town.h"

#define SIZE 1000
#define SCRUB_MS (1000 * 1000ull)

struct bench {
	struct town *town;
	struct repair *repair;
	unsigned named;   /* bodies 0 .. named - 1 */
	bool none_listed; /* the table of missing bodies is empty */
	unsigned most;    /* fetches at a time */
	bool twice;       /* each body is listed twice, as by two groups */
};

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static bool names(void *arg, bool missing, struct repair_place *place,
		  struct repair_name *list, unsigned max, unsigned *count_r)
{
	struct bench *b = arg;

	*count_r = 0;
	if (missing && b->none_listed)
		return false;
	while (*count_r < max && place->uid < b->named) {
		struct buf octets = body_octets(place->uid >> b->twice, SIZE);
		struct repair_name *name = &list[(*count_r)++];

		name->group = TOWN_GROUP;
		name->place = *place;
		place->uid++;
		sha256(buf_slice(&octets), &name->hash);
		buf_fini(&octets);
	}
	return place->uid < b->named;
}

static bool is_missing(void *arg unused_arg, uint32_t group unused_arg,
		       const struct sha256 *hash unused_arg)
{
	return false;
}

/* The first node has those below `here`; the others have all. */
static struct bench *bench_new(unsigned named, unsigned here, uint64_t scrub_ms)
{
	struct bench *b = mem_zalloc(1, sizeof(*b));
	struct town_node *node;
	struct repair_config config;

	log_set_sink(quiet, NULL);
	b->town = town_new(3);
	b->named = named;
	for (unsigned i = 0; i < named; i++) {
		struct buf octets = body_octets(i, SIZE);

		for (unsigned n = i < here ? 0 : 1; n < 3; n++)
			cr_assert_eq(body_world_put(&b->town->nodes[n].world,
						    buf_slice(&octets), NULL)
					     .err,
				     ERR_NONE);
		buf_fini(&octets);
	}
	node = &b->town->nodes[0];
	config = (struct repair_config){
		.courier = node->courier,
		.bodies = node->world.store,
		.home = &node->world.queue.executor,
		.timers = &node->timers,
		.clock = &b->town->clock.clock,
		.pool = &node->world.queue.executor,
		.scrub_ms = scrub_ms,
		.names = names,
		.is_missing = is_missing,
		.directory = node->world.dir,
		.arg = b,
	};
	b->repair = repair_new(&config);
	return b;
}

static void bench_free(struct bench *b)
{
	repair_stop(b->repair);
	courier_stop(b->town->nodes[0].courier);
	town_run(b->town);
	cr_assert(!repair_is_busy(b->repair));
	repair_free(&b->repair);
	town_free(&b->town);
	mem_free(b);
}

static bool has_all(struct bench *b)
{
	for (unsigned i = 0; i < b->named; i++) {
		struct buf octets = body_octets(i, SIZE);
		bool has = body_world_is(&b->town->nodes[0].world,
					 buf_slice(&octets));

		buf_fini(&octets);
		if (!has)
			return false;
	}
	return true;
}

static struct repair_status status_of(struct bench *b)
{
	struct repair_status status;

	repair_get_status(b->repair, &status);
	return status;
}

#ifdef ENABLE_FAULTS
Test(repair, brings_all_that_is_missing_and_nothing_else)
{
	struct bench *b = bench_new(700, 300, 0);
	struct repair_status status;

	fault_set_tune("repair_bulk_min=1000"); /* one by one */
	town_pass(b->town, 10000);
	status = status_of(b);
	cr_assert(has_all(b));
	cr_assert_eq(status.missing.rounds, 1);
	cr_assert_eq(status.missing.looked, 700);
	cr_assert_eq(status.missing.lacked, 400);
	cr_assert_eq(status.missing.mended, 400);
	cr_assert_eq(status.missing.failed, 0);
	cr_assert_eq(b->town->nodes[0].fetched, 400);
	/* That the others are here is told, too: the table thought not. */
	cr_assert_eq(b->town->nodes[0].came, 700);
	bench_free(b);
}
#endif

static void rebuilt(struct task *task unused_arg)
{
}

Test(repair, waits_while_the_body_index_is_rebuilt)
{
	struct bench *b = bench_new(5, 3, SCRUB_MS);
	struct town_node *node = &b->town->nodes[0];
	struct index_rebuild rebuild = { .store = node->world.store,
					 .home = &node->world.queue.executor,
					 .done = rebuilt };

	body_store_park(node->world.store);
	town_pass(b->town, 2 * REPAIR_SCRUB_SLOW_MS);
	cr_assert_eq(node->fetched, 0);
	cr_assert_eq(status_of(b).scrub.looked, 0);
	index_rebuild(&rebuild);
	town_pass(b->town, 10000);
	cr_assert(has_all(b));
	bench_free(b);
}

Test(repair, of_what_nobody_has_is_told_and_tried_again)
{
	struct bench *b = bench_new(5, 5, 0);

	b->named = 6;
	town_pass(b->town, 10000);
	cr_assert_eq(status_of(b).missing.failed, 1);
	town_pass(b->town, 2 * REPAIR_RETRY_MS);
	cr_assert_geq(status_of(b).missing.rounds, 2);
	bench_free(b);
}

Test(repair, comes_at_once_when_it_is_woken)
{
	struct bench *b = bench_new(10, 10, 0);
	struct buf octets = body_octets(10, SIZE);

	town_pass(b->town, 10000);
	cr_assert_eq(status_of(b).missing.rounds, 1);
	cr_assert_eq(body_world_put(&b->town->nodes[2].world,
				    buf_slice(&octets), NULL)
			     .err,
		     ERR_NONE);
	b->named++;
	repair_wake(b->repair);
	town_pass(b->town, 1000);
	cr_assert(has_all(b));
	buf_fini(&octets);
	bench_free(b);
}

/* It may be on its way: who waits for a moment need not fetch it. */
Test(repair, comes_in_a_moment_for_what_may_be_on_its_way)
{
	struct bench *b = bench_new(10, 10, 0);

	town_pass(b->town, 10000);
	repair_wake_soon(b->repair);
	town_pass(b->town, REPAIR_SOON_MS / 2);
	repair_wake_soon(b->repair); /* does not put it off */
	cr_assert_eq(status_of(b).missing.rounds, 1);
	town_pass(b->town, REPAIR_SOON_MS);
	cr_assert_eq(status_of(b).missing.rounds, 2);
	bench_free(b);
}

Test(repair, scrub_finds_and_mends_a_flipped_bit)
{
	struct bench *b = bench_new(20, 20, SCRUB_MS);
	struct repair_status status;

	b->none_listed = true;
	town_flip(b->town, 0, BODY_HEADER_SIZE + 100);
	for (unsigned s = 0; s < 1200 && !status_of(b).scrub.rounds; s++)
		town_pass(b->town, 1000);
	status = status_of(b);
	cr_assert_eq(status.scrub.rounds, 1);
	cr_assert_eq(status.scrub.looked, 20);
	cr_assert_eq(status.scrub.lacked, 1);
	cr_assert_eq(status.scrub.mended, 1);
	cr_assert(has_all(b));
	bench_free(b);
}

Test(repair, scrub_passes_over_what_was_expunged_and_swept_meanwhile)
{
	struct bench *b = bench_new(20, 10, SCRUB_MS);
	struct repair_status status;

	b->none_listed = true;
	while (status_of(b).scrub.looked == 0)
		town_pass(b->town, 1000);
	b->named = 12; /* of which two are really gone */
	while (!status_of(b).scrub.rounds)
		town_pass(b->town, 1000);
	status = status_of(b);
	cr_assert_eq(status.scrub.lacked, 2);
	cr_assert_eq(b->town->nodes[0].fetched, 2);
	cr_assert(has_all(b));
	bench_free(b);
}

Test(repair, a_resumed_scrub_skips_what_was_checked)
{
	const struct repair_progress progress = { .place.uid = 15,
						  .checked = 15 };
	struct bench *b = bench_new(20, 0, SCRUB_MS);

	b->none_listed = true;
	repair_scrub_resume(b->repair, &progress);
	while (status_of(b).scrub.mended < 2)
		town_pass(b->town, 1000);
	cr_assert_eq(repair_scrub_progress(b->repair).place.uid, 17);
	cr_assert_eq(status_of(b).scrub.looked, 17);
	bench_free(b);
}

Test(repair, scrub_takes_its_time)
{
	struct bench *b = bench_new(20, 20, SCRUB_MS);

	town_pass(b->town, REPAIR_SCRUB_SLOW_MS + SCRUB_MS / 2);
	cr_assert_gt(status_of(b).scrub.looked, 7);
	cr_assert_lt(status_of(b).scrub.looked, 13);
	bench_free(b);
}

Test(repair, stops_at_any_moment)
{
	for (unsigned steps = 0; steps < 100; steps++) {
		struct bench *b = bench_new(5, 0, SCRUB_MS);

		clock_manual_advance(&b->town->clock, REPAIR_SCRUB_SLOW_MS);
		timers_run(&b->town->nodes[0].timers);
		for (unsigned i = 0; i < steps; i++)
			town_step(b->town);
		bench_free(b);
	}
}

/* ---- disk order ---- */

static struct sha256 hash_of(unsigned number)
{
	struct buf bytes = body_octets(number, SIZE);
	struct sha256 hash;

	sha256(buf_slice(&bytes), &hash);
	buf_fini(&bytes);
	return hash;
}

/* Stores the bodies from `count` - 1 down to 0; body `wrong` has other bytes.
 */
static void put_reversed(struct bench *b, unsigned node, unsigned count,
			 unsigned wrong)
{
	struct body_store *store = b->town->nodes[node].world.store;

	for (unsigned i = count; i-- > 0;) {
		struct buf bytes = body_octets(i + (i == wrong), SIZE);
		struct sha256 hash = hash_of(i);

		cr_assert_eq(body_put(store, &hash, buf_slice(&bytes)),
			     ERR_NONE);
		buf_fini(&bytes);
	}
	cr_assert_eq(body_store_sync(store), ERR_NONE);
}

/* The third node is asked first. */
static struct bench *bulk_bench_new(unsigned count, unsigned wrong)
{
	struct bench *b = bench_new(0, 0, 0);

	b->named = count;
	put_reversed(b, 1, count, UINT32_MAX);
	put_reversed(b, 2, count, wrong);
	return b;
}

static void await_round(struct bench *b)
{
	for (unsigned i = 0; i < 1000 && !status_of(b).missing.rounds; i++)
		town_pass(b->town, 500);
	cr_assert_eq(status_of(b).missing.rounds, 1);
}

Test(repair, many_bodies_come_in_few_requests_in_the_order_of_the_source)
{
	struct bench *b = bulk_bench_new(2000, UINT32_MAX);
	struct town_node *node = &b->town->nodes[0];
	struct body_location before = { 0 };
	unsigned jumps = 0;

	fault_set_tune("sorter_memory=6400");
	await_round(b);
	cr_assert_eq(status_of(b).missing.mended, 2000);
	cr_assert_eq(node->fetched, 0);
	cr_assert_lt(node->opened, 20);
	for (unsigned i = 2000; i-- > 0;) {
		struct sha256 hash = hash_of(i);
		struct body_location at;

		cr_assert(body_find_location(node->world.store, &hash, &at));
		jumps += at.offset < before.offset;
		before = at;
	}
	cr_assert_lt(jumps, 20);
	repair_stop(b->repair);
	town_power_cut(b->town, 0);
	cr_assert(has_all(b));
	bench_free(b);
}

Test(repair, a_bulk_fetch_asks_a_witness_last)
{
	for (unsigned isolated = 0; isolated <= 1; isolated++) {
		struct bench *b = bulk_bench_new(300, UINT32_MAX);

		b->town->witnesses = 4;
		if (isolated)
			town_isolate(b->town, 1);
		await_round(b);
		cr_assert(has_all(b));
		cr_assert_eq(b->town->nodes[0].fetched, 0);
		cr_assert_eq(b->town->nodes[2].asked > 0, isolated);
		bench_free(b);
	}
}

Test(repair, a_body_that_two_groups_lack_is_transferred_once)
{
	struct bench *b = bulk_bench_new(300, UINT32_MAX);

	b->twice = true;
	b->named = 600;
	await_round(b);
	cr_assert_eq(status_of(b).missing.mended, 300);
	b->named = 300;
	cr_assert(has_all(b));
	bench_free(b);
}

Test(repair, a_wrong_body_in_a_batch_is_fetched_from_another_node)
{
	struct bench *b = bulk_bench_new(300, 7);

	await_round(b);
	cr_assert(has_all(b));
	cr_assert_geq(b->town->nodes[0].fetched, 1);
	cr_assert_leq(b->town->nodes[0].fetched, 2);
	cr_assert_eq(status_of(b).missing.failed, 0);
	bench_free(b);
}

Test(repair, a_bulk_fetch_passes_over_a_source_that_hangs)
{
	struct bench *b = bulk_bench_new(300, UINT32_MAX);

	b->town->nodes[2].frozen = true;
	await_round(b);
	b->town->nodes[2].frozen = false;
	cr_assert(has_all(b));
	cr_assert_eq(b->town->nodes[0].fetched, 0);
	bench_free(b);
}

#define BULK_STEPS 40

static struct bench *bulk_fetch_after(unsigned steps)
{
	struct bench *b = bulk_bench_new(260, UINT32_MAX);

	town_run(b->town);
	clock_manual_advance(&b->town->clock, REPAIR_FIRST_MS);
	timers_run(&b->town->nodes[0].timers);
	for (unsigned i = 0; i < steps; i++)
		town_step(b->town);
	return b;
}

Test(repair, a_bulk_fetch_stops_at_any_moment)
{
	for (unsigned steps = 0; steps < BULK_STEPS; steps++) {
		struct bench *b = bulk_fetch_after(steps);

		cr_assert_eq(status_of(b).missing.failed, 0);
		bench_free(b);
	}
}

Test(repair, a_bulk_fetch_loses_its_source_at_any_moment)
{
	for (unsigned steps = 0; steps < BULK_STEPS; steps++) {
		struct bench *b = bulk_fetch_after(steps);

		town_isolate(b->town, 2);
		await_round(b);
		cr_assert(has_all(b));
		bench_free(b);
	}
}

Test(repair, the_scrub_in_disk_order_finds_damage_and_absent_bodies)
{
	const struct repair_progress progress = {
		.place.group = SCRUB_ORDER_GROUP,
	};
	struct bench *b = bench_new(0, 0, SCRUB_MS);

	b->named = 301;
	b->none_listed = true;
	put_reversed(b, 0, 300, 298);
	put_reversed(b, 1, 301, UINT32_MAX);
	repair_scrub_resume(b->repair, &progress);
	while (status_of(b).scrub.looked < 5)
		town_pass(b->town, 1000);
	cr_assert_eq(status_of(b).scrub.mended, 2);
	cr_assert_eq(repair_scrub_progress(b->repair).place.group,
		     SCRUB_ORDER_GROUP);
	while (!status_of(b).scrub.rounds)
		town_pass(b->town, 1000);
	cr_assert_eq(status_of(b).scrub.looked, 301);
	cr_assert(has_all(b));
	bench_free(b);
}

Test(repair, the_scrub_in_disk_order_resumes_at_its_segment)
{
	const struct repair_progress progress = {
		.place = { .group = SCRUB_ORDER_GROUP, .mailbox = 1000 },
		.checked = 20,
	};
	struct bench *b = bench_new(21, 20, SCRUB_MS);

	b->none_listed = true;
	repair_scrub_resume(b->repair, &progress);
	while (!status_of(b).scrub.rounds)
		town_pass(b->town, 1000);
	cr_assert_eq(status_of(b).scrub.looked, 21);
	cr_assert(has_all(b));
	bench_free(b);
}
