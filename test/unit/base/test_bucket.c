/*
 * A bucket under a manual clock: however octets come, they come no faster, and
 * a taker who is always there gets all that the rate allows.
 */
#include "base/bucket.h"

#include <criterion/criterion.h>

#include "base/attr.h"
#include "../../support/drivers.h"

#define KIB 1024ull
#define MIB (1024 * KIB)
#define TAKERS_MAX 8
#define SECONDS 4

struct taker {
	struct bucket_taker at;
	struct road *road;
	uint64_t took;
};

struct road {
	struct clock_manual clock;
	struct timers timers;
	struct bucket bucket;
	uint64_t piece; /* octets that a taker is offered at a time */
	struct taker takers[TAKERS_MAX];
};

/* All that may come now. */
static void take(struct timer *timer)
{
	struct taker *taker = container_of(timer, struct taker, at.timer);
	struct road *road = taker->road;

	while (!bucket_waits(&road->bucket, &taker->at, road->piece)) {
		bucket_took(&taker->at, road->piece);
		taker->took += road->piece;
	}
}

static void road_init(struct road *road, uint64_t rate, uint64_t piece)
{
	*road = (struct road){ .piece = piece };
	clock_manual_init(&road->clock, 5000, 0);
	timers_init(&road->timers, &road->clock.clock);
	bucket_init(&road->bucket, &road->timers, rate);
}

static void road_begin(struct road *road, unsigned takers)
{
	for (unsigned i = 0; i < takers; i++) {
		road->takers[i].road = road;
		timer_init(&road->takers[i].at.timer, take);
		take(&road->takers[i].at.timer);
	}
}

static void road_pass(struct road *road, uint64_t ms, uint64_t step_ms)
{
	for (uint64_t at = 0; at < ms; at += step_ms) {
		clock_manual_advance(&road->clock, step_ms);
		timers_run(&road->timers);
	}
}

static void road_end(struct road *road)
{
	for (unsigned i = 0; i < TAKERS_MAX; i++)
		timer_stop(&road->timers, &road->takers[i].at.timer);
	timers_fini(&road->timers);
}

static const struct {
	uint64_t rate;
	uint64_t piece;
	unsigned takers;
	uint64_t step_ms; /* so late is a timer at worst */
} rows[] = {
	{ 64 * MIB, 64 * KIB, 1, 1 },   { 64 * MIB, 64 * KIB, 8, 1 },
	{ 64 * MIB, 4 * KIB, 8, 5 },    { 1 * MIB, 64 * KIB, 8, 1 },
	{ 100 * KIB, 256 * KIB, 3, 1 }, { 1000, 7, 2, 1 },
};

Test(bucket, is_kept_by_all_together_and_used_up)
{
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		uint64_t piece = rows[i].piece;
		uint64_t whole = SECONDS * rows[i].rate;
		/* What may come early, or was granted and waits. */
		uint64_t run = rows[i].rate * 2 * BUCKET_BURST_MS / 1000;
		uint64_t took = 0;
		struct road road;

		road_init(&road, rows[i].rate, piece);
		road_begin(&road, rows[i].takers);
		road_pass(&road, SECONDS * 1000, rows[i].step_ms);
		for (unsigned t = 0; t < rows[i].takers; t++)
			took += road.takers[t].took;
		cr_expect_leq(took, whole + run + piece, "row %zu: %llu", i,
			      (unsigned long long)took);
		cr_expect_geq(took + run + piece, whole, "row %zu: %llu", i,
			      (unsigned long long)took);
		road_end(&road);
	}
}

Test(bucket, lets_nobody_starve)
{
	struct road road;

	road_init(&road, 1 * MIB, 64 * KIB);
	road_begin(&road, TAKERS_MAX);
	road_pass(&road, SECONDS * 1000, 1);
	for (unsigned i = 0; i < TAKERS_MAX; i++)
		cr_expect_geq(road.takers[i].took + 2 * road.piece,
			      SECONDS * MIB / TAKERS_MAX, "taker %u", i);
	road_end(&road);
}

Test(bucket, saves_nothing_up_in_a_pause)
{
	struct road road;

	road_init(&road, 1 * MIB, 1 * KIB);
	road_pass(&road, 60000, 1000);
	road_begin(&road, 1);
	cr_expect_leq(road.takers[0].took,
		      1 * MIB * BUCKET_BURST_MS / 1000 + 1 * KIB);
	road_end(&road);
}

/* A stream keeps what was not taken, and offers it again with what has come. */
Test(bucket, grants_each_octet_once)
{
	struct road road;
	struct bucket_taker *taker = &road.takers[0].at;

	road_init(&road, 1 * MIB, 0);
	timer_init(&taker->timer, take);
	cr_expect(!bucket_waits(&road.bucket, taker, 1 * MIB)); /* a second's */
	bucket_took(taker, 1 * KIB);
	for (unsigned i = 0; i < 10; i++)
		cr_expect(!bucket_waits(&road.bucket, taker, 1023 * KIB));
	cr_expect(bucket_waits(&road.bucket, taker, 1 * MIB));
	cr_expect(timer_is_set(&taker->timer));
	road_end(&road);
}

Test(bucket, of_nothing_holds_nobody_up)
{
	struct road road;

	road_init(&road, 0, 0);
	for (unsigned i = 0; i < 100; i++)
		cr_expect(!bucket_waits(&road.bucket, &road.takers[0].at,
					1024 * MIB));
	road_end(&road);
}
