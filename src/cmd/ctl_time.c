/*
 * Points in time for murderctl (ctl_time.h).
 */
#include "cmd/ctl_time.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/text/units.h"
#include "io/clock.h"

static bool parse_date(const char *text, const char *format, uint64_t *ms_r)
{
	struct tm fields = { .tm_isdst = -1 };
	const char *rest = strptime(text, format, &fields);
	int day = fields.tm_mday;
	time_t at;

	if (!rest || (*rest && strcmp(rest, "Z") != 0))
		return false;
	at = *rest ? timegm(&fields) : mktime(&fields);
	/* Both turn 31 February into a day of March. */
	if (at < 0 || fields.tm_mday != day)
		return false;
	*ms_r = (uint64_t)at * 1000;
	return true;
}

bool ctl_time_parse(const char *text, uint64_t *ms_r)
{
	static const char *const formats[] = {
		"%Y-%m-%d",       "%Y-%m-%d %H:%M",    "%Y-%m-%d %H:%M:%S",
		"%Y-%m-%dT%H:%M", "%Y-%m-%dT%H:%M:%S",
	};
	uint64_t now_ms = clock_wall_ms(io_clock());
	uint64_t age_ms;

	if (!units_duration(slice_str(text), &age_ms)) {
		*ms_r = age_ms < now_ms ? now_ms - age_ms : 0;
		return true;
	}
	for (size_t i = 0; i < ARRAY_LEN(formats); i++)
		if (parse_date(text, formats[i], ms_r))
			return true;
	return false;
}

static void add_local(uint64_t ms, int width, struct buf *out)
{
	time_t at = (time_t)(ms / 1000);
	char text[32] = "";
	struct tm local;

	if (localtime_r(&at, &local))
		strftime(text, sizeof(text), "%Y-%m-%d %H:%M:%S", &local);
	buf_printf(out, "%-*.*s", width, width, text);
}

void ctl_time_format(uint64_t ms, struct buf *out)
{
	add_local(ms, (int)strlen("2026-12-24 18:00:00"), out);
}

void ctl_time_format_minute(uint64_t ms, struct buf *out)
{
	add_local(ms, (int)strlen("2026-12-24 18:00"), out);
}

void ctl_time_format_zoned(uint64_t seconds, struct buf *out)
{
	time_t at = (time_t)seconds;
	char text[48] = "";
	struct tm local;

	if (at > 0 && localtime_r(&at, &local))
		(void)strftime(text, sizeof(text), "%Y-%m-%d %H:%M %Z", &local);
	buf_add_str(out, text);
}
