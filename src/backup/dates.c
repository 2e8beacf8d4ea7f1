/*
 * Dates of snapshots (dates.h). Two keys of a snapshot's file qualify the time
 * in its name:
 *
 *   order_ms     its place in the order, if an earlier one has a later date
 *   reached_ms   the time that had certainly been reached, after a clock jump
 */
#include "backup/dates.h"

#include "base/mem.h"
#include "backup/moment.h"
#include "backup/tell.h"
#include "io/clock.h"
#include "server/admin/backup/fields.h"

/* Times that differ by less are not told apart. */
#define SLACK_MS (60ULL * 1000)

/* The local clock counts for this long after the newest snapshot began. */
#define LOCAL_CLOCK_MS HOUR_MS

uint64_t dates_now_ms(const json_t *info)
{
	return field_number(info, "time_ms");
}

static uint64_t named_ms(const struct archive *archive, size_t n)
{
	uint64_t time_ms = 0;

	(void)moment_of_name(archive_name(archive, n), &time_ms);
	return time_ms;
}

/* The time under `key` in the snapshot's file, or else that of its name. */
static uint64_t noted_ms(struct archive *archive, size_t n, const char *key)
{
	json_t *summary = archive_peek(archive, archive_name(archive, n));
	uint64_t time_ms = field_number(summary, key);

	json_decref(summary);
	return time_ms ? time_ms : named_ms(archive, n);
}

uint64_t dates_order_ms(struct archive *archive, size_t n)
{
	return noted_ms(archive, n, "order_ms");
}

/* An insertion sort, as nearly all are in place. */
void dates_sort(struct archive *archive)
{
	size_t count = json_array_size(archive->snapshots);
	uint64_t *orders = mem_zalloc(count + 1, sizeof(*orders));
	json_t *sorted = json_array();

	for (size_t n = 0; n < count; n++) {
		uint64_t order_ms = dates_order_ms(archive, n);
		size_t at = n;

		for (; at > 0 && orders[at - 1] > order_ms; at--)
			orders[at] = orders[at - 1];
		orders[at] = order_ms;
		json_array_insert(sorted, at,
				  json_array_get(archive->snapshots, n));
	}
	json_decref(archive->snapshots);
	archive->snapshots = sorted;
	mem_free(orders);
}

static bool is_taken(const struct archive *archive, uint64_t time_ms)
{
	for (size_t n = 0; n < json_array_size(archive->snapshots); n++)
		if (named_ms(archive, n) == time_ms)
			return true;
	return false;
}

uint64_t dates_of_new(struct archive *archive, const json_t *info,
		      uint64_t began_ms, json_t *summary)
{
	size_t count = json_array_size(archive->snapshots);
	uint64_t last_ms = count ? dates_order_ms(archive, count - 1) : 0;
	uint64_t reached_ms = field_number(info, "reached_ms");

	if (reached_ms != 0 && reached_ms + SLACK_MS < began_ms)
		field_set_number(summary, "reached_ms", reached_ms);
	if (began_ms > last_ms)
		return began_ms;
	if (reached_ms == 0 || last_ms - began_ms < SLACK_MS)
		return last_ms + 1;
	field_set_number(summary, "order_ms", last_ms + 1);
	while (is_taken(archive, began_ms))
		began_ms++;
	return began_ms;
}

/* A snapshot that is dated in the future goes with the next one that goes. */
static size_t count_older_at(const struct archive *archive, size_t max,
			     uint64_t age_ms, uint64_t now_ms)
{
	size_t older = 0;

	for (size_t n = 0; n < max; n++) {
		uint64_t time_ms = named_ms(archive, n);

		if (time_ms > now_ms)
			continue;
		if (now_ms - time_ms <= age_ms)
			break;
		older = n + 1;
	}
	return older;
}

size_t dates_count_older(struct archive *archive, size_t max, uint64_t age_ms)
{
	size_t newest = json_array_size(archive->snapshots) - 1;
	uint64_t reached_ms = noted_ms(archive, newest, "reached_ms");
	uint64_t local_ms = clock_wall_ms(io_clock());
	size_t by_clock = count_older_at(archive, max, age_ms, local_ms);
	size_t certain = count_older_at(archive, max, age_ms, reached_ms);

	if (local_ms <= reached_ms + LOCAL_CLOCK_MS || by_clock <= certain)
		return by_clock;
	(void)tell("warning: %zu snapshot(s) stay that are too old by this "
		   "machine's clock alone; to drop them, check the clock and "
		   "take a backup first, or give only --keep",
		   by_clock - certain);
	return certain;
}

uint64_t dates_certain_ms(struct archive *archive)
{
	size_t newest = json_array_size(archive->snapshots) - 1;
	uint64_t reached_ms = noted_ms(archive, newest, "reached_ms");
	uint64_t local_ms = clock_wall_ms(io_clock());

	return local_ms <= reached_ms + LOCAL_CLOCK_MS ? local_ms : reached_ms;
}
