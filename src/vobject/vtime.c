/*
 * Date arithmetic, and the syntax of times and durations.
 */
#include "vobject/vtime.h"

#include "base/compare.h"

/* Years start in March here, which puts the leap day last. */
#define DAYS_OF_400_YEARS 146097
#define DAYS_BEFORE_1970 719468 /* since 0000-03-01 */

int64_t vdate_days(struct vdate date)
{
	int64_t year = date.year - (date.month <= 2);
	int64_t era = vfloor(year, 400), in_era = year - era * 400;
	int64_t in_year =
		(153 * ((date.month + 9) % 12) + 2) / 5 + date.day - 1;

	return era * DAYS_OF_400_YEARS + in_era * 365 + in_era / 4 -
	       in_era / 100 + in_year - DAYS_BEFORE_1970;
}

struct vdate vdate_of(int64_t days)
{
	int64_t era = vfloor(days + DAYS_BEFORE_1970, DAYS_OF_400_YEARS);
	int day = (int)(days + DAYS_BEFORE_1970 - era * DAYS_OF_400_YEARS);
	int year = (day - day / 1460 + day / 36524 - day / 146096) / 365;
	int in_year = day - (365 * year + year / 4 - year / 100);
	int month = (5 * in_year + 2) / 153;

	return (struct vdate){ .year = year + (int)era * 400 + (month >= 10),
			       .month = (month + 2) % 12 + 1,
			       .day = in_year - (153 * month + 2) / 5 + 1 };
}

int vdate_month_length(int year, int month)
{
	if (month == 2)
		return 28 +
		       (year % 4 == 0 && (year % 100 != 0 || year % 400 == 0));
	return 30 + (month + month / 8) % 2;
}

/* -1 unless they are all digits, with a value of at most `max`. */
static int digits(struct slice text, size_t at, size_t count, unsigned max)
{
	uint64_t value;

	if (!slice_to_u64(slice_of(text.data + at, count), max, &value))
		return -1;
	return (int)value;
}

bool vtime_parse(struct slice text, struct vtime *time_r)
{
	struct vdate date;
	int hour, minute, second;
	bool utc;

	text = slice_trim(text);
	utc = slice_cut_end(&text, 'Z');
	if (text.len != 8 && (text.len != 15 || text.data[8] != 'T'))
		return false;
	date = (struct vdate){ digits(text, 0, 4, 9999), digits(text, 4, 2, 12),
			       digits(text, 6, 2, 31) };
	if (date.year < 0 || date.month < 1 || date.day < 1 ||
	    date.day > vdate_month_length(date.year, date.month))
		return false;
	*time_r = (struct vtime){ .form = VTIME_DATE,
				  .local = vdate_days(date) * VDAY };
	if (text.len == 8)
		return true;
	hour = digits(text, 9, 2, 23);
	minute = digits(text, 11, 2, 59);
	second = digits(text, 13, 2, 60);
	time_r->form = utc ? VTIME_UTC : VTIME_LOCAL;
	time_r->local += hour * 3600 + minute * 60 + min_i64(second, 59);
	return hour >= 0 && minute >= 0 && second >= 0;
}

bool vobject_parse_utc(struct slice text, int64_t *time_r)
{
	struct vtime time;

	if (!vtime_parse(text, &time) || time.form != VTIME_UTC)
		return false;
	*time_r = time.local;
	return true;
}

void vtime_write(enum vtime_form form, int64_t local, struct buf *out)
{
	int64_t time = max_i64(min_i64(local, VTIME_LAST), VTIME_FIRST);
	struct vdate date = vdate_of(vfloor(time, VDAY));
	int second = (int)vmod(time, VDAY);

	buf_printf(out, "%04d%02d%02d", date.year, date.month, date.day);
	if (form != VTIME_DATE)
		buf_printf(out, "T%02d%02d%02d%s", second / 3600,
			   second / 60 % 60, second % 60,
			   form == VTIME_UTC ? "Z" : "");
}

static bool add_unit(struct vduration *duration, int64_t count, uint8_t unit,
		     bool after_t)
{
	if (unit == 'W' || unit == 'D')
		duration->days += count * (unit == 'W' ? 7 : 1);
	else if (unit == 'H' || (unit == 'M' && after_t))
		duration->seconds += count * (unit == 'H' ? 3600 : 60);
	else if (unit == 'S')
		duration->seconds += count;
	else
		return false;
	return vduration_seconds(*duration) <= VTIME_LAST;
}

bool vduration_parse(struct slice text, struct vduration *duration_r)
{
	struct vduration sum = { 0 };
	int64_t sign = 1, count = -1;
	bool after_t = false;

	text = slice_trim(text);
	if (text.len > 0 && (text.data[0] == '-' || text.data[0] == '+')) {
		sign = text.data[0] == '-' ? -1 : 1;
		text = slice_from(text, 1);
	}
	if (text.len < 2 || text.data[0] != 'P')
		return false;
	for (size_t i = 1; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c >= '0' && c <= '9' && count <= VTIME_LAST)
			count = max_i64(count, 0) * 10 + (c - '0');
		else if (c == 'T' && count < 0)
			after_t = true;
		else if (count >= 0 && add_unit(&sum, count, c, after_t))
			count = -1;
		else
			return false;
	}
	*duration_r = (struct vduration){ sign * sum.days, sign * sum.seconds };
	return count < 0;
}
