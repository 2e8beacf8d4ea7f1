#include <criterion/criterion.h>

#include <stdlib.h>

#include "base/compare.h"
#include "base/mem.h"
#include "store/bodies/cold/body_runs.h"
#include "store/bodies/cold/body_streak.h"

#define MAILBOXES 40
#define DAYS 400
#define SIZE 4096
#define SEGMENT_BODIES 2000

struct spot {
	uint64_t segment;
	uint64_t offset;
};

/* Each mailbox gets one body a day. */
struct site {
	struct spot spots[MAILBOXES][DAYS];
	unsigned days;
	struct spot next;
	uint64_t copies;
};

static struct spot take_spot(struct site *site)
{
	struct spot spot = site->next;

	site->next.offset += SIZE;
	if (site->next.offset == (uint64_t)SEGMENT_BODIES * SIZE)
		site->next = (struct spot){ spot.segment + 1, 0 };
	return spot;
}

static void close_segment(struct site *site)
{
	site->next = (struct spot){ site->next.segment + 1, 0 };
}

static void deliver(struct site *site)
{
	for (unsigned m = 0; m < MAILBOXES; m++)
		site->spots[m][site->days] = take_spot(site);
	site->days++;
}

static struct body_runs_choice choose(const struct site *site, uint64_t budget)
{
	struct body_runs *runs = body_runs_new();
	struct body_runs_choice choice;

	for (unsigned m = 0; m < MAILBOXES; m++) {
		body_runs_next_mailbox(runs);
		for (unsigned d = 0; d < site->days; d++)
			body_runs_add(runs, site->spots[m][d].segment,
				      site->spots[m][d].offset, SIZE);
	}
	choice = body_runs_choose(runs, budget);
	body_runs_free(&runs);
	return choice;
}

/* Returns the bytes that it has copied. */
static uint64_t gather(struct site *site, uint64_t budget, bool *is_cut_r)
{
	struct body_runs_choice choice = choose(site, budget);
	size_t count = choice.segments.len / sizeof(uint64_t);

	if (count > 0)
		close_segment(site);
	for (unsigned i = 0; count > 0 && i < MAILBOXES * site->days; i++) {
		struct spot *spot =
			&site->spots[i / site->days][i % site->days];

		if (!bsearch(&spot->segment, choice.segments.data, count,
			     sizeof(uint64_t), compare_u64))
			continue;
		*spot = take_spot(site);
		site->copies++;
	}
	if (count > 0)
		close_segment(site);
	buf_fini(&choice.segments);
	*is_cut_r = choice.is_cut;
	return choice.bytes;
}

static unsigned segments_of(const struct site *site, unsigned mailbox)
{
	const struct spot *spots = site->spots[mailbox];
	unsigned count = 1;

	for (unsigned d = 1; d < site->days; d++)
		count += spots[d].segment != spots[d - 1].segment;
	return count;
}

Test(body_runs, daily_gathering_copies_a_body_at_most_three_times)
{
	struct site *site = mem_zalloc(1, sizeof(*site));
	bool is_cut;

	while (site->days < DAYS) {
		deliver(site);
		gather(site, UINT64_MAX, &is_cut);
		cr_assert(!is_cut);
		cr_assert_eq(gather(site, UINT64_MAX, &is_cut), 0);
	}
	cr_assert_leq(site->copies, 3 * MAILBOXES * DAYS);
	for (unsigned m = 0; m < MAILBOXES; m++)
		cr_assert_leq(segments_of(site, m), DAYS / 64 + 6);
	mem_free(site);
}

Test(body_runs, a_backlog_is_gathered_within_the_budget)
{
	const uint64_t budget = (uint64_t)3 * SEGMENT_BODIES * SIZE;
	struct site *site = mem_zalloc(1, sizeof(*site));
	unsigned rounds = 0;
	bool is_cut = true;

	while (site->days < DAYS)
		deliver(site);
	for (; is_cut; rounds++)
		cr_assert_leq(gather(site, budget, &is_cut), budget);
	cr_assert_eq(rounds, 3);
	cr_assert_eq(site->copies, MAILBOXES * DAYS);
	mem_free(site);
}

Test(body_runs, imported_mailboxes_stay)
{
	struct site *site = mem_zalloc(1, sizeof(*site));
	bool is_cut;

	site->days = 3;
	for (unsigned i = 0; i < MAILBOXES * site->days; i++)
		site->spots[i / site->days][i % site->days] = take_spot(site);
	cr_assert_eq(gather(site, UINT64_MAX, &is_cut), 0);
	mem_free(site);
}

/* Uploads have segments of their own, with few mailboxes and long records. */
Test(body_runs, a_few_larger_bodies_go_with_the_small_ones)
{
	struct body_runs *runs = body_runs_new();
	struct body_runs_choice choice;

	for (uint64_t m = 0; m < MAILBOXES; m++) {
		body_runs_next_mailbox(runs);
		for (uint64_t d = 0; d < 20; d++)
			body_runs_add(runs, 0, (d * MAILBOXES + m) * 1000,
				      1000);
		for (uint64_t d = 0; m < 2 && d < 5; d++)
			body_runs_add(runs, 1, (d * 2 + m) * 50000, 50000);
	}
	choice = body_runs_choose(runs, UINT64_MAX);
	cr_assert_eq(choice.segments.len, 2 * sizeof(uint64_t));
	buf_fini(&choice.segments);
	body_runs_free(&runs);
}

/* Returns the number of requests. */
static unsigned read_cold(uint64_t step, unsigned reads, bool is_cold)
{
	struct body_streak streak = { 0 };
	uint64_t requested = 0;
	unsigned requests = 0;

	for (uint64_t at = 0; at < reads * step; at += step) {
		uint64_t from = 0;
		uint64_t len = body_streak_add(&streak, at, SIZE, &from);

		cr_assert_leq(len, BODY_AHEAD_MAX);
		if (len > 0) {
			cr_assert(requests++ == 0 || from == requested);
			requested = from + len;
		}
		cr_assert(requests == 0 || at + SIZE <= requested);
		streak.is_cold = is_cold;
	}
	return requests;
}

Test(body_streak, only_cold_reads_in_order_are_read_ahead)
{
	cr_assert_eq(read_cold(SIZE, 2, true), 0);
	cr_assert_eq(read_cold(SIZE, 256, true), 4);
	cr_assert_eq(read_cold(SIZE, 256, false), 0);
	cr_assert_eq(read_cold(SIZE + BODY_NEAR + 1, 256, true), 0);
}
