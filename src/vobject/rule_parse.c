/*
 * Turns the text of a recurrence rule into sets, with libical's parser. That
 * function keeps no shared state but icalerrno, which is per thread.
 */
#include <libical/ical.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/time/calendar.h"
#include "vobject/content.h"
#include "vobject/rule.h"

#define RULE_TEXT_MAX 8192 /* bytes; every valid list fits */

#define COUNT_OF(list) list_length(list, sizeof(list) / sizeof((list)[0]))

static size_t list_length(const short *list, size_t size)
{
	size_t n = 0;

	while (n < size && list[n] != ICAL_RECURRENCE_ARRAY_MAX)
		n++;
	return n;
}

/*
 * Takes out the parts that libical would cut to 16 bits or refuse although
 * clients send them: COUNT beside UNTIL, COUNT=0 or -1, X- names, empty parts.
 */
static bool take_bounds(struct vrule *rule, struct slice text, struct buf *rest)
{
	while (text.len > 0) {
		struct slice part = slice_trim(slice_cut(&text, ';'));
		struct slice value = part, name = slice_cut(&value, '=');
		uint64_t number;

		if (value.len == 0 || VNAME_IS(part, "COUNT=-1") ||
		    slice_has_prefix_nocase(name, SLICE_LIT("X-")))
			continue;
		if (VNAME_IS(name, "UNTIL")) {
			if (!vtime_parse(value, &rule->until))
				return false;
		} else if (VNAME_IS(name, "COUNT")) {
			if (!slice_to_u64(value, INT32_MAX, &number))
				return false;
			rule->count = (int64_t)number;
		} else if (VNAME_IS(name, "INTERVAL")) {
			if (!slice_to_u64(value, INT32_MAX, &number))
				return false;
			rule->interval = max_i64((int64_t)number, 1);
		} else if (VNAME_IS(name, "RSCALE")) {
			rule->other_scale |= !VNAME_IS(value, "GREGORIAN");
		} else if (VNAME_IS(name, "SKIP")) {
			rule->other_scale |= !VNAME_IS(value, "OMIT");
		} else {
			buf_printf(rest, "%s%.*s", rest->len > 0 ? ";" : "",
				   SLICE_FMT(part));
		}
	}
	return rest->len > 0;
}

static void add_ordinal(struct vordinals *set, int value)
{
	int n = abs(value);

	set->any = true;
	if (n <= 366)
		set->bits[value < 0][n / 64] |= UINT64_C(1) << n % 64;
}

static uint64_t bit_below(int value, int limit)
{
	return value >= 0 && value < limit ? UINT64_C(1) << value : 0;
}

static int from_monday(icalrecurrencetype_weekday weekday)
{
	return ((int)weekday - (int)ICAL_MONDAY_WEEKDAY + 7) % 7;
}

static void take_lists(struct vrule *rule, const struct icalrecurrencetype *r)
{
	for (size_t i = 0; i < COUNT_OF(r->by_hour); i++)
		rule->clock[0] |= bit_below(r->by_hour[i], 24);
	for (size_t i = 0; i < COUNT_OF(r->by_minute); i++)
		rule->clock[1] |= bit_below(r->by_minute[i], 60);
	for (size_t i = 0; i < COUNT_OF(r->by_second); i++)
		rule->clock[2] |=
			bit_below((int)min_i64(r->by_second[i], 59), 60);
	for (size_t i = 0; i < COUNT_OF(r->by_month); i++)
		rule->months |= (unsigned)bit_below(r->by_month[i], 14);
	for (size_t i = 0; i < COUNT_OF(r->by_month_day); i++)
		add_ordinal(&rule->month_days, r->by_month_day[i]);
	for (size_t i = 0; i < COUNT_OF(r->by_year_day); i++)
		add_ordinal(&rule->year_days, r->by_year_day[i]);
	for (size_t i = 0; i < COUNT_OF(r->by_week_no); i++)
		add_ordinal(&rule->weeks, r->by_week_no[i]);
	for (size_t i = 0; i < COUNT_OF(r->by_set_pos); i++)
		add_ordinal(&rule->positions, r->by_set_pos[i]);
	for (size_t i = 0; i < COUNT_OF(r->by_day); i++) {
		int day = from_monday(
			icalrecurrencetype_day_day_of_week(r->by_day[i]));
		int nth =
			rule->freq < VFREQ_MONTHLY
				? 0
				: icalrecurrencetype_day_position(r->by_day[i]);

		rule->by_weekday = true;
		rule->weekdays[day][nth < 0] |= bit_below(abs(nth), 64);
	}
}

/* What a rule leaves open comes from DTSTART. */
static void add_defaults(struct vrule *rule, bool all_day)
{
	int64_t day = vfloor(rule->start, VDAY),
		second = vmod(rule->start, VDAY);
	const int64_t clock[3] = { second / 3600, second / 60 % 60,
				   second % 60 };
	struct calendar_date date = calendar_date_of(day);

	rule->nth_in_month = rule->freq == VFREQ_MONTHLY || rule->months != 0;
	if (!rule->by_weekday && !rule->month_days.any &&
	    !rule->year_days.any) {
		if (rule->freq == VFREQ_WEEKLY || rule->weeks.any) {
			rule->by_weekday = true;
			rule->weekdays[vmod(day + 3, 7)][0] = 1;
		} else if (rule->freq >= VFREQ_MONTHLY) {
			add_ordinal(&rule->month_days, date.day);
			if (rule->freq == VFREQ_YEARLY && rule->months == 0)
				rule->months = 1u << date.month;
		}
	}
	if (rule->months == 0)
		rule->months = ~0u;
	for (int i = 0; i < 3; i++) {
		bool counted = (int)rule->freq <= (int)VFREQ_HOURLY - i;

		if (all_day || (rule->clock[i] == 0 && !counted))
			rule->clock[i] = UINT64_C(1) << clock[i];
		else if (rule->clock[i] == 0)
			rule->clock[i] = UINT64_MAX;
	}
}

static bool take_frequency(struct vrule *rule, icalrecurrencetype_frequency f)
{
	static const icalrecurrencetype_frequency known[] = {
		[VFREQ_SECONDLY] = ICAL_SECONDLY_RECURRENCE,
		[VFREQ_MINUTELY] = ICAL_MINUTELY_RECURRENCE,
		[VFREQ_HOURLY] = ICAL_HOURLY_RECURRENCE,
		[VFREQ_DAILY] = ICAL_DAILY_RECURRENCE,
		[VFREQ_WEEKLY] = ICAL_WEEKLY_RECURRENCE,
		[VFREQ_MONTHLY] = ICAL_MONTHLY_RECURRENCE,
		[VFREQ_YEARLY] = ICAL_YEARLY_RECURRENCE,
	};

	for (unsigned i = 0; i <= VFREQ_YEARLY; i++) {
		if (known[i] == f) {
			rule->freq = (enum vfreq)i;
			return true;
		}
	}
	return false;
}

struct vrule *vrule_parse(struct arena *arena, struct slice text,
			  struct vtime start)
{
	struct vrule *rule = ARENA_NEW(arena, struct vrule);
	struct buf rest = { 0 };
	bool valid;

	rule->start = start.local;
	rule->interval = 1;
	valid = text.len <= RULE_TEXT_MAX && take_bounds(rule, text, &rest);
	if (valid && !rule->other_scale) {
		struct icalrecurrencetype parsed =
			icalrecurrencetype_from_string(buf_cstr(&rest));

		valid = take_frequency(rule, parsed.freq);
		if (valid) {
			rule->week_start = from_monday(parsed.week_start);
			take_lists(rule, &parsed);
			add_defaults(rule, start.form == VTIME_DATE);
		}
	}
	buf_fini(&rest);
	return valid ? rule : NULL;
}
