/*
 * Times as text (moment.h).
 */
#include "backup/moment.h"

#include <time.h>

#include "base/mem.h"
#include "base/text/units.h"

#define NAME_FORMAT "%Y%m%dT%H%M%S"
#define TEXT_MAX 64

static void add_time(const struct tm *fields, bool as_name, struct buf *out)
{
	char *at = (char *)buf_reserve(out, TEXT_MAX);

	out->len += as_name ? strftime(at, TEXT_MAX, NAME_FORMAT, fields)
			    : strftime(at, TEXT_MAX, "%F %T", fields);
}

void moment_name(uint64_t time_ms, struct buf *out)
{
	time_t seconds = (time_t)(time_ms / 1000);
	struct tm fields;

	add_time(gmtime_r(&seconds, &fields), true, out);
	buf_printf(out, ".%03uZ", (unsigned)(time_ms % 1000));
}

void moment_format(uint64_t time_ms, struct buf *out)
{
	time_t seconds = (time_t)(time_ms / 1000);
	struct tm fields;

	add_time(localtime_r(&seconds, &fields), false, out);
}

bool moment_of_name(const char *name, uint64_t *time_ms_r)
{
	struct tm fields = { 0 };
	const char *rest = strptime(name, NAME_FORMAT ".", &fields);
	struct buf again = { 0 };
	uint64_t ms;
	bool same;

	if (!rest || fields.tm_year < 70 ||
	    !slice_to_u64(slice_first(slice_str(rest), 3), 999, &ms))
		return false;
	*time_ms_r = (uint64_t)timegm(&fields) * 1000 + ms;
	moment_name(*time_ms_r, &again);
	same = strcmp(buf_cstr(&again), name) == 0;
	buf_fini(&again);
	return same;
}

/* Without a time of day it is the end of the day, and so on. */
static bool parse_date(const char *text, uint64_t *time_ms_r)
{
	struct tm fields = { .tm_isdst = -1 };
	struct tm clock = { .tm_hour = 23, .tm_min = 59, .tm_sec = 59 };
	struct tm zone = { 0 };
	const char *rest = strptime(text, "%Y-%m-%d", &fields);
	int day = fields.tm_mday;
	time_t seconds;
	bool has_zone;

	if (rest && (*rest == 'T' || *rest == ' '))
		rest = strptime(rest + 1, "%H:%M", &clock);
	if (rest && *rest == ':')
		rest = strptime(rest + 1, "%S", &clock);
	has_zone = rest && *rest;
	if (has_zone)
		rest = strptime(rest, " %z", &zone);
	if (!rest || *rest)
		return false;
	fields.tm_hour = clock.tm_hour;
	fields.tm_min = clock.tm_min;
	fields.tm_sec = clock.tm_sec;
	seconds = has_zone ? timegm(&fields) - zone.tm_gmtoff : mktime(&fields);
	*time_ms_r = (uint64_t)seconds * 1000 + 999;
	return seconds >= 0 && fields.tm_mday == day;
}

bool moment_parse(const char *text, uint64_t now_ms, uint64_t *time_ms_r)
{
	uint64_t age_ms;

	if (units_duration(slice_str(text), &age_ms))
		return moment_of_name(text, time_ms_r) ||
		       parse_date(text, time_ms_r);
	*time_ms_r = age_ms < now_ms ? now_ms - age_ms : 0;
	return true;
}
