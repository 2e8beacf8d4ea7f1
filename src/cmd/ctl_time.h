/*
 * Points in time on murderctl's command line and in its output.
 */
#ifndef CMD_CTL_TIME_H
#define CMD_CTL_TIME_H

#include <stdbool.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"

/* For messages: what ctl_time_parse accepts. */
#define CTL_TIME_FORMS \
	"a time such as \"2025-03-01 14:30\", or an age such as 2h or 3d"

/*
 * Converts to milliseconds since 1970: an age ("30m", "2h", "3d"), or
 * "YYYY-MM-DD", optionally followed by a space or "T" and "HH:MM" or
 * "HH:MM:SS". The time is local unless it ends with "Z". False: it is none of
 * these.
 */
must_use bool ctl_time_parse(const char *text, uint64_t *ms_r);

/* Appends "YYYY-MM-DD HH:MM:SS" in local time. */
void ctl_time_format(uint64_t ms, struct buf *out);

/* The same without the seconds. */
void ctl_time_format_minute(uint64_t ms, struct buf *out);

/* The same with the zone, of seconds since 1970. Nothing for 0. */
void ctl_time_format_zoned(uint64_t seconds, struct buf *out);

#endif
