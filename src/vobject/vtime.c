/*
 * The syntax of times and durations.
 */
#include "vobject/vtime.h"

#include "base/compare.h"
#include "base/time/calendar.h"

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
	struct calendar_date date;
	int hour, minute, second;
	bool utc;

	text = slice_trim(text);
	utc = slice_cut_end(&text, 'Z');
	if (text.len != 8 && (text.len != 15 || text.data[8] != 'T'))
		return false;
	date = (struct calendar_date){ digits(text, 0, 4, 9999),
				       digits(text, 4, 2, 12),
				       digits(text, 6, 2, 31) };
	if (date.year < 0 || date.month < 1 || date.day < 1 ||
	    date.day > calendar_month_length(date.year, date.month))
		return false;
	*time_r = (struct vtime){ .form = VTIME_DATE,
				  .local = calendar_days(date) * VDAY };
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
	struct calendar_date date = calendar_date_of(vfloor(time, VDAY));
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
