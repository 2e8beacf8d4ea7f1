/*
 * The schedule of thinning (thin.h).
 */
#include "backup/thin.h"

#include <stdlib.h>

#include "base/mem.h"
#include "backup/moment.h"

/* Each period is a whole number of the ones before it. */
static const struct tier {
	uint64_t from_hours; /* of age */
	uint64_t period_hours;
} tiers[] = { { 30 * 24, 7 * 24 }, { 7 * 24, 24 }, { 24, 1 } };

struct candidate {
	struct thin_snapshot *snapshot;
	uint64_t period_ms;
	uint64_t period; /* counted from 1970 */
};

/* No snapshot begins after it was stored. */
static uint64_t time_of(const struct thin_snapshot *snapshot)
{
	/* The store's times are whole seconds. */
	uint64_t stored_ms = snapshot->stored_ms + 1000;

	return snapshot->stored_ms != 0 && stored_ms < snapshot->named_ms
		       ? stored_ms
		       : snapshot->named_ms;
}

/* 0: all of that age stay. */
static uint64_t period_at(uint64_t age_ms)
{
	for (size_t i = 0; i < sizeof(tiers) / sizeof(tiers[0]); i++)
		if (age_ms > tiers[i].from_hours * HOUR_MS)
			return tiers[i].period_hours * HOUR_MS;
	return 0;
}

static int compare(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

static int by_period(const struct candidate *a, const struct candidate *b)
{
	return a->period_ms != b->period_ms
		       ? compare(a->period_ms, b->period_ms)
		       : compare(a->period, b->period);
}

static int by_period_and_claim(const void *left, const void *right)
{
	const struct thin_snapshot *a =
		((const struct candidate *)left)->snapshot;
	const struct thin_snapshot *b =
		((const struct candidate *)right)->snapshot;
	int order = by_period(left, right);

	if (order == 0)
		order = compare(b->complete, a->complete);
	if (order == 0)
		order = compare(a->stored_ms, b->stored_ms);
	return order != 0 ? order : compare(a->named_ms, b->named_ms);
}

void thin_choose(struct thin_snapshot *snapshots, size_t count, uint64_t now_ms,
		 uint64_t age_ms)
{
	struct candidate *all = mem_zalloc(count + 1, sizeof(*all));
	size_t used = 0;

	for (size_t i = 0; i < count; i++) {
		uint64_t time_ms = time_of(&snapshots[i]);
		uint64_t its_age_ms = now_ms > time_ms ? now_ms - time_ms : 0;
		uint64_t period_ms = period_at(its_age_ms);

		snapshots[i].stays = its_age_ms <= age_ms && period_ms == 0;
		if (its_age_ms <= age_ms && period_ms != 0)
			all[used++] =
				(struct candidate){ &snapshots[i], period_ms,
						    time_ms / period_ms };
	}
	qsort(all, used, sizeof(*all), by_period_and_claim);
	for (size_t i = 0; i < used; i++)
		all[i].snapshot->stays =
			i == 0 || by_period(&all[i - 1], &all[i]) != 0;
	mem_free(all);
}
