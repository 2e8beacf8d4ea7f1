/*
 * Meters are read while their loops count. ThreadSanitizer runs this too.
 */
#include <criterion/criterion.h>
#include <pthread.h>

#include "base/mem.h"
#include "io/clock.h"
#include "server/core/conn/loop.h"
#include "server/core/conn/meters.h"

#define LOOPS 2
#define ROUNDS 20000

static void *count(void *arg)
{
	struct meters *meters = arg;

	for (unsigned i = 0; i < ROUNDS; i++) {
		meter_add(&meters->open[METERS_IMAP], 1);
		meter_time(&meters->command_time[IMAP_NOOP], io_clock_us());
		meter_add(&meters->open[METERS_IMAP], -1);
	}
	return NULL;
}

Test(meters, sums_never_fall_and_lose_nothing)
{
	struct server server = { .loop_count = LOOPS };
	struct server_loop loops[LOOPS] = { 0 };
	struct meters_totals totals;
	pthread_t threads[LOOPS];
	uint64_t seen = 0;

	for (unsigned i = 0; i < LOOPS; i++) {
		server.loops[i] = &loops[i];
		loops[i].meters = mem_zalloc(1, sizeof(struct meters));
		cr_assert_eq(pthread_create(&threads[i], NULL, count,
					    loops[i].meters),
			     0);
	}
	for (unsigned i = 0; i < 200; i++) {
		uint64_t before = seen;

		meters_sum(&server, &totals);
		seen = histogram_count(&totals.command_time[IMAP_NOOP]);
		cr_assert_geq(seen, before);
		cr_assert_leq(meters_clients(&totals), LOOPS);
	}
	for (unsigned i = 0; i < LOOPS; i++)
		cr_assert_eq(pthread_join(threads[i], NULL), 0);
	meters_sum(&server, &totals);
	cr_assert_eq(histogram_count(&totals.command_time[IMAP_NOOP]),
		     (uint64_t)LOOPS * ROUNDS);
	cr_assert_eq(meters_clients(&totals), 0);
	for (unsigned i = 0; i < LOOPS; i++)
		mem_free(loops[i].meters);
}
