/*
 * The occurrences of a recurrence rule.
 *
 * Time is cut into periods of FREQ, of which every INTERVAL-th is used. Each
 * day of such a period is tested against the BY parts. The days that pass, at
 * each of the rule's times of day, are the candidates that BYSETPOS picks from.
 */
#include "vobject/rule.h"

#include "base/compare.h"
#include "base/time/calendar.h"

static const int64_t clock_unit[3] = { 3600, 60, 1 };

static bool has_bit(const uint64_t *bits, int64_t n)
{
	return n <= 366 && (bits[n / 64] >> n % 64 & 1) != 0;
}

/* Whether the n-th of `total` is in the set. An empty set has everything. */
static bool has_ordinal(const struct vordinals *set, int64_t n, int64_t total)
{
	return !set->any || has_bit(set->bits[0], n) ||
	       has_bit(set->bits[1], total - n + 1);
}

static int64_t new_year(int year)
{
	return calendar_days((struct calendar_date){ year, 1, 1 });
}

/* Days from the start of the week to `day`. Day 0 was a Thursday. */
static int64_t into_week(const struct vrule *rule, int64_t day)
{
	return vmod(day + 3 - rule->week_start, 7);
}

/* A week belongs to the year of its fourth day. */
static bool week_passes(const struct vrule *rule, int64_t day)
{
	int64_t fourth = day - into_week(rule, day) + 3;
	int year = calendar_date_of(fourth).year;
	int64_t week = (fourth - new_year(year)) / 7 + 1;

	return has_ordinal(&rule->weeks, week,
			   week + (new_year(year + 1) - 1 - fourth) / 7);
}

static bool day_passes(const struct vrule *rule, int64_t day,
		       struct calendar_date date)
{
	const uint64_t *nth = rule->weekdays[vmod(day + 3, 7)];
	int64_t n = date.day,
		total = calendar_month_length(date.year, date.month);
	int64_t first;

	if ((rule->by_weekday && (nth[0] | nth[1]) == 0) ||
	    !has_ordinal(&rule->month_days, n, total) ||
	    (rule->weeks.any && !week_passes(rule, day)))
		return false;
	first = new_year(date.year);
	if (!rule->nth_in_month) {
		n = day - first + 1;
		total = new_year(date.year + 1) - first;
	}
	if (rule->by_weekday && !has_bit(nth, 0) &&
	    !has_bit(nth, (n - 1) / 7 + 1) &&
	    !has_bit(nth + 1, (total - n) / 7 + 1))
		return false;
	return !rule->year_days.any ||
	       has_ordinal(&rule->year_days, day - first + 1,
			   new_year(date.year + 1) - first);
}

/* The length of the periods up to DAILY. */
static int64_t period_seconds(const struct vrule *rule)
{
	return rule->freq == VFREQ_DAILY
		       ? VDAY
		       : clock_unit[VFREQ_HOURLY - rule->freq];
}

/* Numbers all periods, used or not. */
static int64_t period_of(const struct vrule *rule, int64_t time)
{
	int64_t day = vfloor(time, VDAY);
	struct calendar_date date;

	if (rule->freq <= VFREQ_DAILY)
		return vfloor(time, period_seconds(rule));
	if (rule->freq == VFREQ_WEEKLY)
		return vfloor(day + 3 - rule->week_start, 7);
	date = calendar_date_of(day);
	return rule->freq == VFREQ_YEARLY ? date.year
					  : date.year * 12 + date.month - 1;
}

static int64_t period_start(const struct vrule *rule, int64_t period)
{
	if (rule->freq <= VFREQ_DAILY)
		return period * period_seconds(rule);
	if (rule->freq == VFREQ_WEEKLY)
		return (period * 7 - 3 + rule->week_start) * VDAY;
	if (rule->freq == VFREQ_YEARLY)
		return new_year((int)period) * VDAY;
	return VDAY * calendar_days((struct calendar_date){
			      (int)(period / 12), (int)(period % 12) + 1, 1 });
}

/* Goes forward to the first used period that ends after `time`. */
static void skip_to(struct vrule_iter *iter, int64_t time)
{
	int64_t gap = period_of(iter->rule, time) - iter->period;
	int64_t interval = iter->rule->interval;

	if (gap > 0)
		iter->period += (gap + interval - 1) / interval * interval;
}

static void load_days(struct vrule_iter *iter, int64_t day, int64_t end)
{
	iter->day_count = 0;
	while (day < end) {
		struct calendar_date date = calendar_date_of(day);
		int64_t stop =
			min_i64(end, day - date.day + 1 +
					     calendar_month_length(date.year,
								   date.month));

		iter->work->left--;
		if ((iter->rule->months >> date.month & 1) == 0)
			day = stop;
		for (; day < stop; day++, date.day++) {
			iter->work->left--;
			if (day_passes(iter->rule, day, date))
				iter->days[iter->day_count++] = (int32_t)day;
		}
	}
}

static void load_period(struct vrule_iter *iter)
{
	const struct vrule *rule = iter->rule;
	int64_t start = period_start(rule, iter->period);
	int64_t end = period_start(rule, iter->period + 1);
	int64_t day = vfloor(start, VDAY);

	iter->period += rule->interval;
	iter->index = iter->size = 0;
	load_days(iter, day, vfloor(end - 1, VDAY) + 1);
	if (iter->day_count == 0 && rule->freq < VFREQ_DAILY) {
		skip_to(iter, (day + 1) * VDAY);
		return;
	}
	/* A period within a day has its own hour, and perhaps more. */
	for (int i = 0; i <= (int)VFREQ_HOURLY - (int)rule->freq; i++) {
		int64_t value = vmod(start, VDAY) / clock_unit[i] % 60;

		if ((rule->clock[i] >> value & 1) == 0) {
			skip_to(iter, start - vmod(start, clock_unit[i]) +
					      clock_unit[i]);
			return;
		}
		iter->clock[i][0] = (uint8_t)value;
		iter->clock_count[i] = 1;
	}
	iter->size = (int64_t)iter->day_count * iter->clock_count[0] *
		     iter->clock_count[1] * iter->clock_count[2];
}

static int64_t candidate(const struct vrule_iter *iter, int64_t index)
{
	int64_t time = 0;

	for (int i = 2; i >= 0; i--) {
		time += iter->clock[i][index % iter->clock_count[i]] *
			clock_unit[i];
		index /= iter->clock_count[i];
	}
	return iter->days[index] * VDAY + time;
}

void vrule_begin(struct vrule_iter *iter, const struct vrule *rule,
		 bool after_start, int64_t from, int64_t to, struct vwork *work)
{
	iter->rule = rule;
	iter->work = work;
	iter->from = max_i64(from, rule->start);
	iter->to = min_i64(to, VTIME_LAST);
	iter->left = rule->count > 0 ? rule->count - after_start : INT64_MAX;
	iter->after = after_start ? rule->start : rule->start - 1;
	iter->period = period_of(rule, rule->start);
	iter->index = iter->size = 0;
	if (rule->other_scale || iter->from > iter->to) {
		iter->left = 0;
		return;
	}
	for (unsigned i = 0; i < 3; i++) {
		iter->clock_count[i] = 0;
		for (uint8_t n = 0; n < 60; n++) {
			if ((rule->clock[i] >> n & 1) != 0)
				iter->clock[i][iter->clock_count[i]++] = n;
		}
	}
	work->left -= 8;
	if (rule->count == 0)
		skip_to(iter, iter->from);
}

int64_t vrule_next(struct vrule_iter *iter)
{
	const struct vrule *rule = iter->rule;

	while (iter->left > 0 && vwork_spend(iter->work, 1)) {
		int64_t time, index = iter->index;

		if (index == iter->size) {
			if (iter->period > period_of(rule, iter->to))
				break;
			load_period(iter);
			continue;
		}
		iter->index++;
		if (!has_ordinal(&rule->positions, index + 1, iter->size))
			continue;
		time = candidate(iter, index);
		if (time > iter->to)
			break;
		if (time <= iter->after)
			continue;
		iter->left--;
		if (time >= iter->from)
			return time;
	}
	iter->left = 0;
	return VOBJECT_TIME_MAX;
}
